package consensus

import (
	"context"
	"encoding/json"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/consensus/testbed"
	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/sim/virtual"
	"github.com/trivetdb/trivet/test/random"
)

const heartbeat = 300 * time.Millisecond

var until = testbed.Until

// entry wraps a text in a log entry that the store accepts.
func entry(text string) []byte {
	e := fsm.Entry{Batches: []fsm.Batch{{Body: []byte(text)}}}
	return e.Append(nil)
}

// A journal is a StateMachine that keeps its entries.
type journal struct {
	gate   atomic.Pointer[chan struct{}] // Apply waits for it
	frozen atomic.Pointer[func()]        // Snapshot calls it
	broken atomic.Bool                   // Restore fails

	mu      sync.Mutex
	entries []string
}

func (j *journal) Apply(_ uint64, data []byte) any {
	if gate := j.gate.Load(); gate != nil {
		<-*gate
	}
	e, err := fsm.DecodeEntry(data)
	if err != nil {
		return err
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.entries = append(j.entries, string(e.Batches[0].Body))
	return len(j.entries)
}

func (j *journal) SetMembers(uint64, []peer.Member) {}
func (j *journal) MakeRoom(uint64, func() error)    {}
func (j *journal) Fail(error)                       {}

func (j *journal) Snapshot() (Snapshot, error) {
	if frozen := j.frozen.Load(); frozen != nil {
		(*frozen)()
	}
	return frozenJournal(j.all()), nil
}

func (j *journal) Restore(r io.Reader) error {
	if j.broken.Load() {
		return syscall.EIO
	}
	var entries []string
	err := json.NewDecoder(r).Decode(&entries)
	j.mu.Lock()
	defer j.mu.Unlock()
	j.entries = entries
	return err
}

func (j *journal) all() []string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return slices.Clone(j.entries)
}

type frozenJournal []string

func (f frozenJournal) Write(w io.Writer) error { return json.NewEncoder(w).Encode(f) }
func (frozenJournal) Saved()                    {}
func (frozenJournal) Release()                  {}

// A cluster is some Groups on virtual time.
type cluster struct {
	t         *testing.T
	world     *virtual.World
	heartbeat time.Duration
	nodes     []*node
}

// A node is a machine, and the Group that runs on it, if any.
type node struct {
	*Group
	c        *cluster
	machine  *virtual.Machine
	bed      *testbed.Node
	journal  *journal
	restarts chan func() error // the repair of each call of Config.Restart

	quarantined atomic.Bool
	refuses     atomic.Pointer[string] // an address at which a firewall refuses this node's calls
	waits       atomic.Int64           // the timeout that it reports in place of its own
}

// run calls f with a cluster of voters that has a leader. Options change the cluster before it starts.
func run(t *testing.T, voters int, f func(*testing.T, *cluster), options ...func(*cluster)) {
	t.Parallel()
	virtual.Test(t, random.New(t), func(t *testing.T, w *virtual.World) {
		c := &cluster{t: t, world: w, heartbeat: heartbeat}
		for _, option := range options {
			option(c)
		}
		t.Cleanup(func() {
			for _, n := range c.running() {
				n.kill()
			}
		})
		var members []peer.Member
		for range voters {
			n := c.add()
			members = append(members, NewMember(n.id, n.bed.Addr, true))
		}
		if err := c.nodes[0].Bootstrap(members); err != nil {
			t.Fatal(err)
		}
		c.leader().write("first")
		c.agree()
		f(t, c)
	})
}

// patient makes heartbeat timeouts so long that a leader outlasts a short partition.
func patient(c *cluster) { c.heartbeat = 10 * time.Second }

// add starts a node on a new machine.
func (c *cluster) add() *node {
	n := &node{c: c, machine: c.world.Machine(string(rune('a' + len(c.nodes))))}
	c.nodes = append(c.nodes, n)
	n.start()
	return n
}

func (n *node) start() {
	bed := testbed.Start(n.c.t, n.machine)
	restarts := make(chan func() error, 1)
	n.bed, n.journal, n.restarts = bed, &journal{}, restarts
	call := func(ctx context.Context, addr string, request []byte) ([]byte, error) {
		if refused := n.refuses.Load(); refused != nil && *refused == addr {
			return nil, syscall.ECONNREFUSED
		}
		return bed.Call(ctx, addr, request)
	}
	g, err := Open(Config{
		Addr: bed.Addr, Dir: bed.Dir, Mux: bed.Mux, Call: call, Router: bed.Router, Peers: peer.NewDirectory(bed.ID, call), Log: bed.Log,
		HeartbeatTimeout: n.c.heartbeat, ElectionTimeout: n.c.heartbeat, ReadIndexTimeout: time.Second, DeadAfter: time.Hour, MinVoters: 3,
		HasClients: func() bool { return true }, Quarantined: n.quarantined.Load,
		Restart: func(_ error, repair func() error) {
			select {
			case restarts <- repair:
			default:
			}
		},
	}, n.journal)
	if err != nil {
		n.c.t.Fatal(err)
	}
	bed.Router.Handle(peer.CallStatus, func(context.Context, []byte) ([]byte, error) {
		p := g.Progress()
		self, _ := g.Self()
		s := peer.Status{LastIndex: p.LastIndex, LastTerm: p.LastTerm, Contact: p.Contact, Watching: p.Watching, Waits: max(p.Timeout, time.Duration(n.waits.Load()))}
		s.ID, s.Voter = g.id, self.Voter
		return json.Marshal(s)
	})
	g.Start(bed.Tasks)
	n.Group = g
}

// kill ends the node's process.
func (n *node) kill() {
	n.bed.Process.Kill()
	n.bed.Stop(n.Close)
	n.Group = nil
}

func (n *node) name() string { return n.machine.Name }

// write proposes entries, which must succeed.
func (n *node) write(entries ...string) {
	n.c.t.Helper()
	for _, e := range entries {
		if _, _, err := n.Propose(func() ([]byte, error) { return entry(e), nil }); err != nil {
			n.c.t.Fatalf("propose on %s: %v", n.name(), err)
		}
	}
}

// deliver hands the node a message as its transport would, and returns the response.
func (n *node) deliver(command any) any {
	responses := make(chan raft.RPCResponse, 1)
	n.in.receive(raft.RPC{Command: command, RespChan: responses})
	return (<-responses).Response
}

func (c *cluster) running() []*node {
	return slices.DeleteFunc(slices.Clone(c.nodes), func(n *node) bool { return n.Group == nil })
}

func (c *cluster) others(than *node) []*node {
	return slices.DeleteFunc(c.running(), func(n *node) bool { return n == than })
}

func (c *cluster) isolate(n *node) {
	for _, other := range c.others(n) {
		c.world.Net.Partition(n.name(), other.name())
	}
}

// leader waits until all running nodes follow one of them.
func (c *cluster) leader() *node { return c.leaderOf(c.running()...) }

func (c *cluster) leaderOf(nodes ...*node) (leader *node) {
	c.t.Helper()
	until(c.t, "a leader", func() bool {
		i := slices.IndexFunc(nodes, func(n *node) bool { return n.Leads() })
		if i < 0 {
			return false
		}
		leader = nodes[i]
		return !slices.ContainsFunc(nodes, func(n *node) bool {
			known, _ := n.leaders.Current()
			return string(known.ID) != leader.id || n.Term() != leader.Term()
		})
	})
	return leader
}

// agree waits until all running nodes have applied the whole log, and wants the same entries on each.
func (c *cluster) agree() []string {
	c.t.Helper()
	leader := c.leader()
	until(c.t, "all have applied the log", func() bool {
		return !slices.ContainsFunc(c.running(), func(n *node) bool { return n.raft.AppliedIndex() != leader.LastIndex() })
	})
	time.Sleep(100 * time.Millisecond) // Raft counts an entry when it hands it to the state machine
	want := leader.journal.all()
	for _, n := range c.others(leader) {
		if got := n.journal.all(); !slices.Equal(got, want) {
			c.t.Fatalf("%s has %.20q, and the leader %s has %.20q", n.name(), got, leader.name(), want)
		}
	}
	return want
}
