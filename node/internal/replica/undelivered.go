package replica

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/trivetdb/trivet/fsm"
)

// lostAfter is how long a node must have been unreachable, or out of the cluster, before the leader
// returns what its clients have popped. A node that was restarted returns that itself.
const lostAfter = 3 * time.Second

// lostPops returns what the clients of lost processes have popped and may not have received. It is
// for one goroutine.
type lostPops struct {
	r *Replica
	// removed says since when the leader has known that an origin with pops is no member. A node
	// that is removed while it runs needs a moment to report its last deliveries.
	removed map[fsm.Origin]time.Time
}

func newLostPops(r *Replica) *lostPops { return &lostPops{r: r, removed: map[fsm.Origin]time.Time{}} }

// giveBack returns the pops of all processes that are lost by now.
func (l *lostPops) giveBack(ctx context.Context) {
	var origins []fsm.Origin
	l.r.View(func(s *fsm.State) { origins = s.Undelivered() })
	maps.DeleteFunc(l.removed, func(o fsm.Origin, _ time.Time) bool { return !slices.Contains(origins, o) })
	for _, o := range origins {
		if !l.lost(o) {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		reply, err := l.r.Do(ctx, "TX|LOST", strconv.FormatUint(o.ID, 10), strconv.FormatUint(uint64(o.Life), 10))
		cancel()
		if err == nil { // otherwise the next call finds them again
			l.r.cfg.Events.Returned(reply)
		}
	}
}

// lost reports whether a process is an earlier one of this node or, on the leader, that of a node
// that is unreachable or no longer a member.
func (l *lostPops) lost(o fsm.Origin) bool {
	r := l.r
	if o.ID == r.origin.ID {
		return o.Life != r.origin.Life
	}
	if !r.group.Leads() {
		return false
	}
	for _, m := range r.group.Members() {
		if m.Origin == o.ID {
			return r.cfg.Consensus.Peers.Unreachable(m.ID, lostAfter)
		}
	}
	if l.removed[o].IsZero() {
		l.removed[o] = time.Now()
	}
	return time.Since(l.removed[o]) >= lostAfter
}
