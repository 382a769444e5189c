package consensus

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// TestHeartbeatBesideProposal has a deposed leader get its successor's heartbeat just before it
// appends an entry. On Raft's fast path the entry would get the successor's term, and pass for the
// successor's own entry at that index.
func TestHeartbeatBesideProposal(t *testing.T) {
	run(t, 3, func(t *testing.T, c *cluster) {
		old := c.leader()
		c.isolate(old)
		c.others(old)[0].Campaign()
		next := c.leaderOf(c.others(old)...)
		next.write("of the next leader")
		time.AfterFunc(time.Second, c.world.Net.HealAll)
		_, _, err := old.Propose(func() ([]byte, error) {
			old.deliver(&raft.AppendEntriesRequest{RPCHeader: next.header(), Term: next.Term()})
			return entry("of the old leader"), nil
		})
		if got := c.agree(); err == nil || slices.Contains(got, "of the old leader") {
			t.Errorf("the proposal returned %v, and the log is %q", err, got)
		}
	}, patient)
}

// TestHeartbeatBesideVote has a follower get a heartbeat of term T+1 while it saves term T+2 for a
// vote. On Raft's fast path it would end in T+1, and go on to accept that leader's entries.
func TestHeartbeatBesideVote(t *testing.T) {
	run(t, 3, func(t *testing.T, c *cluster) {
		leader := c.leader()
		f, rival := c.others(leader)[0], c.others(leader)[1]
		c.isolate(f)
		f.machine.SlowDisk(10 * time.Millisecond)
		term := f.Term()
		var beat sync.WaitGroup
		beat.Go(func() {
			time.Sleep(time.Millisecond)
			f.deliver(&raft.AppendEntriesRequest{RPCHeader: leader.header(), Term: term + 1})
		})
		vote := f.deliver(&raft.RequestVoteRequest{RPCHeader: rival.header(), Term: term + 2, LastLogIndex: 1 << 30, LastLogTerm: term + 1, LeadershipTransfer: true})
		beat.Wait()
		time.Sleep(time.Second)
		if !vote.(*raft.RequestVoteResponse).Granted || f.Term() != term+2 || len(f.restarts) > 0 {
			t.Errorf("asked to vote in term %d: %+v, and then in term %d, with %d restarts", term+2, vote, f.Term(), len(f.restarts))
		}
		if a := f.deliver(&raft.AppendEntriesRequest{RPCHeader: leader.header(), Term: term + 1}).(*raft.AppendEntriesResponse); a.Success || a.Term != term+2 {
			t.Errorf("a heartbeat of an earlier term gets %+v", a)
		}
	}, patient)
}

// TestSlowDisksCauseNoElection makes each sync take much longer than a heartbeat timeout.
// Heartbeats that waited for Raft's main loop would let the leader's lease run out.
func TestSlowDisksCauseNoElection(t *testing.T) {
	run(t, 3, func(t *testing.T, c *cluster) {
		leader := c.leader()
		term := leader.Term()
		for _, n := range c.nodes {
			n.machine.SlowDisk(5 * heartbeat)
		}
		leader.write(slices.Repeat([]string{"slow"}, 10)...)
		if c.agree(); !leader.leadsIn(term) {
			t.Errorf("the term went from %d to %d", term, leader.Term())
		}
	})
}

// TestSuppressor drops the heartbeats of one term that follow an answer too soon, and nothing else.
func TestSuppressor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSuppressor(60 * time.Millisecond)
		beat := func(term uint64) *raft.AppendEntriesRequest { return &raft.AppendEntriesRequest{Term: term} }
		check := func(what string, id raft.ServerID, q *raft.AppendEntriesRequest, dropped bool) {
			t.Helper()
			if s.suppress(id, q) != dropped {
				t.Errorf("%s: dropped is %v", what, !dropped)
			}
		}
		check("the first", "a", beat(2), false)
		s.record("a", time.Now(), beat(2), &raft.AppendEntriesResponse{Term: 2})
		check("after a refusal", "a", beat(2), false)
		s.record("a", time.Now(), beat(2), &raft.AppendEntriesResponse{Term: 2, Success: true})
		check("after an answer", "a", beat(2), true)
		check("to another member", "b", beat(2), false)
		check("of the next term", "a", beat(3), false)
		check("with entries", "a", &raft.AppendEntriesRequest{Term: 2, Entries: []*raft.Log{{}}}, false)
		check("with a previous entry", "a", &raft.AppendEntriesRequest{Term: 2, PrevLogEntry: 7}, false)
		time.Sleep(60 * time.Millisecond)
		check("when it is due", "a", beat(2), false)
	})
}
