package consensus

import (
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/trivetdb/trivet/node/internal/store"
	"github.com/trivetdb/trivet/node/internal/task"
)

// An inbound filters the messages of other nodes on their way to Raft's main loop. It answers
// heartbeats (heartbeat.go), adds what is known to be committed (commits.go), and repairs
// messages that Raft would refuse for ever.
type inbound struct {
	out  chan raft.RPC // read by Raft's main loop
	stop chan struct{}
	once sync.Once

	log logView
	// conflict is called if the log has another entry at an index than the snapshot that the
	// leader of a term sends.
	conflict func(term, index uint64)
	// abort stops Raft and has the node restarted.
	abort func(error)
	// replace takes snapshots in Raft's place if this node's state is damaged, and is otherwise nil.
	replace   func(*raft.InstallSnapshotRequest, io.Reader) error
	check     func(command any) error                                 // see forkGuard.check
	admit     func(io.Reader) (all io.Reader, done func(), err error) // see segments.admit
	receiving func(size int64) (done func())                          // see store.Dir.Receiving
	sponsor   func(id []byte, lastTerm, lastIndex uint64) []byte      // see Group.sponsor

	heartbeats heartbeats
	commits    commits
	synced     commits // see Group.LearnSynced
	backlog    backlog
	contact    atomic.Pointer[contact] // see excusePauses
	voteTerm   atomic.Uint64           // the latest term in which another node asked for a vote

	ordering task.Mutex // held until Raft has taken a message; guards last
	last     lastAppend
}

// A logView is what the filter reads of this node's log.
type logView interface {
	// snapshot returns the last entry that the newest snapshot covers, or zeros.
	snapshot() (index, term uint64)
	// term returns the term of an entry, if the log has it.
	term(index uint64) (term uint64, ok bool)
}

type storedLog struct{ dir *store.Dir }

func (l storedLog) snapshot() (index, term uint64) {
	newest := l.dir.NewestSnapshot()
	return newest.Index, newest.Term
}

func (l storedLog) term(index uint64) (uint64, bool) {
	var e raft.Log
	err := l.dir.Log().GetLog(index, &e)
	return e.Term, err == nil
}

func newInbound(self raft.RPCHeader, term func() uint64, log logView, conflict func(term, index uint64)) *inbound {
	f := &inbound{
		out: make(chan raft.RPC), stop: make(chan struct{}), log: log, conflict: conflict, ordering: task.NewMutex(),
		check:      func(any) error { return nil },
		sponsor:    func(id []byte, _, _ uint64) []byte { return id },
		heartbeats: heartbeats{self: self, term: term, arrived: make(chan struct{}, 1)},
		commits:    commits{wanted: make(chan struct{}, 1)},
	}
	f.backlog.resume = func() { task.Signal(f.commits.wanted) }
	return f
}

// run handles the messages of Raft's own transport until close is called.
func (f *inbound) run(messages <-chan raft.RPC) {
	go f.deliverHeartbeats()
	for {
		select {
		case rpc := <-messages:
			f.receive(rpc)
		case <-f.commits.wanted:
			f.ordering.Lock()
			f.deliverCommit()
			f.ordering.Unlock()
		case <-f.stop:
			return
		}
	}
}

func (f *inbound) close() { f.once.Do(func() { close(f.stop) }) }

// receive handles one message, and may be called concurrently. Raft answers what is passed on to
// it. Everything else is answered here.
func (f *inbound) receive(rpc raft.RPC) {
	if q, ok := rpc.Command.(*raft.AppendEntriesRequest); ok {
		f.contact.Store(&contact{q.RPCHeader, q.Term, time.Now()})
		if isHeartbeat(q) {
			f.heartbeats.receive(rpc, q)
			return
		}
	}
	forked := f.check(rpc.Command)
	f.ordering.Lock()
	defer f.ordering.Unlock()
	switch q := rpc.Command.(type) {
	case *raft.RequestVoteRequest:
		f.voteTerm.Store(max(f.voteTerm.Load(), q.Term))
		q.ID = f.sponsor(q.ID, q.LastLogTerm, q.LastLogIndex)
	case *raft.RequestPreVoteRequest:
		q.ID = f.sponsor(q.ID, q.LastLogTerm, q.LastLogIndex)
	case *raft.AppendEntriesRequest:
		if isCommitNotice(q) {
			f.commits.learn(q.Term, q.LeaderCommitIndex)
			f.deliverCommit()
			rpc.Respond(&raft.AppendEntriesResponse{RPCHeader: q.RPCHeader, Term: q.Term, Success: true}, nil)
			return
		}
		if forked != nil {
			rpc.Respond(&raft.AppendEntriesResponse{}, forked)
			return
		}
		f.addCommit(q)
		f.align(q)
	case *raft.InstallSnapshotRequest:
		receiveSnapshot(rpc, func(rpc raft.RPC) {
			if forked != nil {
				rpc.Respond(&raft.InstallSnapshotResponse{}, forked)
			} else if skip, refusal := f.checkSnapshot(q); skip {
				f.skipSnapshot(rpc, q, refusal)
			} else {
				f.installSnapshot(rpc, q)
			}
		})
		return
	}
	f.pass(rpc)
}

// pass gives a message to Raft's main loop.
func (f *inbound) pass(rpc raft.RPC) {
	select {
	case f.out <- rpc:
	case <-f.stop:
	}
}

// inject gives Raft's main loop a message whose response nobody needs.
func (f *inbound) inject(command any) {
	f.pass(raft.RPC{Command: command, RespChan: make(chan raft.RPCResponse, 1)})
}

// align removes from a message what the newest snapshot covers. Raft wants the entry before the
// new ones in its log, and refuses one that only the snapshot covers unless the log ends there.
// A snapshot is committed, so the leader has the same entries, and the rest follows on them.
func (f *inbound) align(q *raft.AppendEntriesRequest) {
	end := q.PrevLogEntry + uint64(len(q.Entries))
	// Raft would take this node's own entries after the message for the leader's.
	q.LeaderCommitIndex = min(q.LeaderCommitIndex, end)
	index, term := f.log.snapshot()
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
	q.PrevLogEntry, q.PrevLogTerm = 0, 0 // Raft then looks for no previous entry
}

// checkSnapshot reports whether a snapshot is not to be installed: either this node has all that
// it covers, or refusal says why it cannot be.
func (f *inbound) checkSnapshot(q *raft.InstallSnapshotRequest) (skip bool, refusal error) {
	if q.LastLogTerm > q.Term { // from a deposed leader of an older version; see outbound.InstallSnapshot
		return true, fmt.Errorf("a leader of term %d sends a snapshot of term %d", q.Term, q.LastLogTerm)
	}
	if !needsSnapshot(f.log, f.replace != nil, q.LastLogIndex, q.LastLogTerm) {
		return true, nil
	}
	if term, ok := f.log.term(q.LastLogIndex); !ok || term == q.LastLogTerm {
		return false, nil
	}
	// Raft would delete its log and still believe that it ends where it did.
	f.conflict(q.Term, q.LastLogIndex)
	return true, fmt.Errorf("log entry %d differs from the snapshot, so this node must truncate its log first", q.LastLogIndex)
}

// needsSnapshot reports whether a snapshot that ends with an entry gives a node anything. A damaged state needs
// any from which the log goes on.
func needsSnapshot(log logView, damaged bool, lastIndex, lastTerm uint64) bool {
	own, _ := log.snapshot()
	if damaged {
		return own <= lastIndex
	}
	term, ok := log.term(lastIndex)
	return own < lastIndex && (!ok || term != lastTerm)
}

// installSnapshot passes a snapshot on, and waits for the result. Raft saves a snapshot before it
// loads it, and carries on if that fails. The store then has a snapshot that Raft does not know of,
// and align would have Raft append entries after a gap. A new process loads it.
func (f *inbound) installSnapshot(rpc raft.RPC, q *raft.InstallSnapshotRequest) {
	snapshot, done, err := f.admit(rpc.Reader)
	if err != nil {
		f.skipSnapshot(rpc, q, err)
		return
	}
	defer f.receiving(q.Size)()
	if f.replace != nil {
		defer done()
		f.answerSnapshot(rpc, q, func() error { return f.replace(q, snapshot) })
		return
	}
	responses := make(chan raft.RPCResponse, 1)
	f.pass(raft.RPC{Command: q, Reader: snapshot, RespChan: responses})
	select {
	case r := <-responses:
		if index, _ := f.log.snapshot(); r.Error != nil && index >= q.LastLogIndex {
			f.abort(fmt.Errorf("cannot load the leader's snapshot: %w", r.Error))
		} else {
			done()
		}
		rpc.Respond(r.Response, r.Error)
	case <-f.stop:
	}
}

// skipSnapshot answers a snapshot that is not installed.
func (f *inbound) skipSnapshot(rpc raft.RPC, q *raft.InstallSnapshotRequest, refusal error) {
	f.answerSnapshot(rpc, q, func() error { return refusal })
}

// answerSnapshot answers a snapshot that Raft does not get to see. Raft gets a heartbeat instead,
// so that it learns the term and the leader. If it accepts those, handle decides the answer.
func (f *inbound) answerSnapshot(rpc raft.RPC, q *raft.InstallSnapshotRequest, handle func() error) {
	responses := make(chan raft.RPCResponse, 1)
	f.pass(raft.RPC{Command: &raft.AppendEntriesRequest{RPCHeader: q.RPCHeader, Term: q.Term}, RespChan: responses})
	var r raft.RPCResponse
	select {
	case r = <-responses:
	case <-f.stop:
		return
	}
	a, _ := r.Response.(*raft.AppendEntriesResponse)
	if a == nil {
		a = &raft.AppendEntriesResponse{}
	}
	if r.Error == nil && a.Success {
		r.Error = handle()
	}
	_, _ = io.Copy(io.Discard, rpc.Reader) // the connection's next message is behind it
	rpc.Respond(&raft.InstallSnapshotResponse{RPCHeader: a.RPCHeader, Term: a.Term, Success: a.Success && r.Error == nil}, r.Error)
}

// cutConflict restarts the node without its log entries from index on, which contradict the
// snapshot of the leader of a term.
func (g *Group) cutConflict(term, index uint64) {
	if term < g.Term() {
		return
	}
	g.cfg.Restart(fmt.Errorf("the log entries from %d on were never committed, and must be discarded", index), func() error {
		log := g.cfg.Dir.Log()
		last, err := log.LastIndex()
		if err != nil || last < index {
			return err
		}
		return log.DeleteRange(index, last)
	})
}
