package node

import (
	"encoding/binary"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/trivetdb/trivet/node/appends"
)

// Raft tells followers what is committed only with the next entries, or after its
// CommitTimeout. Clients on followers would wait for that. So the leader's answers say it,
// too, and when no entry follows another the leader tells all members.

// A commit says that all entries up to an index are committed, as the leader of a term has
// said.
type commit struct{ term, index uint64 }

// commits is what a node has learned besides raft's messages.
type commits struct {
	told  atomic.Pointer[commit]
	hurry chan struct{} // full when somebody waits for an entry that is not applied
}

// learn notes what the leader of a term has said.
func (c *commits) learn(term, index uint64) {
	for {
		old := c.told.Load()
		if old != nil && (old.term > term || old.term == term && old.index >= index) {
			return
		}
		if c.told.CompareAndSwap(old, &commit{term, index}) {
			return
		}
	}
}

// in returns the newest index that the leader of a term has called committed; 0 for none.
func (c *commits) in(term uint64) uint64 {
	if told := c.told.Load(); told != nil && told.term == term {
		return told.index
	}
	return 0
}

// A follower is what the intake knows of raft, from the messages that it has passed on.
// commit sends the last one again, with a newer commit index.
type follower struct {
	leader raft.AppendEntriesRequest // the last one, without its entries
	end    uint64                    // the last entry of that
	said   uint64                    // the last index that raft was told to be committed
}

// note remembers a message on its way to raft, and adds what is known to be committed. It is
// capped at the message's own last entry: raft would take entries behind that for committed,
// which may be leftovers of another term.
func (i *intake) note(q *raft.AppendEntriesRequest) {
	f := &i.follower
	end := q.PrevLogEntry + uint64(len(q.Entries))
	if end == 0 {
		return // a heartbeat
	}
	q.LeaderCommitIndex = min(max(q.LeaderCommitIndex, i.commits.in(q.Term)), end)
	f.leader, f.end, f.said = *q, end, q.LeaderCommitIndex
	f.leader.Entries = nil
}

// commit tells raft what is committed, as if the leader had, if raft has the entry.
// Otherwise note adds it to the message that brings the entry.
func (i *intake) commit() {
	f := &i.follower
	index := i.commits.in(f.leader.Term)
	if index <= f.said || index > f.end {
		return
	}
	f.said = index
	q := f.leader
	q.PrevLogEntry, q.PrevLogTerm, q.LeaderCommitIndex = index, q.Term, index
	i.align(&q)
	i.pass(raft.RPC{Command: &q, RespChan: make(chan raft.RPCResponse, 1)})
}

// appendCommit adds to an answer, on the leader, what is committed. Older versions do not
// read that far.
func (n *Node) appendCommit(out []byte, index uint64) []byte {
	out = binary.AppendUvarint(out, n.raft.CurrentTerm())
	return binary.AppendUvarint(out, index)
}

// learnCommit reads what appendCommit has added to a leader's answer, if anything.
func (n *Node) learnCommit(rest []byte) {
	term, size := binary.Uvarint(rest)
	if size <= 0 {
		return
	}
	if index, size := binary.Uvarint(rest[size:]); size > 0 {
		n.trans.intake.commits.learn(term, index)
	}
}

// onlyCommit reports whether a message comes from tellCommit. Raft's own messages also name
// the leader in a field for old versions.
func onlyCommit(q *raft.AppendEntriesRequest) bool {
	//lint:ignore SA1019 raft 1.8.0 still fills it in
	return len(q.Entries) == 0 && q.PrevLogEntry > 0 && len(q.Leader) == 0
}

// quietPause is how long the leader waits for another entry, which would tell followers that
// the last one is committed. It waits longer if they have no clients.
const quietPause = time.Millisecond

// spreadCommits has the leader tell the other members what is committed where no entry
// follows. Under load there is always a next entry, and this sends nothing.
func (n *Node) spreadCommits() {
	for {
		select {
		case <-n.sequencer.committed:
		case <-n.stop:
			return
		}
		entries, quiet := n.sequencer.proposed.Load(), appends.Period
		if n.trans.pacer.Watched() {
			quiet = quietPause
		}
		select {
		case <-time.After(quiet):
		case <-n.stop:
			return
		}
		if n.sequencer.proposed.Load() == entries {
			n.tellCommit()
		}
	}
}

// tellCommit sends the other members an AppendEntries without entries. Their intakes take it
// out, see onlyCommit.
func (n *Node) tellCommit() {
	index, term := n.machine.applied.load(), n.raft.CurrentTerm()
	if n.reads.index.ready.Load() != term || n.raft.State() != raft.Leader {
		return
	}
	header := n.timeoutNow().RPCHeader
	for _, s := range n.servers() {
		if s.ID == n.id {
			continue
		}
		if _, busy := n.peers.telling.LoadOrStore(s.ID, true); busy {
			continue // it is slow, or away
		}
		n.spawn(func() {
			defer n.peers.telling.Delete(s.ID)
			q := raft.AppendEntriesRequest{
				RPCHeader: header, Term: term, PrevLogEntry: index, PrevLogTerm: term, LeaderCommitIndex: index,
			}
			// A member that does not get it learns it with the next entry, or from raft.
			_ = n.trans.AppendEntries(s.ID, s.Address, &q, &raft.AppendEntriesResponse{})
		})
	}
}
