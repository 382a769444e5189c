package replica

import (
	"context"
	"encoding/binary"
	"errors"
	"log/slog"
	"math"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/node/internal/codec"
	"github.com/trivetdb/trivet/node/internal/consensus"
	"github.com/trivetdb/trivet/node/internal/consensus/lead"
	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/transport"
)

// The first byte of the reply to a batch or a read index.
const (
	replyDone        = 'd'
	replyNotProposed = 'n' // certainly not applied: this node does not lead
	replyUnknown     = 'm' // perhaps applied
	replyFull        = 'f' // follows replyNotProposed: the disk is full
	replyWithheld    = 'h' // applied; the replies are large, and the caller finds them in its own state
	replySynced      = 's' // durable on the leader; see early.go
)

// outcomeBits are those of an fsm.Outcome. A leader of f45931dc may set another.
const outcomeBits = 0x7f

// withheldTimeout is how long a node waits for its own state to have large replies before it asks
// the leader for them. It may be far behind, or have no disk space.
const withheldTimeout = time.Second

const (
	// nearlyApplied is how many entries a busy node may lack, and still wait for its own state. The
	// leader's copy of the replies would take memory on both nodes, and this one is about to make its own.
	nearlyApplied = 64
	// replyCopies is how often a node holds the replies that it asks for: twice in the growing frame, once decoded, and
	// once in its own state.
	replyCopies = 4
	// callOverhead is at least how many bytes the call with a batch has besides its body.
	callOverhead = 40
	// resultOverhead is about how many bytes the reply to a batch has besides the replies to its commands.
	resultOverhead = 48
)

// A forwarder carries batches to the leader's sequencer, and their results back.
type forwarder struct {
	group     *consensus.Group
	machine   *machine
	sequencer *sequencer
	await     func(ctx context.Context, index uint64) error // until the entry is applied here
	call      peer.Client
	log       *slog.Logger
	closed    func() bool // see Config.Closed

	// Only send uses these, for one batch at a time.
	late  time.Time  // when this node last failed to apply its own batch in time
	waits task.Calls // of awaitOwn
}

func (f *forwarder) register(r *peer.Router) {
	for _, kind := range []byte{peer.CallBatch, peer.CallBatchFull, peer.CallBatchSync} {
		r.Handle(kind, func(ctx context.Context, body []byte) ([]byte, error) { return f.serve(ctx, body, kind), nil })
	}
}

// send is the proposer's sendFunc.
func (f *forwarder) send(ctx context.Context, to lead.Leader, b *fsm.Batch) (uint64, fsm.Result, error) {
	if string(to.ID) == f.group.ID() {
		o := f.submit(ctx, b, false)
		return o.index, o.result, o.err
	}
	if f.keepsUp() {
		return f.callLeader(ctx, string(to.Addr), b, peer.CallBatchSync)
	}
	return f.callLeader(ctx, string(to.Addr), b, peer.CallBatch)
}

// submit puts a batch into the log, if this node leads. The replies come from the leader's state, so
// a leader that has diverged leaves the batch to its successor.
func (f *forwarder) submit(ctx context.Context, b *fsm.Batch, early bool) outcome {
	if f.group.Quarantined() {
		return outcome{err: consensus.ErrNotProposed}
	}
	return f.sequencer.await(ctx, b, early)
}

// serve answers another node's batch. Large replies would hold up other messages on the connection,
// so they are sent only for CallBatchFull, and if they are not too large.
func (f *forwarder) serve(ctx context.Context, body []byte, kind byte) []byte {
	b, valid := f.decode(body)
	if !valid || f.closed != nil && f.closed() {
		return []byte{replyNotProposed}
	}
	o := f.submit(ctx, &b, kind == peer.CallBatchSync)
	index, result, err := o.index, o.result, o.err
	switch {
	case errors.Is(err, errFull):
		return []byte{replyNotProposed, replyFull}
	case errors.Is(err, consensus.ErrNotProposed):
		return []byte{replyNotProposed}
	case err != nil:
		return []byte{replyUnknown}
	case o.synced != 0:
		return codec.AppendUvarints(append(make([]byte, 0, resultOverhead), replySynced), o.synced, index)
	}
	most := MaxWhole
	if kind == peer.CallBatchFull {
		most = f.mostCopied() // beyond it the caller waits for its own state once more
	}
	size := weight(result.Replies)
	if size > most || size > MaxWhole && !f.machine.governor.relief.Fits(int64(size)) {
		out := f.group.AppendCommit(binary.AppendUvarint([]byte{replyWithheld, byte(result.Outcome)}, index), index)
		return binary.AppendUvarint(out, uint64(size))
	}
	out := binary.AppendUvarint(append(make([]byte, 0, size+resultOverhead), replyDone, byte(result.Outcome)), index)
	out = binary.AppendUvarint(out, uint64(len(result.Replies)))
	for _, v := range result.Replies {
		out = v.Append(out, resp.Canonical)
	}
	return f.group.AppendCommit(out, index)
}

// decode reads another node's batch, and reports whether it may go into the log now.
func (f *forwarder) decode(body []byte) (b fsm.Batch, valid bool) {
	b, err := fsm.DecodeBatch(body)
	if err == nil {
		if fsm.CheckBody(b.Body, f.machine.Level()) == nil {
			return b, true
		}
		// The sender may have applied a rise of the level before this node. It tries again.
		err = fsm.CheckBody(b.Body, fsm.NewestLevel)
	}
	if err != nil {
		f.log.Error("refused invalid writes from another node, which would have crashed every node: please report this bug", "origin", b.Origin.ID, "err", err)
	}
	return b, false
}

// mostCopied returns how many bytes of replies fit into a frame, and into the memory a second time.
func (f *forwarder) mostCopied() int {
	m, most := f.machine, transport.MaxFrame-MaxWhole
	if m.memory == 0 {
		return most
	}
	m.summaryMu.Lock()
	defer m.summaryMu.Unlock()
	return min(most, cost.LargestWrite(int(m.memory), int(m.summary.Footprint.Pinned)))
}

// weight returns roughly the bytes of encoded replies.
func weight(replies []resp.Value) (size int) {
	for i := range replies {
		n, _ := replies[i].Weight(math.MaxInt)
		size += n
	}
	return size
}

// callLeader sends a batch to another node, as a call of a kind.
func (f *forwarder) callLeader(ctx context.Context, addr string, b *fsm.Batch, kind byte) (uint64, fsm.Result, error) {
	began := time.Now()
	reply, err := f.call(ctx, addr, b.Append(append(make([]byte, 0, len(b.Body)+callOverhead), kind)))
	switch {
	case errors.Is(err, transport.ErrNotSent):
		return 0, fsm.Result{}, consensus.ErrNotProposed
	case err != nil || len(reply) == 0 || reply[0] == replyUnknown:
		return 0, fsm.Result{}, consensus.ErrUnknown
	case len(reply) == 2 && reply[0] == replyNotProposed && reply[1] == replyFull:
		return 0, fsm.Result{}, errFull
	case reply[0] == replyNotProposed:
		return 0, fsm.Result{}, consensus.ErrNotProposed
	case reply[0] == replySynced:
		return f.commitOwn(ctx, addr, b, reply[1:], time.Since(began))
	case len(reply) > 2 && reply[0] == replyWithheld:
		index, size := binary.Uvarint(reply[2:])
		bytes, _ := binary.Uvarint(f.group.LearnCommit(reply[2+max(size, 0):]))
		return f.withheldResult(ctx, addr, b, withheld{fsm.Outcome(reply[1] & outcomeBits), index, int64(bytes)})
	}
	f.machine.views.Pace(len(reply))
	index, result, rest, err := decodeResult(reply[1:])
	if err != nil {
		f.log.Error("cannot decode the leader's reply to forwarded writes: please report this bug", "peer", addr, "err", err)
		return 0, fsm.Result{}, consensus.ErrUnknown
	}
	f.group.LearnCommit(rest)
	return index, result, nil
}

// askAgain sends a batch that may be in the log, so that the leader answers it without applying it twice.
func (f *forwarder) askAgain(ctx context.Context, addr string, b *fsm.Batch, kind byte) (uint64, fsm.Result, error) {
	index, result, err := f.callLeader(ctx, addr, b, kind)
	if err != nil {
		err = consensus.ErrUnknown // whatever became of this call
	}
	return index, result, err
}

// withheld is the leader's answer to a batch with large replies.
type withheld struct {
	outcome fsm.Outcome
	index   uint64
	bytes   int64 // of the replies
}

// withheldResult finds a batch's replies in this node's own state, once that has applied the
// entry. If that takes too long, and there is memory for a copy, it sends the batch again under the
// same number, so that the leader answers it without applying it.
func (f *forwarder) withheldResult(ctx context.Context, addr string, b *fsm.Batch, w withheld) (uint64, fsm.Result, error) {
	for !f.awaitOwn(ctx, w.index, withheldTimeout) {
		if !f.machine.governor.relief.Fits(replyCopies * w.bytes) {
			if lead.Retry(ctx); ctx.Err() != nil {
				return 0, fsm.Result{}, consensus.ErrUnknown
			}
			continue
		}
		return f.askAgain(ctx, addr, b, peer.CallBatchFull)
	}
	_, replies := f.ownReplies(b)
	if replies == nil { // this node was removed
		return 0, fsm.Result{}, consensus.ErrUnknown
	}
	return w.index, fsm.Result{Outcome: w.outcome, Replies: replies}, nil
}

// awaitOwn reports whether this node has applied an entry in good time.
func (f *forwarder) awaitOwn(ctx context.Context, index uint64, patience time.Duration) bool {
	for {
		soon := f.waits.Begin(ctx, context.Background(), patience)
		err := f.await(soon, index)
		late := soon.Err() != nil && ctx.Err() == nil
		f.waits.End()
		if _, busy := f.machine.activity.advancing(); err == nil || !late || !busy || f.machine.applied.load()+nearlyApplied < index {
			return err == nil
		}
	}
}

var errTruncated = errors.New("truncated reply")

// decodeResult reads the reply to a batch, and returns what follows it.
func decodeResult(b []byte) (index uint64, result fsm.Result, rest []byte, err error) {
	d := codec.Decoder{Rest: b}
	result.Outcome = fsm.Outcome(d.Byte() & outcomeBits)
	index, count := d.Uvarint(), d.Uvarint()
	if b = d.Rest; d.Bad || count > uint64(len(b)) {
		return 0, result, nil, errTruncated
	}
	result.Replies = make([]resp.Value, count)
	for i := range result.Replies {
		if result.Replies[i], b, err = resp.ParseValue(b, resp.NoLimits); err != nil {
			return 0, result, nil, err
		}
	}
	return index, result, b, nil
}
