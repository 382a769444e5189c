package replica

import (
	"context"
	"time"

	"github.com/trivetdb/trivet/fsm"
)

// lostAfter is how long a node must have been silent before the leader returns what its clients
// have popped. A node that was restarted returns that itself.
const lostAfter = 3 * time.Second

// lostPops returns what the clients of lost processes have popped and may not have received. It is
// for one goroutine.
type lostPops struct {
	r     *Replica
	quiet map[fsm.Origin]quietSpell // of the origins that have pops
}

// A quietSpell is a time in which an origin has neither sent a batch nor been removed. Failed calls
// alone do not show that it is lost: its batches may still arrive, and the leader learns only at
// its next call that a member is back. A node that is removed while it runs needs a moment to
// report its last deliveries.
type quietSpell struct {
	batch  uint64
	member bool
	since  time.Time
}

func newLostPops(r *Replica) *lostPops { return &lostPops{r: r} }

// giveBack returns the pops of all processes that are lost by now.
func (l *lostPops) giveBack(ctx context.Context) {
	l.r.dismissEarlierLives(ctx)
	for _, o := range l.observe() {
		if !l.lost(o) {
			continue
		}
		reply, err := l.r.doFor(ctx, "TX|LOST", o)
		if err == nil { // otherwise the next call finds them again
			l.r.cfg.Events.Returned(reply)
		}
	}
}

// observe returns the origins that have pops, and brings their quiet spells up to date.
func (l *lostPops) observe() (origins []fsm.Origin) {
	var batches []uint64
	l.r.View(func(s *fsm.State) {
		origins = s.Undelivered()
		for _, o := range origins {
			batches = append(batches, s.LastBatch(o.ID))
		}
	})
	before := l.quiet
	l.quiet = map[fsm.Origin]quietSpell{}
	for i, o := range origins {
		_, member := l.r.memberOf(o)
		spell, known := before[o]
		if !known || spell.batch != batches[i] || spell.member != member {
			spell = quietSpell{batches[i], member, time.Now()}
		}
		l.quiet[o] = spell
	}
	return origins
}

// lost reports whether a process is an earlier one of this node or, on the leader, that of a quiet
// node that is unreachable or no longer a member.
func (l *lostPops) lost(o fsm.Origin) bool {
	r := l.r
	if o.ID == r.origin.ID {
		return o.Life != r.origin.Life
	}
	if !r.group.Leads() || time.Since(l.quiet[o].since) < lostAfter {
		return false
	}
	id, member := l.r.memberOf(o)
	return !member || r.cfg.Consensus.Peers.Unreachable(id, lostAfter)
}

// memberOf returns the ID of the member that an origin belongs to.
func (r *Replica) memberOf(o fsm.Origin) (id string, found bool) {
	for _, m := range r.group.Members() {
		if m.Origin == o.ID {
			return m.ID, true
		}
	}
	return "", false
}
