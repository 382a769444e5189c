package consensus

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/trivetdb/trivet/node/internal/task"
)

type emptyLog struct{}

func (emptyLog) snapshot() (index, term uint64) { return 0, 0 }
func (emptyLog) term(uint64) (uint64, bool)     { return 0, false }

// TestCommits follows what Raft is given: a commit index as soon as somebody waits for it and the
// entry is there, and otherwise with the entry.
func TestCommits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		messages := make(chan raft.RPC)
		f := newInbound(raft.RPCHeader{}, nil, emptyLog{}, nil)
		defer f.close()
		go f.run(messages)
		send := func(term, prev uint64, entries int, committed uint64, leader string) {
			//lint:ignore SA1019 see isCommitNotice
			q := &raft.AppendEntriesRequest{Term: term, PrevLogEntry: prev, PrevLogTerm: term, LeaderCommitIndex: committed, Leader: []byte(leader)}
			for n := range entries {
				q.Entries = append(q.Entries, &raft.Log{Index: prev + 1 + uint64(n), Term: term})
			}
			messages <- raft.RPC{Command: q, RespChan: make(chan raft.RPCResponse, 1)}
		}
		gets := func(term, end, committed uint64) {
			t.Helper()
			q := (<-f.out).Command.(*raft.AppendEntriesRequest)
			if got := q.PrevLogEntry + uint64(len(q.Entries)); q.Term != term || got != end || q.LeaderCommitIndex != committed {
				t.Errorf("raft got entries up to %d of term %d, %d of them committed; want %d, %d, %d", got, q.Term, q.LeaderCommitIndex, end, term, committed)
			}
		}
		hurry := func() {
			task.Signal(f.commits.wanted)
			synctest.Wait()
		}
		send(2, 4, 1, 4, "l")
		gets(2, 5, 4)
		f.commits.learn(2, 5) // from a reply
		hurry()
		gets(2, 5, 5)
		hurry() // Raft knows that already
		f.commits.learn(2, 7)
		hurry() // Raft has only 5
		send(2, 5, 1, 5, "l")
		gets(2, 6, 6)
		send(2, 6, 1, 6, "l")
		gets(2, 7, 7)
		send(2, 7, 1, 7, "l")
		gets(2, 8, 7)
		send(2, 8, 0, 8, "") // a commit notice
		gets(2, 8, 8)
		f.commits.learn(3, 10)
		send(2, 8, 2, 8, "l") // a deposed leader sends what was never committed
		gets(2, 10, 8)
		send(3, 8, 2, 8, "m")
		gets(3, 10, 10)
	})
}

// TestCommitNotice wants followers to apply an entry long before Raft's CommitTimeout.
func TestCommitNotice(t *testing.T) {
	run(t, 3, func(t *testing.T, c *cluster) {
		leader := c.leader()
		for i := range 10 {
			leader.write("entry")
			time.Sleep(10 * time.Millisecond)
			for _, n := range c.nodes {
				if got := len(n.journal.all()); got != i+2 {
					t.Fatalf("%s has applied %d of %d entries", n.name(), got, i+2)
				}
			}
		}
	})
}

// TestUnsyncedIsNotCommitted stalls the leader's disk while the followers store its entry. Raft
// counts the leader's copy at once, but nobody may apply or read the entry before it is synced.
func TestUnsyncedIsNotCommitted(t *testing.T) {
	run(t, 3, func(t *testing.T, c *cluster) {
		leader := c.leader()
		before := leader.LastIndex()
		leader.machine.SlowDisk(2 * time.Second)
		go leader.Propose(func() ([]byte, error) { return entry("entry"), nil })
		time.Sleep(time.Second)
		index, _, err := leader.ReadIndex(t.Context(), leader.Term(), Requester{}, leader.AskTerm)
		if err != nil || index != before || leader.CommitIndex() != before+1 {
			t.Errorf("read index %d, %v; Raft has committed %d, and %d is synced", index, err, leader.CommitIndex(), before)
		}
		for _, n := range c.nodes {
			if len(n.journal.all()) > 1 {
				t.Errorf("%s has applied the entry", n.name())
			}
		}
		time.Sleep(5 * time.Second)
		c.agree()
	})
}
