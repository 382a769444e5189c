package replica

import (
	"context"
	"encoding/binary"
	"errors"
	"log/slog"
	"math"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/node/internal/codec"
	"github.com/trivetdb/trivet/node/internal/consensus"
	"github.com/trivetdb/trivet/node/internal/consensus/lead"
	"github.com/trivetdb/trivet/node/internal/peer"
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
)

// outcomeMoving is set in the outcome of a batch while blocked clients move elements to other lists.
const outcomeMoving = 0x80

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
	moving    *atomic.Bool // Blocking's
}

func (f *forwarder) register(r *peer.Router) {
	r.Handle(peer.CallBatch, func(ctx context.Context, body []byte) ([]byte, error) { return f.serve(ctx, body, false), nil })
	r.Handle(peer.CallBatchFull, func(ctx context.Context, body []byte) ([]byte, error) { return f.serve(ctx, body, true), nil })
}

// send is the proposer's sendFunc.
func (f *forwarder) send(ctx context.Context, to lead.Leader, b *fsm.Batch) (uint64, fsm.Result, error) {
	if string(to.ID) == f.group.ID() {
		return f.submit(ctx, b)
	}
	return f.callLeader(ctx, string(to.Addr), b, peer.CallBatch)
}

// submit puts a batch into the log, if this node leads. The replies come from the leader's state, so
// a leader that has diverged leaves the batch to its successor.
func (f *forwarder) submit(ctx context.Context, b *fsm.Batch) (uint64, fsm.Result, error) {
	if f.group.Quarantined() {
		return 0, fsm.Result{}, consensus.ErrNotProposed
	}
	return f.sequencer.submit(ctx, b)
}

// serve answers another node's batch. Large replies would hold up other messages on the connection,
// so they are sent only if full is set, and they are not too large.
func (f *forwarder) serve(ctx context.Context, body []byte, full bool) []byte {
	b, err := fsm.DecodeBatch(body)
	if err == nil {
		err = fsm.CheckBody(b.Body, f.machine.Level())
	}
	if err != nil {
		f.log.Error("refused invalid writes from another node, which would have crashed every node: please report this bug", "origin", b.Origin.ID, "err", err)
		return []byte{replyNotProposed}
	}
	index, result, err := f.submit(ctx, &b)
	switch {
	case errors.Is(err, errFull):
		return []byte{replyNotProposed, replyFull}
	case errors.Is(err, consensus.ErrNotProposed):
		return []byte{replyNotProposed}
	case err != nil:
		return []byte{replyUnknown}
	}
	if f.machine.dispatcher.Moving() {
		result.Outcome |= outcomeMoving
	}
	most := MaxWhole
	if full {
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
	case len(reply) > 2 && reply[0] == replyWithheld:
		index, size := binary.Uvarint(reply[2:])
		bytes, _ := binary.Uvarint(f.group.LearnCommit(reply[2+max(size, 0):]))
		return f.withheldResult(ctx, addr, b, withheld{f.outcome(fsm.Outcome(reply[1])), index, int64(bytes)})
	}
	f.machine.views.Pace(len(reply))
	index, result, rest, err := decodeResult(reply[1:])
	if err != nil {
		f.log.Error("cannot decode the leader's reply to forwarded writes: please report this bug", "peer", addr, "err", err)
		return 0, fsm.Result{}, consensus.ErrUnknown
	}
	f.group.LearnCommit(rest)
	result.Outcome = f.outcome(result.Outcome)
	return index, result, nil
}

// outcome takes the flag off an outcome that the leader has sent.
func (f *forwarder) outcome(sent fsm.Outcome) fsm.Outcome {
	f.moving.Store(sent&outcomeMoving != 0)
	return sent &^ outcomeMoving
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
	for !f.awaitOwn(ctx, w.index) {
		if !f.machine.governor.relief.Fits(replyCopies * w.bytes) {
			if lead.Retry(ctx); ctx.Err() != nil {
				return 0, fsm.Result{}, consensus.ErrUnknown
			}
			continue
		}
		index, result, err := f.callLeader(ctx, addr, b, peer.CallBatchFull)
		if err != nil {
			err = consensus.ErrUnknown // whatever became of this call, the batch was applied
		}
		return index, result, err
	}
	result := fsm.Result{Outcome: w.outcome}
	f.machine.view(func(s *fsm.State) { result.Replies = s.Replies(b) })
	if result.Replies == nil { // this node was removed
		return 0, fsm.Result{}, consensus.ErrUnknown
	}
	return w.index, result, nil
}

// awaitOwn reports whether this node has applied an entry in good time.
func (f *forwarder) awaitOwn(ctx context.Context, index uint64) bool {
	for {
		soon, cancel := context.WithTimeout(ctx, withheldTimeout)
		err := f.await(soon, index)
		late := soon.Err() != nil && ctx.Err() == nil
		cancel()
		if _, busy := f.machine.activity.advancing(); err == nil || !late || !busy || f.machine.applied.load()+nearlyApplied < index {
			return err == nil
		}
	}
}

var errTruncated = errors.New("truncated reply")

// decodeResult reads the reply to a batch, and returns what follows it.
func decodeResult(b []byte) (index uint64, result fsm.Result, rest []byte, err error) {
	d := codec.Decoder{Rest: b}
	result.Outcome = fsm.Outcome(d.Byte())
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
