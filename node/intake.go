package node

import (
	"fmt"
	"io"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// An intake stands between the messages of other nodes and raft, and mends what raft 1.8.0
// would refuse for ever. Raft wants the entry before those of an AppendEntries to be in its
// log. It refuses one that only the snapshot covers, unless that is the snapshot's last,
// which happens on a node whose log begins behind its snapshot and has a tail of another
// term. The leader then sends its own snapshot, and if that is older, the store deletes it
// at once.
type intake struct {
	in   <-chan raft.RPC
	out  chan raft.RPC
	stop chan struct{}
	once sync.Once
	vote atomic.Uint64 // the latest term in which another node asked for a vote

	beat func(raft.RPC) // raft's handler of heartbeats, which does not wait for the disk

	commits  commits
	mu       sync.Mutex // held while a message is handled; guards follower
	follower follower

	// snapshot describes the newest snapshot; the zero value means none. What it covers is
	// committed.
	snapshot func() raft.SnapshotMeta
	// entry returns the term of a log entry; ok is false where the log does not have it.
	entry func(index uint64) (term uint64, ok bool)
	// diverged is called when the log's entry at an index is not that of the snapshot that
	// the leader of a term sends. Raft would delete the log and still believe that it ends
	// where it did.
	diverged func(term, index uint64)
}

// newIntake returns the intake of this node. It may run once raft has started.
func (n *Node) newIntake(in <-chan raft.RPC) *intake {
	log := n.dir.Log()
	return &intake{
		in: in, out: make(chan raft.RPC), stop: make(chan struct{}), commits: commits{hurry: make(chan struct{}, 1)},
		snapshot: n.dir.NewestSnapshot,
		entry: func(index uint64) (uint64, bool) {
			var e raft.Log
			err := log.GetLog(index, &e)
			return e.Term, err == nil
		},
		diverged: func(term, index uint64) {
			if term < n.raft.CurrentTerm() {
				return
			}
			n.renew(fmt.Errorf("the log has entries from %d on that the cluster never agreed on", index), func() error {
				last, err := log.LastIndex()
				if err != nil || last < index {
					return err
				}
				return log.DeleteRange(index, last)
			})
		},
	}
}

// run handles messages until close is called. Raft gets them in the order in which they came.
func (i *intake) run() {
	for {
		select {
		case rpc := <-i.in:
			i.hear(rpc)
		case <-i.commits.hurry:
			i.mu.Lock()
			i.commit()
			i.mu.Unlock()
		case <-i.stop:
			return
		}
	}
}

func (i *intake) close() { i.once.Do(func() { close(i.stop) }) }

// receive handles a message that came by package appends.
func (i *intake) receive(rpc raft.RPC) {
	if heartbeat(rpc.Command.(*raft.AppendEntriesRequest)) {
		i.beat(rpc)
		return
	}
	select {
	case <-i.stop:
	default:
		i.hear(rpc)
	}
}

// hear handles one message. Raft answers what is passed on; all else is answered here.
func (i *intake) hear(rpc raft.RPC) {
	i.mu.Lock()
	defer i.mu.Unlock()
	switch q := rpc.Command.(type) {
	case *raft.RequestVoteRequest:
		i.vote.Store(max(i.vote.Load(), q.Term))
	case *raft.AppendEntriesRequest:
		if onlyCommit(q) {
			i.commits.learn(q.Term, q.LeaderCommitIndex)
			i.commit()
			rpc.Respond(&raft.AppendEntriesResponse{RPCHeader: q.RPCHeader, Term: q.Term, Success: true}, nil)
			return
		}
		i.note(q)
		i.align(q)
	case *raft.InstallSnapshotRequest:
		if answer, ok := i.spare(q); ok {
			i.answer(rpc, q, answer)
			return
		}
	}
	i.pass(rpc)
}

// pass gives a message to raft.
func (i *intake) pass(rpc raft.RPC) {
	select {
	case i.out <- rpc:
	case <-i.stop:
	}
}

// align removes from a message what the newest snapshot covers. That is committed, so the
// leader has the same entries there, and the rest follows on it.
func (i *intake) align(q *raft.AppendEntriesRequest) {
	end := q.PrevLogEntry + uint64(len(q.Entries))
	if end == 0 {
		return // a heartbeat
	}
	// Raft would take entries of ours behind these for the leader's.
	q.LeaderCommitIndex = min(q.LeaderCommitIndex, end)
	newest := i.snapshot()
	index, term := newest.Index, newest.Term
	switch {
	case index == 0 || q.PrevLogEntry > index:
		return
	case q.PrevLogEntry == index:
		if q.PrevLogTerm != term {
			return
		}
	case end > index:
		if q.Entries[index-q.PrevLogEntry-1].Term != term {
			return
		}
		q.Entries = q.Entries[index-q.PrevLogEntry:]
	default:
		q.Entries = nil
	}
	q.PrevLogEntry, q.PrevLogTerm = 0, 0 // raft then wants no entry before
}

// spare reports whether a snapshot need not be installed, and what to answer instead: nil
// where all of it is here, or why it cannot be installed.
func (i *intake) spare(q *raft.InstallSnapshotRequest) (refusal error, spared bool) {
	if i.snapshot().Index >= q.LastLogIndex {
		return nil, true
	}
	term, ok := i.entry(q.LastLogIndex)
	if !ok {
		return nil, false
	}
	if term == q.LastLogTerm {
		return nil, true
	}
	i.diverged(q.Term, q.LastLogIndex)
	return fmt.Errorf("the log has another entry %d than the snapshot, and is to be cut off there first", q.LastLogIndex), true
}

// answer replies to a snapshot that raft does not get to see. Raft gets a heartbeat instead,
// so that it knows the term and the leader.
func (i *intake) answer(rpc raft.RPC, q *raft.InstallSnapshotRequest, refusal error) {
	heard := make(chan raft.RPCResponse, 1)
	i.pass(raft.RPC{
		Command:  &raft.AppendEntriesRequest{RPCHeader: q.RPCHeader, Term: q.Term},
		RespChan: heard,
	})
	var r raft.RPCResponse
	select {
	case r = <-heard:
	case <-i.stop:
		return
	}
	_, _ = io.Copy(io.Discard, rpc.Reader) // the next message is behind it
	a, _ := r.Response.(*raft.AppendEntriesResponse)
	if a == nil {
		a = &raft.AppendEntriesResponse{}
	}
	if r.Error == nil && a.Success {
		r.Error = refusal
	}
	rpc.Respond(&raft.InstallSnapshotResponse{RPCHeader: a.RPCHeader, Term: a.Term, Success: a.Success && refusal == nil}, r.Error)
}
