package membership

import (
	"strings"
	"sync/atomic"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/internal/store"
)

func (w *world) three(options ...func(*Config)) (a, b, c *fakeNode) {
	a, b, c = w.start("a", 3), w.start("b", 3), w.start("c", 3, options...)
	w.settle()
	return a, b, c
}

// TestBootstrap waits for as many nodes as are expected, creates one cluster, and admits the rest.
func TestBootstrap(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		a, b := w.start("a", 3), w.start("b", 3)
		if got := w.settle(); got != "" || a.m.IsMember() || a.m.WhyOutside() != "the node is in no cluster" {
			t.Fatalf("two of three have made the cluster %q", got)
		}
		c, d := w.start("c", 3), w.start("d", 3)
		if got := w.settle(); got != "abcd" || w.bootstraps != 1 {
			t.Errorf("members %q after %d bootstraps", got, w.bootstraps)
		}
		for _, n := range []*fakeNode{a, b, c, d} {
			if cluster := n.Identity().Cluster; cluster == "" || cluster != a.Identity().Cluster || !n.m.Joined() || !n.m.Settled() {
				t.Errorf("%s is of cluster %q, joined: %v", n.ID(), cluster, n.m.Joined())
			}
		}
	})
}

// TestPromise holds a node to its promise for as long as the coordinator is alive.
func TestPromise(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		first, n := w.start("a", 5), w.start("b", 5)
		w.settle()
		promise := func(cluster, coordinator string) error {
			_, err := n.m.promise(PromiseRequest{cluster, coordinator})
			return err
		}
		for range 2 { // a coordinator may ask again
			if err := promise("one", first.ID()); err != nil {
				t.Error(err)
			}
		}
		if promise("two", "other") == nil {
			t.Error("a promise is not kept")
		}
		first.setCut(true)
		if err := promise("two", "other"); err != nil {
			t.Errorf("with the coordinator gone: %v", err)
		}
		n.Adopt("two", "") // as after its data were set aside
		if promise("three", "third") == nil {
			t.Error("a node that has lost its data helps to create another cluster")
		}
	})
}

// TestReplace lets a node take the name of a member only once that no longer answers.
func TestReplace(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		a, _, c := w.three()
		twin := w.start("twin", 0, func(cfg *Config) { cfg.Self.Addr = "a" })
		if got := w.settle(); got != "abc" || !strings.Contains(twin.m.WhyOutside(), "which is alive") {
			t.Errorf("members %q; the node with the leader's address says: %s", got, twin.m.WhyOutside())
		}
		c.setCut(true)
		fresh := w.start("c", 3)
		if got := w.settle(); got != "abc" || a.Members()[2].ID != fresh.ID() {
			t.Errorf("members %v", a.Members())
		}
	})
}

// TestReplaceLeavesTwoVoters refuses a replacement after which the leader would commit alone.
func TestReplaceLeavesTwoVoters(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		a, b := w.start("a", 2), w.start("b", 2)
		w.settle()
		b.setCut(true)
		fresh := w.start("b", 2)
		if w.settle(); a.Members()[1].ID != b.ID() || !strings.Contains(fresh.m.WhyOutside(), "one voter would remain") {
			t.Errorf("members %v; the new node says: %s", a.Members(), fresh.m.WhyOutside())
		}
	})
}

// TestJoinFromOtherCluster covers a connection that was made before the leader had a cluster, and was not refused.
func TestJoinFromOtherCluster(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		a, _, _ := w.three()
		_, err := a.m.serveJoin(JoinRequest{ID: "d-0000000000000009", Peer: "d", NewestLevel: 3, Cluster: "other"})
		if got := w.settle(); got != "abc" || err == nil || !strings.Contains(err.Error(), "belongs to cluster other") {
			t.Errorf("members %q, error %v", got, err)
		}
	})
}

// A leader that votes alone admits no node with commits that it lacks, unlike one that a majority has elected.
func TestJoinWithOtherCommits(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		a := w.start("a", 1)
		w.settle()
		join := func(committed store.Epoch) error {
			_, err := a.m.serveJoin(JoinRequest{ID: "d-0000000000000009", Peer: "d", NewestLevel: 3, Committed: committed})
			return err
		}
		longer, otherTerm := store.Epoch{Term: 1, First: 1, Last: 1000}, store.Epoch{Term: 2, First: 1, Last: 1}
		for _, committed := range []store.Epoch{longer, otherTerm} {
			if err := join(committed); err == nil || !strings.Contains(err.Error(), "a lacks committed writes that d has") {
				t.Errorf("%+v: %v", committed, err)
			}
		}
		if err := join(a.Committed()); err != nil {
			t.Errorf("a former member: %v", err)
		}
		a.Remove("d-0000000000000009")
		b := w.start("b", 0)
		w.settle()
		a.Promote(b.ID())
		if err := join(longer); err != nil {
			t.Errorf("with two voters: %v", err)
		}
	})
}

// TestCopiedNode keeps a member at its address while it answers there.
func TestCopiedNode(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		a, b, _ := w.three()
		if _, err := a.m.serveJoin(JoinRequest{ID: b.ID(), Peer: "copy"}); err == nil || !strings.Contains(err.Error(), "already running at b") {
			t.Errorf("got %v", err)
		}
	})
}

// TestSingleFounderWaits has a node that would create a cluster alone remember the members that it has seen.
func TestSingleFounderWaits(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.three()
		fresh := w.start("d", 1)
		fresh.setCut(true)
		if w.settle(); w.bootstraps != 1 {
			t.Errorf("%d clusters", w.bootstraps)
		}
	})
}

// TestRemoval keeps a node out that an operator removed, even if it missed the message. One that
// autopilot removed joins again.
func TestRemoval(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		a, b, c := w.three()
		c.setCut(true)
		a.Remove(c.ID())
		c.setCut(false)
		if got := w.settle(); got != "abc" || c.m.Removed() {
			t.Fatalf("members %q after autopilot's removal", got)
		}
		c.setCut(true)
		if err := b.m.Remove(t.Context(), "b", true); err == nil || !strings.Contains(err.Error(), "too few for a quorum") {
			t.Errorf("removing the only other voter that answers: %v", err)
		}
		if err := b.m.Remove(t.Context(), "c", false); err == nil || !strings.HasPrefix(err.Error(), spec.ErrorID("removal-unconfirmed").Text("")+"two voters will remain") {
			t.Errorf("unconfirmed: %v", err)
		}
		if err := b.m.Remove(t.Context(), "c", true); err != nil {
			t.Fatal(err)
		}
		c.setCut(false)
		if got := w.settle(); got != "ab" || !c.m.Removed() || c.m.IsMember() || !c.dropped {
			t.Errorf("members %q; c knows of its removal: %v", got, c.m.Removed())
		}
	})
}

// TestRelease removes a diverged node only if a quorum remains, and it does not join again.
func TestRelease(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		var diverged atomic.Bool
		a, b, c := w.three(func(cfg *Config) { cfg.Quarantined = diverged.Load })
		diverged.Store(true)
		b.setCut(true)
		if err := a.m.Release(t.Context(), c.ID()); err == nil || !strings.Contains(err.Error(), "too few for a quorum") {
			t.Errorf("with another voter cut off: %v", err)
		}
		b.setCut(false)
		if err := a.m.Release(t.Context(), c.ID()); err != nil {
			t.Fatal(err)
		}
		if got := w.settle(); got != "ab" {
			t.Errorf("members %q", got)
		}
	})
}

// TestLevel raises the level to what all members claim, and then refuses nodes that know less.
func TestLevel(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		a, _, c := w.three(func(cfg *Config) { cfg.MaxLevel = 2 })
		if a.Level() != 2 {
			t.Errorf("level %d with one node held at 2", a.Level())
		}
		c.setCut(true)
		if w.settle(); a.Level() != 2 {
			t.Errorf("level %d with that node silent", a.Level())
		}
		old := w.start("d", 0, func(cfg *Config) { cfg.NewestLevel = 1 })
		a.Remove(c.ID())
		if got := w.settle(); got != "ab" || a.Level() != 3 || !strings.Contains(old.m.WhyOutside(), "d knows levels up to 1 only") {
			t.Errorf("members %q at level %d; the old node says: %s", got, a.Level(), old.m.WhyOutside())
		}
	})
}

// The cluster's memory is that of its smallest member, which a silent member may still be.
func TestMemory(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		sized := func(gib int64) func(*Config) {
			return func(cfg *Config) { cfg.NewestLevel, cfg.Memory = fsm.LevelBacklog, gib<<30 }
		}
		a := w.start("a", 3, sized(8))
		w.start("b", 3, sized(4))
		w.start("c", 3, sized(6))
		expect := func(when string, gib int64) {
			t.Helper()
			w.settle()
			a.m.cfg.Peers.Survey(t.Context(), a.Members()) // as the autopilot does
			w.settle()
			if got := a.Settings().Int(fsm.NodeMemory, 0); got != gib<<30 {
				t.Fatalf("%s: %d bytes, want %d GiB", when, got, gib)
			}
		}
		expect("at the start", 4)
		small := w.start("d", 0, sized(1))
		expect("with a small node", 1)
		silent := w.start("e", 0, sized(0))
		w.settle()
		small.setCut(true)
		a.Remove(small.ID())
		expect("with a node that does not say", 1)
		silent.setCut(true)
		a.Remove(silent.ID())
		expect("without both", 4)
	})
}
