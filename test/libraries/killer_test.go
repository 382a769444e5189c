//go:build libraries

package libraries

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/faults/load"
	"github.com/trivetdb/trivet/test/random"
)

// A killer ends the nodes of a cluster, one at a time, for the scenarios that use it.
type killer struct {
	cluster *cluster.Cluster
	users   atomic.Int64 // scenarios that want more kills
	next    atomic.Value // address of the node that new connections of workers go to, so that one kill hits all
	asking  sync.Map     // *scenario: those that wait for one

	mu    sync.Mutex // held from a kill until the node is back
	kills int
	rand  *rand.Rand
}

// newKiller starts a cluster. Its snapshots are frequent, so that starts stay short, and hold pops that are on their way.
func newKiller(t *testing.T) *killer {
	return &killer{cluster: startCluster(t, through, "--snapshot-bytes", "256kb"), rand: random.New(t)}
}

// calm runs f while no node is killed.
func (k *killer) calm(f func()) {
	k.mu.Lock()
	defer k.mu.Unlock()
	f()
}

// awaitOthers waits until no scenario wants more kills.
func (k *killer) awaitOthers(s *scenario) {
	s.signalProducers(syscall.SIGSTOP)
	defer s.signalProducers(syscall.SIGCONT)
	for k.users.Load() > 0 {
		time.Sleep(time.Second)
	}
}

// killNode returns once a node was killed at which a worker of the scenario asked for jobs, and is back. Its producers rest
// meanwhile, except around the kill.
func (k *killer) killNode(s *scenario) {
	s.signalProducers(syscall.SIGSTOP)
	defer s.signalProducers(syscall.SIGCONT)
	k.asking.Store(s, true)
	defer k.asking.Delete(s)
	killed := func() bool { _, asks := k.asking.Load(s); return !asks }
	s.until("a worker's node is killed", func(*ledger) bool {
		if k.mu.TryLock() {
			defer k.mu.Unlock()
			if !killed() {
				k.kill(k.gather())
			}
		}
		return killed()
	})
}

// gather gives all scenarios a moment to ask for a kill, and returns those that do.
func (k *killer) gather() (asking []*scenario) {
	for end := time.Now().Add(2 * time.Second); ; time.Sleep(10 * time.Millisecond) {
		asking = nil
		for s := range k.asking.Range {
			asking = append(asking, s.(*scenario))
		}
		if len(asking) == int(k.users.Load()) || time.Now().After(end) {
			return asking
		}
	}
}

// kill kills the node that workers of the most scenarios ask for jobs, while jobs are being made. If there is none, it does nothing.
func (k *killer) kill(asking []*scenario) {
	for _, s := range asking {
		s.signalProducers(syscall.SIGCONT)
	}
	time.Sleep(time.Duration(k.rand.Int64N(int64(40 * time.Millisecond))))
	var node *cluster.Node
	var hit []*scenario
	for _, i := range k.rand.Perm(len(k.cluster.Nodes)) {
		there := slices.DeleteFunc(slices.Clone(asking), func(s *scenario) bool {
			return !slices.ContainsFunc(s.service.waiting(), func(w *wire) bool { return k.nodeOf(w) == i })
		})
		if len(there) > len(hit) {
			node, hit = k.cluster.Nodes[i], there
		}
	}
	if node == nil {
		return
	}
	k.next.Store(k.cluster.Others(node)[k.rand.IntN(2)].Redis)
	node.Kill()
	for _, s := range asking {
		s.signalProducers(syscall.SIGSTOP)
	}
	k.restart(node)
	for _, s := range hit {
		k.asking.Delete(s)
	}
}

// restart starts a node as soon as the others take writes, and waits until it serves.
func (k *killer) restart(node *cluster.Node) {
	other, again := k.cluster.Others(node)[k.rand.IntN(2)].Client(), node.Client()
	defer other.Close()
	defer again.Close()
	k.cluster.Until("a write after a kill", patience, func(ctx context.Context) bool { return other.Incr(ctx, "kills").Err() == nil })
	if k.kills++; k.kills%4 == 0 { // with much data they are due too seldom
		other.BgSave(context.Background())
	}
	node.Start()
	k.cluster.Until("a read after a start", patience, func(ctx context.Context) bool { return again.Get(ctx, "kills").Err() == nil })
}

// killClient has the node close the first connection.
func (k *killer) killClient(wires []*wire) {
	c := k.cluster.Nodes[k.nodeOf(wires[0])].Client()
	defer c.Close()
	conn := wires[0].conn // another may go from the same port to another node
	c.ClientKillByFilter(context.Background(), "ADDR", conn.LocalAddr().String(), "LADDR", conn.RemoteAddr().String())
}

func (k *killer) nodeOf(w *wire) int {
	return slices.IndexFunc(k.cluster.Nodes, func(n *cluster.Node) bool { return n.Redis == w.node })
}

// reset ends the first connection at the worker's side, after a time in which the node can send it a job and does not know better.
func reset(r *rand.Rand, wires []*wire) {
	w := wires[0]
	load.Vanish(w.conn)
	w.conn.SetReadDeadline(time.Now().Add(time.Duration(r.Int64N(int64(100 * time.Millisecond))))) // then it is closed
}
