//go:build failpoint

package replica

import (
	"context"
	"os"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/consensus/lead"
)

// Failpoints break a promise each, to show that tests notice. TRIVET_FAILPOINT names one.
var Failpoints = map[string]func(*Replica){
	// A linearizable read takes this node's state as it is.
	"stale-reads": func(r *Replica) {
		r.reader.batcher.round = func(context.Context) (readPoint, error) { return readPoint{now: r.cfg.Clock.Local()}, nil }
	},
	// A read does not wait for what its connection has written.
	"own-writes": func(r *Replica) {
		send := r.proposer.send
		r.proposer.send = func(ctx context.Context, to lead.Leader, b *fsm.Batch) (uint64, fsm.Result, error) {
			_, result, err := send(ctx, to, b)
			return 0, result, err
		}
	},
	// The leader vouches for an entry before it has synced it.
	"early-commit-unsynced": func(r *Replica) { r.sequencer.log = hastyLog{r.sequencer.log, r} },
	// One batch in eight is sent again, under another number.
	"numbers": func(r *Replica) {
		send := r.proposer.send
		r.proposer.send = func(ctx context.Context, to lead.Leader, b *fsm.Batch) (uint64, fsm.Result, error) {
			first, again := *b, *b
			first.Seq, again.Seq = 2*b.Seq, 2*b.Seq+1
			index, result, err := send(ctx, to, &first)
			if err == nil && b.Seq%8 == 0 {
				send(ctx, to, &again)
			}
			return index, result, err
		}
	},
}

// A hastyLog reports an entry as synced once it is built.
type hastyLog struct {
	proposalLog
	r *Replica
}

func (l hastyLog) Propose(build func() ([]byte, error)) (uint64, any, error) {
	return l.proposalLog.Propose(func() ([]byte, error) {
		defer l.r.sequencer.synced(l.r.group.Term(), l.r.group.LastIndex()+1)
		return build()
	})
}

func (r *Replica) failpoint() {
	if f := Failpoints[os.Getenv("TRIVET_FAILPOINT")]; f != nil {
		f(r)
	}
}
