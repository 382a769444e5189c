package stream

import (
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// XREADGROUP with CLAIM gives a consumer first what others have had pending for long, and
// then new entries.

// Errors of CLAIM.
var (
	errReadClaim     = resp.Err("ERR The CLAIM option is only supported by XREADGROUP. You called XREAD instead.")
	errClaimIdle     = resp.Err("ERR min-idle-time is not an integer or out of range")
	errClaimNegative = resp.Err("ERR min-idle-time must be a positive integer")
)

// parseClaim reads the argument of CLAIM.
func (opt *xreadOptions) parseClaim(arg []byte) resp.Value {
	ms, ok := num.Parse(arg)
	switch {
	case !opt.ofGroup:
		return errReadClaim
	case !ok:
		return errClaimIdle
	case ms < 0:
		return errClaimNegative
	}
	opt.claims, opt.minIdle = true, ms
	return resp.Nil
}

// How many deleted entries an XREADGROUP with CLAIM gets past. The next one goes on from there.
const (
	maxVanished = 1000 // below level 4
	maxSkipped  = 10_000
)

// giveIdle delivers entries again that have been pending for long, those first that have
// waited longest. An entry that was deleted from the stream stays pending, so that XAUTOCLAIM
// can report it, but no CLAIM looks at it again. Below level 4 it is dropped.
func giveIdle(s *value.Stream, g *value.Group, opt *xreadOptions, now int64, r *exec.Reply) (found []resp.Value) {
	keeps, most := r.Tx.Has(level.ClaimOrder), maxVanished
	if keeps {
		if opt.minIdle > now { // even released entries are only idle since 1970
			return nil
		}
		most = maxSkipped
	}
	var ids, vanished []value.StreamID
	g.Pending.Oldest(now-opt.minIdle, func(id value.StreamID) bool {
		r.Tx.Charge(2 * cost.Insert)
		if s.Has(id) {
			ids = append(ids, id)
		} else {
			vanished = append(vanished, id)
		}
		return int64(len(ids)) != opt.count && len(vanished) < most
	})
	for _, id := range vanished {
		if !keeps {
			g.Forget(s, id)
		} else if !s.Last.Less(id) { // XADD cannot use the ID again, but see unskipAfter
			g.Skip(s, id, true)
		}
	}
	for _, id := range ids {
		r.Tx.Charge(claimWork)
		d := *g.Pending.Get(id)
		found = append(found, claimedReply(s.Load(id, r.Tx.Loading), r, now-d.At, d.Count))
		d.To, d.At = opt.consumer, now
		d.Again()
		if assignEntry(r.Tx, s, g, id, d); r.Full(limits.Poll) {
			break
		}
	}
	if found != nil {
		c, _ := g.EditConsumer(s, opt.consumer, now)
		c.Active = now
	}
	return found
}

// unskipAfter has CLAIM look at the pending IDs after last again, because XSETID lets XADD reuse them.
func unskipAfter(tx *exec.Tx, s *value.Stream, last value.StreamID) {
	from, _ := last.Next()
	s.Groups.Each("", func(name value.Name, g *value.Group) bool {
		tx.Charge(cost.Lookup)
		var ids []value.StreamID
		g.Pending.Each(from, func(id value.StreamID, _ *value.Delivery) bool {
			tx.Charge(cost.Insert)
			ids = append(ids, id)
			return true
		})
		for _, id := range ids {
			s.EditGroup(name).Skip(s, id, false)
		}
		return true
	})
}

// claimedReply returns an entry as CLAIM shows it: with the milliseconds since its last
// delivery, and how often it was delivered before. Both are 0 for a new one.
func claimedReply(e *value.StreamEntry, r *exec.Reply, idle, count int64) resp.Value {
	v := entryReply(e, r)
	r.Take(2, 0)
	v.Elems = append(v.Elems, resp.Int(max(0, idle)), resp.Int(count))
	return v
}
