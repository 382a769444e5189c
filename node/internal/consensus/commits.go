package consensus

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/trivetdb/trivet/node/internal/codec"
	"github.com/trivetdb/trivet/node/internal/consensus/appends"
	"github.com/trivetdb/trivet/node/internal/task"
)

// Raft tells followers what is committed only with the next entries, or after its CommitTimeout.
// Clients on followers would wait for that. So the leader adds the commit index to its replies,
// and sends all members a commit notice when no entry follows.

// A commit says that all entries up to an index are committed, according to the leader of a term.
type commit struct{ term, index uint64 }

// commits is what a follower has learned apart from Raft's messages.
type commits struct {
	newest atomic.Pointer[commit]
	wanted chan struct{} // full when somebody waits for an entry that is not applied
}

func (c *commits) learn(term, index uint64) {
	for {
		old := c.newest.Load()
		if old != nil && (old.term > term || old.term == term && old.index >= index) {
			return
		}
		if c.newest.CompareAndSwap(old, &commit{term, index}) {
			return
		}
	}
}

// in returns the highest index that the leader of a term has called committed, or 0.
func (c *commits) in(term uint64) uint64 {
	if newest := c.newest.Load(); newest != nil && newest.term == term {
		return newest.index
	}
	return 0
}

// lastAppend is the last AppendEntries that Raft was given.
type lastAppend struct {
	request   raft.AppendEntriesRequest // without its entries
	end       uint64                    // index of its last entry
	committed uint64                    // the highest commit index that Raft was given since
	early     uint64                    // likewise by commitSynced; it is committed only if Raft has accepted the message
}

// addCommit adds what is known to be committed to a message on its way to Raft. The index is
// capped at the message's last entry, since later entries may be left over from another term.
func (f *inbound) addCommit(q *raft.AppendEntriesRequest) {
	end := q.PrevLogEntry + uint64(len(q.Entries))
	if end == 0 {
		return
	}
	q.LeaderCommitIndex = min(max(q.LeaderCommitIndex, f.commits.in(q.Term)), end)
	if given := f.last.committed; q.LeaderCommitIndex > given && f.backlog.full(given) {
		f.commits.learn(q.Term, q.LeaderCommitIndex)
		q.LeaderCommitIndex = given
	}
	f.last = lastAppend{request: *q, end: end, committed: q.LeaderCommitIndex}
	f.last.request.Entries = nil
	f.commitSynced(q)
}

// deliverCommit repeats the leader's last message with a newer commit index, if Raft has that
// entry. Otherwise addCommit adds the index to the message that brings it. Raft checks that the
// entry is of the leader's term, which proves that the logs match up to there.
func (f *inbound) deliverCommit() {
	given := max(f.last.committed, f.last.early)
	if index := f.commits.in(f.last.request.Term); index <= f.last.end && !f.backlog.full(f.last.committed) {
		f.last.committed = max(f.last.committed, index)
	}
	f.last.early = max(f.last.early, f.committableEarly())
	index := max(f.last.committed, f.last.early)
	if index == given {
		return
	}
	q := f.last.request
	q.PrevLogEntry, q.PrevLogTerm, q.LeaderCommitIndex = index, q.Term, index
	f.align(&q)
	f.inject(&q)
}

// AppendCommit adds to the leader's reply that index is committed.
func (g *Group) AppendCommit(reply []byte, index uint64) []byte {
	return codec.AppendUvarints(reply, g.Term(), index)
}

// LearnCommit reads what AppendCommit has added to a reply, if anything, and returns what follows.
func (g *Group) LearnCommit(rest []byte) []byte {
	d := codec.Decoder{Rest: rest}
	if term, index := d.Uvarint(), d.Uvarint(); !d.Bad {
		g.in.commits.learn(term, index)
	}
	return d.Rest
}

// HurryApply has this node apply what LearnCommit knows to be committed, without waiting for the
// leader's next message.
func (g *Group) HurryApply() { task.Signal(g.in.commits.wanted) }

// isCommitNotice reports whether a message comes from sendCommitNotices. Raft's own messages also
// name the leader in a deprecated field.
func isCommitNotice(q *raft.AppendEntriesRequest) bool {
	//lint:ignore SA1019 raft 1.8.0 still fills it in
	return len(q.Entries) == 0 && q.PrevLogEntry > 0 && len(q.Leader) == 0
}

// noticeDelay is how long the leader waits for another entry, which would make a commit notice
// unnecessary. Members without clients get theirs after an appends.Period.
const noticeDelay = time.Millisecond

// A spreader is the leader's state for commit notices. Its timers run only while no entry is in flight.
type spreader struct {
	applied    atomic.Uint64 // index of the last entry that was applied
	soon, late *time.Timer   // for the members with clients, and for all
	sending    sync.Map      // IDs of the members that have a notice in flight
}

func newSpreader() *spreader {
	s := &spreader{soon: time.NewTimer(time.Hour), late: time.NewTimer(time.Hour)}
	s.proposing()
	return s
}

func (s *spreader) proposing() {
	s.soon.Stop()
	s.late.Stop()
}

func (s *spreader) committed(index uint64, watched bool) {
	s.applied.Store(index)
	if s.late.Reset(appends.Period); watched {
		s.soon.Reset(noticeDelay)
	}
}

// spreadCommits sends commit notices when no entry follows. Under load it sleeps.
func (g *Group) spreadCommits(ctx context.Context) {
	for {
		select {
		case <-g.spreader.soon.C:
			g.sendCommitNotices(g.out.pacer.Watches)
		case <-g.spreader.late.C:
			g.sendCommitNotices(func(raft.ServerID) bool { return true })
		case <-ctx.Done():
			return
		}
	}
}

func (g *Group) sendCommitNotices(wants func(raft.ServerID) bool) {
	index := g.spreader.applied.Load()
	term, ok := g.Established()
	if !ok || !g.Leads() {
		return
	}
	for _, m := range g.Members() {
		if m.ID == g.id || !wants(raft.ServerID(m.ID)) {
			continue
		}
		if _, busy := g.spreader.sending.LoadOrStore(m.ID, true); busy {
			continue // it is slow, or down
		}
		go func() {
			defer g.spreader.sending.Delete(m.ID)
			q := raft.AppendEntriesRequest{RPCHeader: g.header(), Term: term, PrevLogEntry: index, PrevLogTerm: term, LeaderCommitIndex: index}
			// A member that misses it learns the index from Raft's next message.
			_ = g.out.AppendEntries(raft.ServerID(m.ID), raft.ServerAddress(m.Addr), &q, &raft.AppendEntriesResponse{})
		}()
	}
}
