package replica

import (
	"context"
	"strconv"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/waiting"
	"github.com/trivetdb/trivet/resp"
)

// A waiter in the state takes an element whether or not its node can pass that on. So the waiters of a node that is
// silent are dismissed, and a node that is behind withdraws its own.

// lagPeriod is how often a follower with blocked clients checks that it has applied what was committed a period before.
const lagPeriod = 500 * time.Millisecond

// Blocked returns this node's clients in blocking commands.
func (r *Replica) Blocked() *waiting.Clients { return r.machine.blocked }

// A lagWatch tells the blocked clients whether their node is behind. It is for one goroutine.
type lagWatch struct {
	*Replica
	due uint64 // index
}

func (w *lagWatch) check(ctx context.Context) {
	applying, advances := w.machine.activity.advancing()
	inLongEntry := advances && applying >= lagPeriod // which has held up the leader too
	behind := w.Applied() < w.due && !inLongEntry
	w.Blocked().SetBehind(behind)
	if w.group.Leads() || w.Blocked().Len() == 0 && !behind {
		w.due = 0
		return
	}
	ctx, cancel := context.WithTimeout(ctx, lagPeriod)
	defer cancel()
	applied := w.Applied()
	if lag, err := w.Lag(ctx); err == nil { // without a leader, nothing is handed out
		w.due = applied + lag
	}
}

// A silenceWatch finds, on the leader, the origins whose waiters have to go. It is for one goroutine and one term.
type silenceWatch struct {
	*Replica
	silences map[fsm.Origin]silence
}

// A silence is counted in checks, not timed: a leader that was held up has not heard anybody.
type silence struct {
	lastAnswer time.Time
	checks     int
}

// check is called once per period.
func (w *silenceWatch) check(ctx context.Context, period time.Duration) {
	if w.silences == nil {
		w.silences = map[fsm.Origin]silence{}
	}
	for _, o := range w.waitingOrigins() {
		if o == w.origin {
			continue
		}
		id, _ := w.memberOf(o)
		now := silence{w.group.LastAnswer(id), 1}
		if before := w.silences[o]; before.lastAnswer.Equal(now.lastAnswer) {
			now.checks += before.checks
		}
		if w.silences[o] = now; time.Duration(now.checks)*period > w.group.HeartbeatTimeout() {
			w.dismiss(ctx, o)
		}
	}
}

// dismissEarlierLives ends the waits of this node's earlier processes.
func (r *Replica) dismissEarlierLives(ctx context.Context) {
	for _, o := range r.waitingOrigins() {
		if o.ID == r.origin.ID && o.Life < r.origin.Life {
			r.dismiss(ctx, o)
		}
	}
}

func (r *Replica) waitingOrigins() (origins []fsm.Origin) {
	r.View(func(s *fsm.State) { origins = s.WaitingOrigins() })
	return origins
}

func (r *Replica) dismiss(ctx context.Context, o fsm.Origin) {
	_, _ = r.doFor(ctx, "TX|DISMISS", o) // after a failure, the next check finds them again
}

// doFor applies an internal command that is about an origin.
func (r *Replica) doFor(ctx context.Context, name string, o fsm.Origin) (resp.Value, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	return r.Do(ctx, name, strconv.FormatUint(o.ID, 10), strconv.FormatUint(uint64(o.Life), 10))
}
