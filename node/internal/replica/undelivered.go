package replica

import (
	"context"
	"strconv"
	"time"

	"github.com/trivetdb/trivet/fsm"
)

// lostAfter is how long a member must have been unreachable before the leader returns what its
// clients have popped. A node that was restarted returns that itself.
const lostAfter = 3 * time.Second

// returnLostPops returns what the clients of lost processes have popped and may not have received.
func (r *Replica) returnLostPops(ctx context.Context) {
	var origins []fsm.Origin
	r.View(func(s *fsm.State) { origins = s.Undelivered() })
	for _, o := range origins {
		if !r.lost(o) {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		reply, err := r.Do(ctx, "TX|LOST", strconv.FormatUint(o.ID, 10), strconv.FormatUint(uint64(o.Life), 10))
		cancel()
		if err == nil { // otherwise the next call finds them again
			r.cfg.Events.Returned(reply)
		}
	}
}

// lost reports whether a process is an earlier one of this node or, on the leader, that of a node
// that is unreachable or no longer a member.
func (r *Replica) lost(o fsm.Origin) bool {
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
	return true
}
