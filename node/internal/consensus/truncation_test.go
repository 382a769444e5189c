package consensus

import (
	"strings"
	"testing"

	"github.com/hashicorp/raft"
)

// TestWriteFailsAfterTruncation has a deposed leader delete its own tail, and then find no space for its
// successor's entries. Raft alone would refuse them for ever, also once there is space.
func TestWriteFailsAfterTruncation(t *testing.T) {
	run(t, 3, func(t *testing.T, c *cluster) {
		old := c.leader()
		common, term := old.LastIndex(), old.Term()
		next := c.divide(old, 5)
		next.writeSome(2)
		old.machine.FillDisk(0)
		large := entry(strings.Repeat("x", 3*int(old.bed.Process.Host.SegmentSize)))
		old.deliver(&raft.AppendEntriesRequest{
			RPCHeader: next.header(), Term: next.Term(), PrevLogEntry: common, PrevLogTerm: term,
			Entries: []*raft.Log{{Index: common + 1, Term: next.Term(), Data: large}},
		})
		if stored, _ := old.bed.Dir.Log().LastIndex(); stored >= old.LastIndex() {
			t.Fatalf("the log ends at %d, as Raft believes", stored)
		}
		old.machine.UnfillDisk()
		if len(old.restarts) > 0 {
			old.kill()
			old.start()
		}
		c.world.Net.HealAll()
		c.agree()
	})
}

// TestCommittedEntriesStay has a leader that outdated copies of data directories have elected send its first entry.
func TestCommittedEntriesStay(t *testing.T) {
	run(t, 3, func(t *testing.T, c *cluster) {
		n := c.leader()
		copied, term := n.LastIndex(), n.Term()
		n.writeSome(5)
		last := n.LastIndex()
		n.deliver(&raft.AppendEntriesRequest{
			RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("copy"), Addr: []byte("copy:1")},
			Term:      term + 1, PrevLogEntry: copied, PrevLogTerm: term,
			Entries: []*raft.Log{{Index: copied + 1, Term: term + 1, Type: raft.LogNoop}},
		})
		if n.LastIndex() < last {
			t.Fatalf("the log ended at %d, and now at %d", last, n.LastIndex())
		}
		if !n.bed.Dir.Forked() || len(n.restarts) == 0 {
			t.Error("the node does not restart to keep its entries")
		}
	})
}

// TestLateEntriesOfDeposedLeader has a leader that was frozen send its tail, which its successor has replaced. It must
// learn of the new term, and not be told that its data directory is outdated.
func TestLateEntriesOfDeposedLeader(t *testing.T) {
	run(t, 3, func(t *testing.T, c *cluster) {
		old := c.leader()
		common, term := old.LastIndex(), old.Term()
		next := c.divide(old, 1)
		next.writeSome(2)
		response := next.deliver(&raft.AppendEntriesRequest{
			RPCHeader: old.header(), Term: term, PrevLogEntry: common, PrevLogTerm: term,
			Entries: []*raft.Log{{Index: common + 1, Term: term, Type: raft.LogNoop}},
		}).(*raft.AppendEntriesResponse)
		if response.Success || response.Term != next.Term() {
			t.Fatalf("the response is %+v, want a refusal with term %d", response, next.Term())
		}
		c.world.Net.HealAll()
		c.agree()
	})
}
