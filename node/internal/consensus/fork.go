package consensus

import (
	"bytes"
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/store"
)

// timelineTimeout is how long a new leader's first entries wait for its timeline.
const timelineTimeout = 500 * time.Millisecond

// A forkGuard notices a leader that lacks entries which this node knows to be committed. Only voters on older copies
// of their data directories elect one. Raft would replace those entries unasked or, if a term was held twice, take
// them for the leader's. The guard refuses the message and restarts the node, which keeps them as a backup.
type forkGuard struct {
	g     *Group
	abort func(error)

	asked  atomic.Uint64 // the latest term whose leader was asked for its timeline
	agreed atomic.Uint64 // the latest term in which both timelines had arrived, and matched
}

// A leadersTimeline answers peer.CallTimeline.
type leadersTimeline struct {
	Term     uint64
	Timeline store.Timeline
}

func (f *forkGuard) serve(id string) (leadersTimeline, error) {
	term := f.g.Term()
	if id != f.g.id || !f.g.leadsIn(term) {
		return leadersTimeline{}, ErrNotLeader
	}
	return leadersTimeline{term, f.g.cfg.Dir.Timeline()}, nil
}

// check returns an error if Raft must not get a message.
func (f *forkGuard) check(command any) error {
	switch q := command.(type) {
	case *raft.AppendEntriesRequest:
		if isCommitNotice(q) {
			return nil
		}
		if f.replaces(q) {
			return f.forked(q.Term)
		}
		return f.greet(q.RPCHeader, q.Term)
	case *raft.InstallSnapshotRequest:
		if err := f.checkSnapshot(q.Term, q.LastLogIndex, q.LastLogTerm, nil); err != nil {
			return err
		}
		return f.greet(q.RPCHeader, q.Term)
	}
	return nil
}

// replaces reports whether a message contradicts a committed entry.
func (f *forkGuard) replaces(q *raft.AppendEntriesRequest) bool {
	known := f.g.cfg.Dir.Committed()
	if known.Contradicts(epochOf(q.PrevLogEntry, q.PrevLogTerm)) {
		return true
	}
	committed := max(known.Last, f.g.CommitIndex())
	for _, e := range q.Entries {
		if known.Contradicts(epochOf(e.Index, e.Term)) {
			return true
		}
		if e.Index > committed {
			break
		}
		var own raft.Log
		if f.g.cfg.Dir.Log().GetLog(e.Index, &own) == nil && (own.Term != e.Term || !bytes.Equal(own.Data, e.Data)) {
			return true
		}
	}
	return false
}

func epochOf(index, term uint64) store.Epoch {
	return store.Epoch{Term: term, First: index, Last: index}
}

// checkSnapshot is check for a snapshot that the leader of a term offers. Its timeline may be nil.
func (f *forkGuard) checkSnapshot(term, lastIndex, lastTerm uint64, leaders store.Timeline) error {
	if f.g.cfg.Dir.Timeline().Contradicts(append(leaders, epochOf(lastIndex, lastTerm))) {
		return f.forked(term)
	}
	return nil
}

// greet compares timelines before the first message of a term. The messages alone do not show a fork that lies
// behind a snapshot, or in a term that was held twice.
func (f *forkGuard) greet(leader raft.RPCHeader, term uint64) error {
	if f.asked.Load() >= term {
		return nil
	}
	f.asked.Store(term)
	if f.g.cfg.Dir.Committed().Term == 0 {
		return nil
	}
	return f.compare(context.Background(), string(leader.ID), string(leader.Addr))
}

// follow compares timelines until both reach into the leader's term.
func (f *forkGuard) follow(ctx context.Context) {
	if leader, ok := f.g.OtherLeader(); ok && f.agreed.Load() != f.g.Term() {
		_ = f.compare(ctx, leader.ID, leader.Addr) // the node restarts
	}
}

// compare returns an error only for a fork. A leader that does not answer may be of an older version.
func (f *forkGuard) compare(ctx context.Context, id, addr string) error {
	ctx, cancel := context.WithTimeout(ctx, timelineTimeout)
	defer cancel()
	leader, err := peer.CallJSON[leadersTimeline](ctx, f.g.cfg.Call, addr, peer.CallTimeline, id)
	if err != nil || len(leader.Timeline) == 0 {
		return nil
	}
	own := f.g.cfg.Dir.Timeline()
	if own.Contradicts(leader.Timeline) {
		return f.forked(leader.Term)
	}
	reaches := func(t store.Timeline) bool { return len(t) > 0 && t[len(t)-1].Term == leader.Term }
	if reaches(own) && reaches(leader.Timeline) {
		f.g.cfg.Dir.LearnTimeline(leader.Timeline) // this node may have to show it to others as their leader
		f.agreed.Store(leader.Term)
	}
	return nil
}

// forked acts on a contradiction by the leader of a term. A deposed leader may lack what was committed after
// it, and Raft refuses it anyway. The term is read last, since it rises before anything of it is known.
func (f *forkGuard) forked(term uint64) error {
	if term < f.g.Term() {
		return nil
	}
	f.asked.Store(0) // so that the next message is refused, too
	err := fmt.Errorf("the leader of term %d lacks committed entries that %s has, so a voter has run on an older copy of its data directory", term, f.g.id)
	if failed := f.g.cfg.Dir.MarkForked(); failed != nil {
		return fmt.Errorf("%w; cannot record that: %w", err, failed)
	}
	f.abort(err)
	return err
}

// Replay applies the newest snapshot and the whole log to m. It runs in place of Open.
func Replay(dir *store.Dir, m StateMachine) error {
	if err := dir.StateDamage(); err != nil {
		return err
	}
	a, snapshot := newAdapter(m, dir, &backlog{}, newReplayQueue()), dir.NewestSnapshot()
	if snapshot.ID != "" {
		_, state, err := dir.Snapshots().Open(snapshot.ID)
		if err == nil {
			err = a.Restore(state)
		}
		if err != nil {
			return err
		}
	}
	last, err := dir.Log().LastIndex()
	for index := snapshot.Index + 1; err == nil && index <= last; index++ {
		var e raft.Log
		switch err = dir.Log().GetLog(index, &e); {
		case err != nil:
		case e.Type == raft.LogConfiguration:
			a.StoreConfiguration(index, raft.DecodeConfiguration(e.Data))
		case e.Type == raft.LogCommand:
			err, _ = a.Apply(&e).(error)
		}
	}
	return err
}
