package audit

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/task"
)

// A cluster stands in for raft: one log that all nodes apply to real states, a leader and a
// configuration. It fails the test if a member discards its data, or a diverged node leads a
// release. One mutex guards all of it, and the states as well.
type cluster struct {
	t *testing.T

	mu        sync.Mutex
	nodes     map[string]*node // by name
	members   []peer.Member
	leader    string // its name
	log       []logEntry
	snapshot  []byte // what a new member starts from; nil for the beginning of the log
	ids       int
	calls     int
	plans     map[string][]plan // that were sent to each node
	replaced  []string          // names, in order
	minVoters int
	delay     time.Duration // of each request
	partKeys  int           // for the Auditors that start from now on
	running   sync.WaitGroup
}

type logEntry struct {
	index uint64
	data  []byte // nil for a configuration
}

// A node implements Cluster, Replica and Store for one data directory.
type node struct {
	c           *cluster
	name, id    string
	state       *fsm.State
	auditor     *Auditor
	stop        context.CancelFunc
	cut         bool // neither makes nor answers calls
	old         bool // runs a version without an Auditor
	lagging     bool // applies nothing
	skip        uint64
	quarantined bool
	verdict     []byte
	discarded   bool
	evidence    []byte
	evidenceAt  time.Time
	full        bool
}

// inCluster runs a test on virtual time, with a voter for each letter of names. The first leads.
func inCluster(t *testing.T, names string, test func(*cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{t: t, nodes: map[string]*node{}, plans: map[string][]plan{}, leader: names[:1], minVoters: len(names)}
		defer c.close()
		c.do(func() {
			for _, name := range strings.Split(names, "") {
				c.members = append(c.members, peer.Member{ID: c.add(name).id, Addr: name, Voter: true})
			}
			c.append(nil)
		})
		for _, name := range strings.Split(names, "") {
			c.start(c.node(name))
		}
		c.write("SET", "key", "value")
		test(c)
	})
}

func (c *cluster) do(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

func locked[T any](c *cluster, f func() T) (v T) {
	c.do(func() { v = f() })
	return v
}

func (c *cluster) node(name string) *node { return locked(c, func() *node { return c.nodes[name] }) }

func (c *cluster) status(name string) Status {
	return locked(c, func() *Auditor { return c.nodes[name].auditor }).Status()
}

func (c *cluster) close() {
	c.do(func() {
		for _, n := range c.nodes {
			n.stop()
		}
		c.nodes = nil
	})
	c.running.Wait()
}

// add makes a node with a new ID, from the newest snapshot. The caller holds mu.
func (c *cluster) add(name string) *node {
	c.ids++
	n := &node{c: c, name: name, id: fmt.Sprint(name, c.ids), state: fsm.NewStateAt(fsm.NewestLevel), stop: func() {}}
	if c.snapshot != nil {
		n.state = c.decode(c.snapshot)
	}
	c.nodes[name] = n
	return n
}

// start gives a node a new Auditor, as a new process has.
func (c *cluster) start(n *node) {
	c.do(func() { n.stop(); n.quarantined = false })
	a, err := New(Config{Self: n.id, Cluster: n, Replica: n, Store: n, PartKeys: locked(c, func() int { return c.partKeys }), Log: slog.New(slog.NewTextHandler(c.t.Output(), nil)).With("node", n.id)})
	if err != nil {
		c.t.Error(err)
		return
	}
	c.do(func() {
		if c.nodes == nil {
			return
		}
		ctx, cancel := context.WithCancel(context.Background())
		n.auditor, n.stop = a, cancel
		a.Restored(n.state)
		n.catchUp()
		if !n.old {
			c.running.Go(func() { a.Run(ctx) })
		}
	})
}

// append adds an entry to the log. It leaves gaps, as raft's own entries do. The caller holds mu.
func (c *cluster) append(data []byte) {
	count := uint64(len(c.log))
	c.log = append(c.log, logEntry{count + count/5 + 1, data})
	for _, n := range c.nodes {
		n.catchUp()
	}
}

func entryOf(origin fsm.Origin, seq uint64, words ...string) fsm.Entry {
	var args [][]byte
	for _, w := range words {
		args = append(args, []byte(w))
	}
	var g fsm.Group
	g.Add(fsm.Lookup(words[0]), args, nil)
	return fsm.Entry{Time: 1, Batches: []fsm.Batch{{Origin: origin, Seq: seq, Body: g.Append(nil, 0)}}}
}

func (c *cluster) write(words ...string) {
	c.do(func() {
		e := entryOf(fsm.Origin{ID: 1, Life: 1}, uint64(len(c.log)), words...)
		c.append(e.Append(nil))
	})
}

// load writes 100 entries a second for a while.
func (c *cluster) load(d time.Duration, words ...string) {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		c.write(words...)
	}
}

// corrupt changes the bytes of a node's data, behind its Auditor's back.
func (c *cluster) corrupt(name, key, value string) {
	c.do(func() {
		for _, n := range c.nodes { // the others rewrite the old value, so that only the value differs
			words := []string{"APPEND", key, ""}
			if n.name == name {
				words = []string{"SET", key, value}
			}
			for seq, words := range [][]string{words, {"DEL", "nothing"}} {
				if _, err := n.state.Apply(n.state.Index(), entryOf(fsm.Origin{ID: 2, Life: uint32(c.ids + 1)}, uint64(seq+1), words...)); err != nil {
					c.t.Error(err)
				}
			}
		}
		c.ids++
	})
}

func (c *cluster) encode(s *fsm.Frozen) []byte {
	var b bytes.Buffer
	if err := s.Encode(&b); err != nil {
		c.t.Error(err)
	}
	return b.Bytes()
}

func (c *cluster) decode(snapshot []byte) *fsm.State {
	s, err := fsm.Decode(bytes.NewReader(snapshot))
	if err != nil {
		panic(err)
	}
	return s
}

func get(s *fsm.State, key string) string {
	return s.Read(fsm.Request{Command: fsm.Lookup("GET"), Args: [][]byte{nil, []byte(key)}}).Str
}

// expect checks which nodes were replaced so far, and that all nodes serve equal states in
// which key has that value.
func (c *cluster) expect(replaced, value string) {
	c.t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	if got := strings.Join(slices.Sorted(slices.Values(c.replaced)), ""); got != replaced {
		c.t.Errorf("replaced %q, want %q", got, replaced)
	}
	want := c.encode(c.nodes[c.leader].state.Freeze())
	for name, n := range c.nodes {
		if s := n.auditor.Status(); s.Diverged || s.Disputed || n.quarantined {
			c.t.Errorf("%s: %+v", name, s)
		}
		if got := get(n.state, "key"); got != value || !bytes.Equal(c.encode(n.state.Freeze()), want) {
			c.t.Errorf("%s differs from the leader, or has %q instead of %q", name, got, value)
		}
	}
}

// expectDispute checks that the named nodes are in dispute, and that all nodes keep serving.
func (c *cluster) expectDispute(names string) {
	c.t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	for name, n := range c.nodes {
		if s := n.auditor.Status(); s.Disputed != strings.Contains(names, name) || s.Diverged || n.quarantined || len(c.replaced) > 0 {
			c.t.Errorf("%s: %+v; replaced %q", name, s, c.replaced)
		}
	}
}

func (c *cluster) keep(via, name string) error {
	m := locked(c, func() peer.Member { return c.members[c.find(c.nodes[name].id)] })
	return c.node(via).auditor.Keep(c.t.Context(), m)
}

func (c *cluster) find(id string) int {
	return slices.IndexFunc(c.members, func(m peer.Member) bool { return m.ID == id })
}

// catchUp applies what the node lacks. The caller holds mu.
func (n *node) catchUp() {
	if n.auditor == nil || n.lagging {
		return
	}
	first, _ := slices.BinarySearchFunc(n.c.log, n.state.Index()+1, func(e logEntry, index uint64) int { return int(e.index) - int(index) })
	for _, l := range n.c.log[first:] {
		if l.data == nil {
			n.state.SetMembers(l.index, []uint64{1})
			n.auditor.Applied(l.index, nil, nil, n.state)
			continue
		}
		apply := n.state.Apply
		if l.index == n.skip {
			apply = n.state.Skip
		}
		var results []fsm.Result
		e, err := fsm.DecodeEntry(l.data)
		if err == nil {
			results, err = apply(l.index, e)
		}
		if err != nil {
			n.c.t.Error(err)
		}
		n.auditor.Applied(l.index, l.data, results, n.state)
	}
}

func (n *node) Members() []peer.Member {
	return locked(n.c, func() []peer.Member { return slices.Clone(n.c.members) })
}

func (n *node) Leader() string {
	return locked(n.c, func() string {
		if leader := n.c.nodes[n.c.leader]; leader != nil && n.c.find(n.id) >= 0 {
			return leader.id
		}
		return ""
	})
}

func (n *node) Call(ctx context.Context, to peer.Member, body []byte) ([]byte, error) {
	if task.Sleep(ctx, locked(n.c, func() time.Duration { return n.c.delay })) != nil {
		return nil, ctx.Err()
	}
	var a *Auditor
	var old bool
	n.c.do(func() {
		n.c.calls++
		if q := new(request); json.Unmarshal(body, q) == nil && q.Plan != nil {
			n.c.plans[to.Addr] = append(n.c.plans[to.Addr], *q.Plan)
		}
		if other := n.c.nodes[to.Addr]; other != nil && !other.cut && !n.cut {
			a, old = other.auditor, other.old
		}
	})
	switch {
	case old:
		return nil, errors.New("unknown call")
	case a == nil:
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return a.Serve(ctx, body)
}

func (n *node) Lead(context.Context) error {
	n.c.do(func() { n.c.leader = n.name })
	return nil
}

func (n *node) Rival(context.Context) string { return "" }

func (n *node) Yield(context.Context) error {
	return locked(n.c, func() error {
		for _, m := range n.c.members {
			if other := n.c.nodes[m.Addr]; m.Voter && other != nil && !other.quarantined && !other.cut {
				n.c.leader = m.Addr
				return nil
			}
		}
		return errors.New("nobody can lead")
	})
}

func (n *node) Remove(_ context.Context, id string) error {
	c := n.c
	return locked(c, func() error {
		if c.nodes == nil || c.leader != n.name {
			return errNotLeader
		}
		if n.quarantined {
			c.t.Errorf("%s removes a member while it has diverged", n.id)
		}
		rest := slices.DeleteFunc(slices.Clone(c.members), func(m peer.Member) bool { return m.ID == id })
		voters, alive := 0, 0
		for _, m := range rest {
			if m.Voter {
				voters++
				if !c.nodes[m.Addr].cut {
					alive++
				}
			}
		}
		if alive <= voters/2 {
			return errors.New("no quorum")
		}
		c.members, c.minVoters = rest, min(c.minVoters, voters)
		c.append(nil)
		return nil
	})
}

func (n *node) Locked(f func(*fsm.State)) { n.c.do(func() { f(n.state) }) }

func (n *node) Quarantine(on bool) { n.c.do(func() { n.quarantined = on }) }

func (n *node) Compact() error {
	n.c.do(func() { n.c.snapshot = n.c.encode(n.state.Freeze()) })
	return nil
}

// Restart replaces the node after a second, and makes the new one a voter after two more.
func (n *node) Restart(error) {
	c := n.c
	c.running.Go(func() {
		time.Sleep(time.Second)
		var fresh *node
		c.do(func() {
			if n.stop(); c.nodes == nil {
				return
			}
			if !n.discarded {
				c.t.Errorf("%s restarts with its data", n.id)
			}
			c.replaced = append(c.replaced, n.name)
			fresh = c.add(n.name)
			fresh.evidence, fresh.evidenceAt = n.evidence, n.evidenceAt
			c.members = append(c.members, peer.Member{ID: fresh.id, Addr: n.name})
			c.append(nil)
		})
		if fresh == nil {
			return
		}
		c.start(fresh)
		time.Sleep(2 * time.Second)
		c.do(func() {
			if i := c.find(fresh.id); i >= 0 {
				c.members[i].Voter = true
				c.append(nil)
			}
		})
	})
}

func (n *node) Verdict() ([]byte, error) { return locked(n.c, func() []byte { return n.verdict }), nil }

var errFull = errors.New("no space left on device")

func (n *node) SetVerdict(verdict []byte) error {
	return locked(n.c, func() error {
		if n.full {
			return errFull
		}
		n.verdict = verdict
		return nil
	})
}

func (n *node) SaveEvidence(_ context.Context, _ []byte, state *fsm.Frozen) error {
	return locked(n.c, func() error {
		if n.full {
			return errFull
		}
		n.evidence, n.evidenceAt = n.c.encode(state), time.Now()
		return nil
	})
}

// Package node tests damage and forks, which need real data directories.
func (n *node) MarkForked() error           { return errors.ErrUnsupported }
func (n *node) Reseed(string, uint64) error { return errors.ErrUnsupported }
func (n *node) StateDamage() error          { return nil }
func (n *node) SnapshotIndex() uint64       { return 0 }

func (n *node) Discard() error {
	n.c.do(func() {
		if n.discarded = true; n.c.find(n.id) >= 0 {
			n.c.t.Errorf("%s discards its data while it is a member", n.id)
		}
	})
	return nil
}

func (n *node) Evidence() time.Time { return locked(n.c, func() time.Time { return n.evidenceAt }) }

func (n *node) DropEvidenceIfFull() (bool, error) {
	return locked(n.c, func() bool {
		if n.full {
			n.evidence, n.evidenceAt = nil, time.Time{}
		}
		return n.full
	}), nil
}
