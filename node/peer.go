package node

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/lead"
	"github.com/trivetdb/trivet/node/server"
	"github.com/trivetdb/trivet/node/waiting"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/transport"
)

// The first byte of a call between nodes says what it asks for. Batches and
// read indexes are binary, since there are many; all else is JSON.
const (
	callBatch     = 'b'
	callBatchBack = 'B' // likewise, and the replies are sent however large they are
	callReadIndex = 'i' // the point of a linearizable read
	callTerm      = 't' // a voter's term
	callTime      = 'c' // its term and its clock
	callHello     = 'h' // how a node is; see hello
	callPromise   = 'p' // to join a new cluster and no other
	callJoin      = 'j' // to be let into the cluster
	callAdmin     = 'a' // an operator's request, for the leader
	callReport    = 'w' // to the leader: clients that wait
	callWakeups   = 'u' // from the leader: clients that should try
	callAsk       = 'q' // about another node's clients
	callTaken     = 'k' // answered once those who wait for a key have taken what was pushed
	callRemoved   = 'x' // an operator has removed a member
	callStay      = 's' // never answered: the caller learns when the connection ends
)

// The first byte of the answer to a batch or a read index.
const (
	answerDone        = 'd'
	answerNotProposed = 'n' // surely not applied: this node does not lead
	answerMaybe       = 'm' // perhaps applied
	answerFull        = 'f' // behind answerNotProposed: the log has no room
	answerHeld        = 'h' // applied; the replies are large, and in the state of the node that asked
)

// admitPeer refuses a connection that is meant for another node, or that comes from another
// cluster. Node is whom the peer expects here, cluster its own; either may be "".
func (n *Node) admitPeer(_ byte, cluster, node string) error {
	// Raft knows members by identity and address. A node that lost its disk has the
	// address of a voter, and must not vote in its place.
	if node != "" && node != string(n.id) {
		return fmt.Errorf("this node is %s, not %s", n.id, node)
	}
	own := n.dir.Identity().Cluster
	if own != "" && cluster != "" && own != cluster {
		return fmt.Errorf("this node is of cluster %s, not of %s; if that one was given up, by a recovery after most nodes were lost, stop the node, remove its data directory and start it again: it joins as a new one", own, cluster)
	}
	return nil
}

// quickCall reports whether a call can be answered at once, without asking other nodes or
// waiting. Such calls are answered in the goroutine that reads the connection. One that waits
// there would hold up all others.
func (n *Node) quickCall(req []byte) bool {
	if len(req) < 2 {
		return false
	}
	switch req[0] {
	case callTime, callTerm:
		return true
	case callReadIndex: // in a cluster of three the asking node and the leader are a majority
		return n.voters() <= 3
	}
	return false
}

// serveCall answers another node.
func (n *Node) serveCall(ctx context.Context, req []byte) ([]byte, error) {
	if len(req) == 0 {
		return nil, errors.New("empty call")
	}
	kind, body := req[0], req[1:]
	switch kind {
	case callBatch, callBatchBack:
		return n.serveBatch(ctx, body, kind == callBatchBack)
	case callReadIndex:
		return n.servePoint(ctx, body)
	case callTerm:
		return n.serveTerm(body)
	case callTime:
		if !n.cfg.timeless {
			return n.clock.serveTime(body)
		}
	case callReport:
		report, err := waiting.DecodeReport(body)
		if err != nil {
			return nil, err
		}
		answer := n.machine.dispatcher.Receive(report)
		return answer.Append(nil), nil
	case callWakeups:
		wakeups, err := waiting.DecodeWakeups(body)
		if err != nil {
			return nil, err
		}
		n.waiters.Wake(wakeups)
		return nil, nil
	case callTaken:
		if len(body) > 0 {
			ctx, cancel := context.WithTimeout(ctx, n.cfg.takeTime)
			defer cancel()
			n.machine.dispatcher.WaitTaken(ctx, int(body[0]), string(body[1:]))
		}
		return nil, nil
	case callStay:
		<-ctx.Done()
		return nil, ctx.Err()
	case callAsk:
		return n.front.Answer(body)
	case callHello:
		return json.Marshal(n.self())
	case callPromise:
		return serveJSON(body, n.promise)
	case callJoin:
		return serveJSON(body, n.serveJoin)
	case callAdmin:
		return serveJSON(body, n.administer)
	case callRemoved:
		return serveJSON(body, n.wasRemoved)
	}
	return nil, fmt.Errorf("unknown call %q", kind)
}

// serveBatch answers another node's batch. Large replies are sent only where back is set.
func (n *Node) serveBatch(ctx context.Context, body []byte, back bool) ([]byte, error) {
	b, err := fsm.DecodeBatch(body)
	if err == nil {
		err = fsm.CheckBody(b.Body, n.machine.level.Load())
	}
	if err != nil {
		n.cfg.Log.Error("refused a batch of another node: it would have stopped every node that applies it", "origin", b.Origin.ID, "err", err)
		return []byte{answerNotProposed}, nil
	}
	index, result, err := n.submit(ctx, &b)
	switch {
	case errors.Is(err, errFull):
		return []byte{answerNotProposed, answerFull}, nil
	case errors.Is(err, errNotProposed):
		return []byte{answerNotProposed}, nil
	case err != nil:
		return []byte{answerMaybe}, nil
	}
	if !back && n.Level() >= fsm.LevelParts && heavy(result.Replies) {
		return n.appendCommit(binary.AppendUvarint([]byte{answerHeld, byte(result.Outcome)}, index), index), nil
	}
	out := binary.AppendUvarint([]byte{answerDone, byte(result.Outcome)}, index)
	out = binary.AppendUvarint(out, uint64(len(result.Replies)))
	for _, v := range result.Replies {
		out = v.Append(out, resp.Canonical)
	}
	return n.appendCommit(out, index), nil
}

// submit puts a batch into the log. This node leads. If it does not, the error is
// errNotProposed.
func (n *Node) submit(ctx context.Context, b *fsm.Batch) (uint64, fsm.Result, error) {
	defer n.machine.dispatcher.Proposing(b)()
	return n.sequencer.submit(ctx, b)
}

// sendBatch is the proposer's way to the leader. Its errors say whether the batch may be in
// the log; see sendFunc.
func (n *Node) sendBatch(ctx context.Context, to lead.Leader, b *fsm.Batch) (uint64, fsm.Result, error) {
	if to.ID == n.id {
		return n.submit(ctx, b)
	}
	return n.callLeader(ctx, to, b, callBatch)
}

// callLeader sends a batch to another node. Kind is callBatch or callBatchBack.
func (n *Node) callLeader(ctx context.Context, to lead.Leader, b *fsm.Batch, kind byte) (uint64, fsm.Result, error) {
	reply, err := n.mux.Link(string(to.Addr)).Call(ctx, b.Append([]byte{kind}))
	switch {
	case errors.Is(err, transport.ErrNotSent):
		return 0, fsm.Result{}, errNotProposed
	case err != nil || len(reply) == 0 || reply[0] == answerMaybe:
		return 0, fsm.Result{}, errMaybe
	case len(reply) == 2 && reply[0] == answerNotProposed && reply[1] == answerFull:
		return 0, fsm.Result{}, errFull
	case reply[0] == answerNotProposed:
		return 0, fsm.Result{}, errNotProposed
	case len(reply) > 2 && reply[0] == answerHeld:
		index, size := binary.Uvarint(reply[2:])
		n.learnCommit(reply[2+max(size, 0):])
		return n.heldResult(ctx, to, b, fsm.Outcome(reply[1]), index)
	}
	index, result, rest, err := decodeResult(reply[1:])
	if err != nil {
		n.cfg.Log.Error("a batch's answer makes no sense", "peer", to.ID, "err", err)
		return 0, fsm.Result{}, errMaybe
	}
	n.learnCommit(rest)
	return index, result, nil
}

// decodeResult reads the answer to a batch, and returns what follows it.
func decodeResult(b []byte) (index uint64, result fsm.Result, rest []byte, err error) {
	bad := errors.New("answer ends too early")
	if len(b) == 0 {
		return 0, result, nil, bad
	}
	result.Outcome = fsm.Outcome(b[0])
	b = b[1:]
	index, size := binary.Uvarint(b)
	if size <= 0 {
		return 0, result, nil, bad
	}
	b = b[size:]
	count, size := binary.Uvarint(b)
	if size <= 0 || count > uint64(len(b)) {
		return 0, result, nil, bad
	}
	b = b[size:]
	result.Replies = make([]resp.Value, count)
	for i := range result.Replies {
		if result.Replies[i], b, err = resp.ParseValue(b, resp.NoLimits); err != nil {
			return 0, result, nil, err
		}
	}
	return index, result, b, nil
}

// sendReport tells the leader of clients that wait here.
func (n *Node) sendReport(ctx context.Context, to lead.Leader, r *waiting.Report) (waiting.Answer, error) {
	if to.ID == n.id {
		return n.machine.dispatcher.Receive(*r), nil
	}
	reply, err := n.mux.Link(string(to.Addr)).Call(ctx, r.Append([]byte{callReport}))
	if err != nil {
		return waiting.Answer{}, err
	}
	return waiting.DecodeAnswer(reply)
}

// sendWakeups has a node's clients try their commands.
func (n *Node) sendWakeups(ctx context.Context, addr string, w waiting.Wakeups) error {
	if addr == n.addresses.peer {
		n.waiters.Wake(w)
		return nil
	}
	_, err := n.mux.Link(addr).Call(ctx, w.Append([]byte{callWakeups}))
	return err
}

// readPoint is a round of the barrier. It returns a point that this node has applied.
func (n *Node) readPoint(ctx context.Context) (point, error) {
	at, err := n.leaderPoint(ctx)
	if err != nil || n.machine.applied.load() >= at.index {
		return at, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), n.cfg.Timing.Hold)
	defer cancel()
	if n.machine.applied.wait(ctx, at.index) != nil {
		return at, server.ErrNoLeader
	}
	return at, nil
}

// leaderPoint asks for the leader's read index, and its time.
func (n *Node) leaderPoint(ctx context.Context) (point, error) {
	for {
		to, reign, err := n.leaders.Wait(ctx)
		if err != nil {
			return point{}, err
		}
		at, err := n.askPoint(ctx, reign, to)
		if err == nil {
			return at, nil
		}
		if err := lead.Retry(ctx); err != nil {
			return point{}, err
		}
	}
}

// askPoint asks the leader once, until its reign ends.
func (n *Node) askPoint(ctx, reign context.Context, to lead.Leader) (point, error) {
	if to.ID == n.id {
		at, err := n.reads.index.get(ctx, asker{})
		if err == nil {
			n.clock.follow(n.machine.clusterTime())
		}
		return at, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(reign, cancel)()
	term := n.raft.CurrentTerm()
	reply, err := n.mux.Link(string(to.Addr)).Call(ctx, append(binary.AppendUvarint([]byte{callReadIndex}, term), n.id...))
	if err != nil {
		return point{}, err
	}
	if len(reply) < 2 || reply[0] != answerDone {
		return point{}, errNotProposed
	}
	index, size := binary.Uvarint(reply[1:])
	if size <= 0 {
		return point{}, errNotProposed
	}
	rest := reply[1+size:]
	now, size := binary.Varint(rest)
	if size <= 0 { // an older version does not say
		return point{index, n.clock.local()}, nil
	}
	n.learnCommit(rest[size:])
	n.clock.follow(now)
	// This node may have been the one that completed the majority. So, as in ownTime, it
	// notes the time before it looks at its term.
	n.clock.hear(now)
	if n.raft.CurrentTerm() != term {
		return point{}, errNotProposed
	}
	return point{index, now}, nil
}

// servePoint answers another node that wants a read index. Older versions do not say who
// they are.
func (n *Node) servePoint(ctx context.Context, body []byte) ([]byte, error) {
	var from asker
	if term, size := binary.Uvarint(body); size > 0 {
		from = asker{raft.ServerID(body[size:]), term}
	}
	at, err := n.reads.index.get(ctx, from)
	if err != nil {
		return []byte{answerNotProposed}, nil
	}
	answer := binary.AppendUvarint([]byte{answerDone}, at.index)
	if n.cfg.timeless {
		return answer, nil
	}
	return n.appendCommit(binary.AppendVarint(answer, at.now), at.index), nil
}

func serveJSON[Q, A any](body []byte, serve func(Q) (A, error)) ([]byte, error) {
	var q Q
	if err := json.Unmarshal(body, &q); err != nil {
		return nil, err
	}
	a, err := serve(q)
	if err != nil {
		return nil, err
	}
	return json.Marshal(a)
}

// callJSON asks a node for something in JSON. The field names of q and of the answer are the
// protocol: versions that lack a field leave it at zero.
func callJSON[A any](ctx context.Context, n *Node, to raft.ServerAddress, kind byte, q any) (a A, err error) {
	body, err := json.Marshal(q)
	if err != nil {
		return a, err
	}
	reply, err := n.mux.Link(string(to)).Call(ctx, append([]byte{kind}, body...))
	if err != nil {
		return a, err
	}
	return a, json.Unmarshal(reply, &a)
}
