package node

import (
	"context"
	"errors"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/raft"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/appends"
	"github.com/trivetdb/trivet/transport"
)

// identified is raft's transport. Its messages reach the member that they are for, or
// nobody. Raft alone sends to an address, and would take the answer of whoever is there: a
// voter that lost its disk would vote a second time.
type identified struct {
	*raft.NetworkTransport
	// rare makes a connection for each vote, handover and snapshot. One that was kept since the last
	// may have broken meanwhile, and raft would learn that only by losing the message.
	rare *raft.NetworkTransport

	started     <-chan struct{}     // closed once the node has its raft
	committable func(uint64) uint64 // see store.Dir.Committable
	complete    func(raft.ServerID, *raft.AppendEntriesRequest)
	level       func() uint64 // the cluster's
	sender      *appends.Sender
	requests    net.Listener // of other members' senders
	pacer       *appends.Pacer
	intake      *intake
	beats       *beats
}

// Consumer implements raft.Transport.
func (t identified) Consumer() <-chan raft.RPC { return t.intake.out }

// SetHeartbeatHandler implements raft.Transport.
func (t identified) SetHeartbeatHandler(handle func(raft.RPC)) {
	t.intake.beat = handle
	t.NetworkTransport.SetHeartbeatHandler(handle)
}

// Close implements raft.WithClose.
func (t identified) Close() error {
	t.intake.close()
	t.requests.Close()
	t.sender.Close()
	t.rare.Close()
	return t.NetworkTransport.Close()
}

// at is an address that also says who must be there; see streamLayer.Dial.
func at(id raft.ServerID, addr raft.ServerAddress) raft.ServerAddress {
	return raft.ServerAddress(id) + "@" + addr
}

// maxAppend is how many bytes of entries a message has, unless a single entry is larger. A
// follower answers nothing else about its log until it has stored them.
const maxAppend = 1 << 20

// bound cuts off entries that a message has no room for. Raft 1.8.0 looks at the request
// again to see what the follower has, and sends the rest next.
func bound(req *raft.AppendEntriesRequest) (cut bool) {
	size := 0
	for i, e := range req.Entries {
		if size += len(e.Data); size > maxAppend && i > 0 {
			req.Entries = req.Entries[:i]
			return true
		}
	}
	return false
}

// fewEntries is how many entries raft reads for a message, and manyEntries how many one has
// at most.
const (
	fewEntries  = 16
	manyEntries = appends.MaxEntries
)

// completeEntries waits until a member is to get a message, and adds the entries that raft has
// left out. Raft reads few for each message, since they might be large, and a follower would
// sync its log for each.
func (n *Node) completeEntries(id raft.ServerID, req *raft.AppendEntriesRequest) {
	if bound(req) {
		return
	}
	if len(req.Entries) >= fewEntries || n.trans.pacer.Wait(id, req.Term, n.raft.LastIndex()) {
		n.moreEntries(req)
	}
}

// moreEntries fills up a message.
func (n *Node) moreEntries(req *raft.AppendEntriesRequest) {
	size := 0
	for _, e := range req.Entries {
		size += len(e.Data)
	}
	log, last, all := n.dir.Log(), n.raft.LastIndex(), slices.Clip(req.Entries)
	committed := n.raft.CommitIndex()
	for next := req.PrevLogEntry + uint64(len(all)) + 1; next <= last && len(all) < manyEntries; next++ {
		e := new(raft.Log)
		if err := log.GetLog(next, e); err != nil {
			return // raft will get the same error
		}
		if size += len(e.Data); size > maxAppend {
			break
		}
		all = append(all, e)
	}
	// As long as it leads in the term of the message, nothing was taken out of its log.
	if n.raft.State() == raft.Leader && n.raft.CurrentTerm() == req.Term {
		req.Entries, req.LeaderCommitIndex = all, committed
	}
}

// AppendEntries implements raft.Transport.
func (t identified) AppendEntries(id raft.ServerID, addr raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if t.beats.spare(id, req) {
		resp.Term, resp.Success = req.Term, true
		return nil
	}
	replicates := !heartbeat(req) && !onlyCommit(req)
	if replicates {
		<-t.started
		t.complete(id, req)
	}
	told := *req
	told.LeaderCommitIndex = t.committable(req.LeaderCommitIndex)
	sent := time.Now()
	a, err := t.send(appends.Member{ID: id, Addr: addr}, &told)
	*resp = a.AppendEntriesResponse
	t.beats.note(id, sent, req, resp)
	if replicates {
		t.pacer.Note(id, sent, req, &a)
	}
	return err
}

// heartbeat reports whether a message says nothing about the log.
func heartbeat(q *raft.AppendEntriesRequest) bool {
	return len(q.Entries) == 0 && q.PrevLogEntry == 0 && q.LeaderCommitIndex == 0
}

// errHungUp says that a member has closed a connection for package appends at once.
var errHungUp = errors.New("the member has hung up")

// send uses package appends, or raft's own form for members that may not know that. With an
// error the answer is zero.
func (t identified) send(to appends.Member, q *raft.AppendEntriesRequest) (appends.Answer, error) {
	if t.level() >= fsm.LevelAnswers {
		if a, err := t.sender.Send(to, q); err != errHungUp {
			return a, err
		}
	}
	a := appends.Answer{Clients: true} // it does not say
	if err := t.NetworkTransport.AppendEntries(to.ID, at(to.ID, to.Addr), q, &a.AppendEntriesResponse); err != nil {
		return appends.Answer{}, err
	}
	return a, nil
}

// dialAppends connects a sender with a member.
func (n *Node) dialAppends(to appends.Member) (net.Conn, error) {
	conn, err := n.mux.DialAppends(context.Background(), string(to.Addr), string(to.ID))
	if errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) {
		err = errHungUp
	}
	return conn, err
}

// AppendEntriesPipeline implements raft.Transport. In raft v1.7.3 a pipeline gets stuck when
// a follower refuses an entry. The follower then gets nothing more from this leader, and the
// leader cannot shut down. Since one entry is in flight at a time, a pipeline would gain
// nothing.
func (t identified) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

// RequestVote implements raft.Transport.
func (t identified) RequestVote(id raft.ServerID, addr raft.ServerAddress, req *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	return t.rare.RequestVote(id, at(id, addr), req, resp)
}

// RequestPreVote implements raft.WithPreVote.
func (t identified) RequestPreVote(id raft.ServerID, addr raft.ServerAddress, req *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	return t.rare.RequestPreVote(id, at(id, addr), req, resp)
}

// InstallSnapshot implements raft.Transport.
func (t identified) InstallSnapshot(id raft.ServerID, addr raft.ServerAddress, req *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	return t.rare.InstallSnapshot(id, at(id, addr), req, resp, data)
}

// TimeoutNow implements raft.Transport.
func (t identified) TimeoutNow(id raft.ServerID, addr raft.ServerAddress, req *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse) error {
	return t.rare.TimeoutNow(id, at(id, addr), req, resp)
}

// streamLayer gives raft its connections. It implements raft.StreamLayer.
type streamLayer struct {
	net.Listener
	mux  *transport.Mux
	self peerAddr
}

// Dial implements raft.StreamLayer for the addresses that at makes. Names are resolved at
// each dial, so that a pod with a new address is found.
func (s streamLayer) Dial(target raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	node, addr, _ := strings.Cut(string(target), "@")
	return s.mux.DialRaft(ctx, addr, node)
}

// Addr implements net.Listener with the address that other nodes know.
func (s streamLayer) Addr() net.Addr { return s.self }

// noListener is the listener of a transport that only sends. It must be closed once.
type noListener chan struct{}

func (l noListener) Accept() (net.Conn, error) { <-l; return nil, net.ErrClosed }
func (l noListener) Close() error              { close(l); return nil }
func (l noListener) Addr() net.Addr            { return nil }

// A peerAddr is an address as configured, with a name that others resolve. A net.TCPAddr
// could only hold an IP address.
type peerAddr string

func (peerAddr) Network() string  { return "tcp" }
func (a peerAddr) String() string { return string(a) }

// maxBeatRest bounds the time after an answer in which a member gets no heartbeat.
const maxBeatRest = 60 * time.Millisecond

// beats leaves out heartbeats to members that have just answered. Raft sends ten and more
// within the heartbeat timeout, beside its other messages, and each wakes two processes.
type beats struct {
	rest time.Duration // after an answer; well below the heartbeat timeout

	mu       sync.Mutex // guards what follows
	answered map[raft.ServerID]answered
}

func newBeats(rest time.Duration) *beats {
	return &beats{rest: rest, answered: map[raft.ServerID]answered{}}
}

// answered says when a message was sent that a member has accepted, and in which term.
type answered struct {
	term uint64
	sent time.Time
}

// spare reports whether a message is a heartbeat that need not be sent.
func (b *beats) spare(id raft.ServerID, q *raft.AppendEntriesRequest) bool {
	if !heartbeat(q) {
		return false
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	last := b.answered[id]
	return last.term == q.Term && time.Since(last.sent) < b.rest
}

// note records the answer to a message.
func (b *beats) note(id raft.ServerID, sent time.Time, q *raft.AppendEntriesRequest, a *raft.AppendEntriesResponse) {
	if !a.Success || a.Term != q.Term {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.answered[id] = answered{q.Term, sent}
}
