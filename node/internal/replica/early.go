package replica

import (
	"context"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/codec"
	"github.com/trivetdb/trivet/node/internal/consensus"
	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/resp"
)

// A follower that keeps up asks the leader only to say when it has synced the batch. The follower then commits the entry by
// itself, and takes the replies from its own state. That is one round trip instead of two.

const (
	// ownPatience is how much longer than the leader this node may take before it asks for the leader's replies after all.
	ownPatience = 25 * time.Millisecond
	// latePause is how long it then asks for those from the start.
	latePause = time.Second
)

// keepsUp reports whether this node is likely to have a batch's replies as soon as the leader.
func (f *forwarder) keepsUp() bool {
	if !fsm.FeatureEarlyCommits.On(f.machine.Level()) || f.group.Quarantined() || time.Since(f.late) < latePause {
		return false
	}
	return f.machine.applied.load()+nearlyApplied >= f.group.LastIndex()
}

// commitOwn returns the result of a batch that the leader has synced. The leader's answer has taken so long, and
// names the entry's term and index.
func (f *forwarder) commitOwn(ctx context.Context, addr string, b *fsm.Batch, answer []byte, took time.Duration) (uint64, fsm.Result, error) {
	d := codec.Decoder{Rest: answer}
	term, index := d.Uvarint(), d.Uvarint()
	if d.Bad {
		return 0, fsm.Result{}, consensus.ErrUnknown
	}
	f.group.LearnSynced(term, index)
	if !f.awaitOwn(ctx, index, took+ownPatience) {
		f.late = time.Now()
	} else if applied, replies := f.ownReplies(b); replies != nil {
		return applied, fsm.Result{Outcome: fsm.Applied, Replies: replies}, nil
	}
	return f.askAgain(ctx, addr, b, peer.CallBatch) // the entry may also have had no room for it, or been replaced
}

// ownReplies returns the replies to a batch if this node has applied it, and an index that covers it.
func (f *forwarder) ownReplies(b *fsm.Batch) (index uint64, replies []resp.Value) {
	f.machine.view(func(s *fsm.State) { index, replies = s.Index(), s.Replies(b) })
	return index, replies
}

// vouch is consensus.Group.Vouch for the member that an origin belongs to.
func (r *Replica) vouch(origin, term, index uint64) bool {
	return r.group.Vouch(func(m peer.Member) bool { return m.Origin == origin }, term, index)
}
