package node

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/internal/peer"
)

// remove has the node remove a member. On real time it asks again while the leader refuses because
// other voters are slow to answer.
func (m *member) remove(who *member, sure bool) (err error) {
	m.c.t.Helper()
	until(m.c.t, "a quorum answers", func() bool {
		err = m.Remove(m.c.t.Context(), who.conf.Name, sure)
		return err == nil || m.c.world != nil || !strings.Contains(err.Error(), "too few for a quorum")
	})
	return err
}

// TestRemovedNode takes a running node out. It stays out until it is started
// again.
func TestRemovedNode(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		removed := c.others(c.settled())[1]
		rest := c.others(removed)
		rest[0].must("SET", "k", "old")
		removed.must("GET", "k")
		clients := []*rawConn{removed.dial("PING"), removed.dial("SUBSCRIBE c"), removed.dial("BRPOP q 0"), removed.dial("XREAD BLOCK 0 STREAMS s $")}
		if err := rest[0].remove(removed, true); err != nil {
			t.Fatal(err)
		}
		until(t, "two members", func() bool { return len(rest[0].group.Members()) == 2 && len(rest[1].group.Members()) == 2 })
		for _, conn := range clients {
			conn.ends()
		}
		rest[0].must("SET", "k", "new")
		removed.refuses()
		never(t, "the removed node came back by itself", 5*time.Second, func() bool { return len(rest[0].group.Members()) != 2 })
		removed.refuses()
		if err := rest[0].remove(rest[1], true); err != nil {
			t.Errorf("down to one: %v", err) // one voter that answers is a quorum of one
		}
		removed.stop()
		removed.start()
		// Its log may end before its removal, and so still call it a voter.
		until(t, "the removed node is a voter again", func() bool { return removed.membership.Joined() && removed.status.self().Voter })
		removed.must("SET", "k", "v")
	})
}

// TestRemoveSurely removes a voter, the leader and one more. Each is refused where
// the operator may not know what follows from it.
func TestRemoveSurely(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		c.add(func(conf *Config) { conf.BootstrapExpect = 3 }).start()
		leader := c.settled()
		ask := c.others(leader)[0]
		remove := func(who *member, left int, meaning ...string) {
			t.Helper()
			err := ask.remove(who, false)
			if len(meaning) > 0 {
				if err == nil || !spec.ErrorID("removal-unconfirmed").Matches(err) || len(ask.group.Members()) != left+1 {
					t.Fatalf("not sure: %v, %d members", err, len(ask.group.Members()))
				}
				for _, text := range meaning {
					if !strings.Contains(err.Error(), text) {
						t.Errorf("%q does not say %q", err, text)
					}
				}
				if n := strings.Count(err.Error(), ";") + 1; n != len(meaning) {
					t.Errorf("%q says %d things, not %d", err, n, len(meaning))
				}
				err = ask.remove(who, true)
			}
			if err != nil {
				t.Fatal(err)
			}
			until(t, "it is out", func() bool { return len(ask.group.Members()) == left })
			who.stop()
		}
		remove(c.others(leader)[2], 3)
		remove(c.settled(), 2, "is the leader", "two voters will remain")
		leader = c.settled()
		ask = leader
		remove(c.others(leader)[slices.IndexFunc(c.others(leader), func(m *member) bool { return m.Node != nil })], 1, "one voter will remain")
		ask.must("SET", "k", "v")
	})
}

// refuses checks that a removed node answers nobody but operators.
func (m *member) refuses() {
	t := m.c.t
	t.Helper()
	for _, do := range [][]any{{"GET", "k"}, {"SET", "k", "v"}, {"SUBSCRIBE", "c"}, {"BRPOP", "q", "0"}} {
		if v, err := m.client().Do(t.Context(), do...).Result(); kindOf(err) != "removed" {
			t.Errorf("%v on the removed node: %v, %v", do, v, err)
		}
	}
	if code, body := m.ready(); code != http.StatusServiceUnavailable || !strings.Contains(body, "[-]member an operator removed this node from the cluster") {
		t.Errorf("the removed node: %d %s", code, body)
	}
	conn := m.client()
	if s, err := conn.Do(t.Context(), "RAFT", "STATUS").Text(); err != nil || !strings.Contains(s, `"removed":true`) {
		t.Errorf("RAFT STATUS: %s, %v", s, err)
	}
	if s, err := conn.Info(t.Context(), "raft").Result(); err != nil || !strings.Contains(s, "\r\nremoved:1\r\n") {
		t.Errorf("INFO: %s, %v", s, err)
	}
}

// TestRemovedUnseen takes a node out that does not get the log entry that says
// so. It joins again by itself where autopilot did it, and where an operator
// did it stays out, as soon as it can learn of that.
func TestRemovedUnseen(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		removed := c.others(c.settled())[1]
		until(t, "it has caught up", removed.replica.Current)
		rest := c.others(removed)
		two := func() bool { return len(rest[0].group.Members()) == 2 && len(rest[1].group.Members()) == 2 }
		apart := func(remove func() error) {
			c.isolate(removed)
			if err := remove(); err != nil {
				t.Fatal(err)
			}
			until(t, "two members", two)
			if !removed.inConfiguration() {
				t.Fatal("the node has the entry")
			}
		}
		apart(func() error { _, err := c.leaderOf(rest...).group.Remove(removed.id()); return err })
		c.net.HealAll()
		until(t, "it is a member again", func() bool { return len(rest[0].group.Members()) == 3 })
		c.settled()
		apart(func() error { return rest[0].remove(removed, true) })
		leader := c.leaderOf(rest...)
		if err := leader.group.Promote(removed.id()); err == nil {
			t.Error("autopilot, which knows the past, lets it in again")
		}
		if _, err := removed.links.router.Serve(t.Context(), fmt.Appendf(nil, `%c{"ID":%q}`, peer.CallRemoved, rest[0].id())); err != nil || removed.membership.Removed() {
			t.Error("it takes another's removal for its own")
		}
		// Another member than the one that removed it tells it.
		if err := leader.Transfer(t.Context(), ""); err != nil || c.leaderOf(rest...) == leader {
			t.Fatalf("no other member leads: %v", err)
		}
		c.net.HealAll()
		until(t, "it learns that it was removed", func() bool { return removed.membership.Removed() })
		removed.refuses()
		never(t, "the removed node came back by itself", 5*time.Second, func() bool { return !two() })
		removed.stop()
		removed.start()
		until(t, "the node that was started again has caught up", removed.replica.Current)
		until(t, "it is a voter", func() bool { return removed.status.self().Voter && removed.membership.Settled() })
		// What the others remember is of the past.
		apart(func() error { _, err := c.leaderOf(rest...).group.Remove(removed.id()); return err })
		c.net.HealAll()
		until(t, "it is a member again", func() bool { return len(rest[0].group.Members()) == 3 })
	})
}

// TestRemovedBeforeCatchingUp has a node come back after an operator removed it, and has
// autopilot take it out again while its state is still from before the first removal. That
// removal is over, so the node joins again.
func TestRemovedBeforeCatchingUp(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, nil)
	removed := c.others(c.settled())[1]
	rest := c.others(removed)
	removed.kill()
	if err := rest[0].remove(removed, true); err != nil {
		t.Fatal(err)
	}
	c.isolate(removed)
	removed.start()
	defer removed.stopApplying()() // it applies nothing
	c.net.HealAll()
	until(t, "it is let in", func() bool { return len(rest[0].group.Members()) == 3 && removed.membership.Joined() })

	c.isolate(removed)
	leader := c.leaderOf(rest...)
	if _, err := leader.group.Remove(removed.id()); err != nil {
		t.Fatal(err)
	}
	c.net.HealAll()
	until(t, "it is a member again", func() bool {
		if removed.membership.Removed() {
			t.Fatal("it takes the removal from before its start for a new one")
		}
		return len(leader.group.Members()) == 3
	})
}
