package consensus

import (
	"context"
	"errors"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/trivetdb/trivet/node/internal/consensus/appends"
)

const (
	// messageTimeout is how long a member may take to answer Raft.
	messageTimeout = 10 * time.Second
	// MaxAppendBytes limits the entries in one message, unless a single entry is larger. A follower
	// answers nothing else about its log until it has stored them.
	MaxAppendBytes = 1 << 20
	// fewEntries is how many entries Raft reads for a message. They might all be large.
	fewEntries = 16
)

// An outbound is Raft's transport. Its messages reach the member that they are for, or nobody.
// Raft alone sends to an address and accepts the answer of whoever is there, so a voter that lost
// its disk would vote a second time.
type outbound struct {
	// NetworkTransport makes a new connection for each vote, transfer and snapshot. A pooled one may have
	// broken since its last use, and Raft would find out only by losing the message.
	*raft.NetworkTransport

	g          *Group
	started    <-chan struct{} // closed once g.raft is set
	addr       []byte          // this node's
	sender     *appends.Sender
	listener   net.Listener // for other members' senders
	pacer      *appends.Pacer
	suppressor *suppressor
	absences   *absences
	matches    matches
	installing sync.Map // IDs of the members that a snapshot is being sent to
}

func newOutbound(g *Group, started <-chan struct{}) *outbound {
	t := &outbound{
		NetworkTransport: newNetworkTransport(g.cfg),
		g:                g, started: started, addr: []byte(g.cfg.Addr), listener: g.cfg.Mux.Appends(),
		suppressor: newSuppressor(min(g.cfg.HeartbeatTimeout/5, maxQuiet)),
		absences:   &absences{g: g, answered: map[raft.ServerID]time.Time{}},
	}
	t.sender = &appends.Sender{Dial: t.dialAppends, Timeout: messageTimeout}
	t.pacer = &appends.Pacer{Voters: t.otherVoters}
	t.NetworkTransport.SetHeartbeatHandler(g.in.receive)
	return t
}

// serve begins to pass other members' messages to Raft.
func (t *outbound) serve() {
	go t.g.in.run(t.NetworkTransport.Consumer())
	go appends.Receiver{Handle: t.g.in.receive, Clients: t.g.cfg.HasClients, Pace: t.g.cfg.Pace}.Serve(t.listener)
}

// EncodePeer implements raft.Transport. Raft asks for this node's address twice for each message.
func (t *outbound) EncodePeer(id raft.ServerID, addr raft.ServerAddress) []byte {
	if string(addr) == string(t.addr) {
		return t.addr
	}
	return t.NetworkTransport.EncodePeer(id, addr)
}

// Consumer implements raft.Transport.
func (t *outbound) Consumer() <-chan raft.RPC { return t.g.in.out }

// SetHeartbeatHandler implements raft.Transport. The handler is not safe to call; see heartbeats.
func (t *outbound) SetHeartbeatHandler(handle func(raft.RPC)) { t.g.in.heartbeats.fastPath = handle }

// Close implements raft.WithClose.
func (t *outbound) Close() error {
	t.g.in.close()
	t.listener.Close()
	t.sender.Close()
	return t.NetworkTransport.Close()
}

var errDeposed = errors.New("this node is no longer the leader of the message's term")

// AppendEntries implements raft.Transport.
func (t *outbound) AppendEntries(id raft.ServerID, addr raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if t.suppressor.suppress(id, req) {
		resp.Term, resp.Success = req.Term, true
		return nil
	}
	replicates := !isHeartbeat(req) && !isCommitNotice(req)
	if replicates {
		<-t.started
		if !trim(req) && (len(req.Entries) >= fewEntries || t.pacer.Wait(id, req.Term, t.g.LastIndex())) {
			t.fill(req)
		}
		// Raft's replication goroutines outlive the leadership for a moment. They may have read a
		// log that the next leader is overwriting, or that leader's commit index. Both change only
		// after the term has.
		if t.g.Term() != req.Term {
			return errDeposed
		}
	}
	sent := *req
	sent.LeaderCommitIndex = t.g.cfg.Dir.Committable(req.LeaderCommitIndex)
	at := time.Now()
	a, err := t.sender.Send(appends.Member{ID: id, Addr: addr}, &sent)
	*resp = a.AppendEntriesResponse
	t.suppressor.record(id, at, req, resp)
	if replicates {
		t.pacer.Note(id, at, req, &a)
	}
	if replicates && resp.Success {
		t.matches.record(id, req.Term, req.PrevLogEntry+uint64(len(req.Entries)))
	}
	if err == nil {
		t.absences.record(id, at)
	} else if replicates {
		t.absences.await(id, req.Term, at)
	}
	return err
}

// trim cuts a message to MaxAppendBytes, and reports whether it had to. Raft reads the request
// again to see what the follower has, and sends the rest next.
func trim(req *raft.AppendEntriesRequest) bool {
	size := 0
	for i, e := range req.Entries {
		if size += len(e.Data); size > MaxAppendBytes && i > 0 {
			req.Entries = req.Entries[:i]
			return true
		}
	}
	return false
}

// fill adds further entries to a message while it has room, since a follower syncs its log once
// per message.
func (t *outbound) fill(req *raft.AppendEntriesRequest) {
	size := 0
	for _, e := range req.Entries {
		size += len(e.Data)
	}
	log, last, all := t.g.cfg.Dir.Log(), t.g.LastIndex(), slices.Clip(req.Entries)
	committed := t.g.CommitIndex()
	for next := req.PrevLogEntry + uint64(len(all)) + 1; next <= last && len(all) < appends.MaxEntries; next++ {
		e := new(raft.Log)
		if err := log.GetLog(next, e); err != nil {
			return // Raft will get the same error
		}
		if size += len(e.Data); size > MaxAppendBytes {
			break
		}
		all = append(all, e)
	}
	if t.g.leadsIn(req.Term) {
		req.Entries, req.LeaderCommitIndex = all, committed
	}
}

func (t *outbound) dialAppends(to appends.Member) (net.Conn, error) {
	return t.g.cfg.Mux.DialAppends(context.Background(), string(to.Addr), string(to.ID))
}

func (t *outbound) otherVoters() (ids []raft.ServerID) {
	for _, m := range t.g.Members() {
		if m.Voter && m.ID != t.g.id {
			ids = append(ids, raft.ServerID(m.ID))
		}
	}
	return ids
}

// HurryFollowers has all members get their entries at once for a while, including those that no
// majority needs.
func (g *Group) HurryFollowers() { g.out.pacer.Hurry() }

// AppendEntriesPipeline implements raft.Transport. A pipeline gets stuck if the follower refuses
// an entry (hashicorp/raft issue 612), and gains nothing with one entry in flight.
func (t *outbound) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

// RequestVote implements raft.Transport.
func (t *outbound) RequestVote(id raft.ServerID, addr raft.ServerAddress, req *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	return t.NetworkTransport.RequestVote(id, target(id, addr), req, resp)
}

// RequestPreVote implements raft.WithPreVote.
func (t *outbound) RequestPreVote(id raft.ServerID, addr raft.ServerAddress, req *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	return t.NetworkTransport.RequestPreVote(id, target(id, addr), req, resp)
}

// ErrInstalling means that a snapshot is on its way to a member. The pieces of a second would get mixed up with it.
var ErrInstalling = errors.New("a snapshot is already being sent to the member")

// InstallSnapshot implements raft.Transport.
func (t *outbound) InstallSnapshot(id raft.ServerID, addr raft.ServerAddress, req *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	if t.g.Quarantined() {
		return errors.New("this node's data is damaged or has diverged, so it sends no snapshot")
	}
	if _, busy := t.installing.LoadOrStore(id, true); busy {
		return ErrInstalling
	}
	defer t.installing.Delete(id)
	<-t.started
	if t.g.Term() != req.Term { // as in AppendEntries: the snapshot may be of a later term
		return errDeposed
	}
	t.matches.record(id, req.Term, req.LastLogIndex)
	data, err := segments{t.g}.sendAhead(id, addr, req, data)
	if err != nil {
		return err
	}
	return t.NetworkTransport.InstallSnapshot(id, target(id, addr), req, resp, data)
}

// TimeoutNow implements raft.Transport.
func (t *outbound) TimeoutNow(id raft.ServerID, addr raft.ServerAddress, req *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse) error {
	return t.NetworkTransport.TimeoutNow(id, target(id, addr), req, resp)
}
