package stream

import (
	"slices"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

func errNoGroup(key, group []byte) resp.Value {
	return resp.Err("NOGROUP No such key '" + string(key) + "' or consumer group '" + string(group) + "'")
}

// pendingAt returns a stream and one of its groups.
func pendingAt(tx *exec.Tx, key, group []byte) (s *value.Stream, g *value.Group, fail resp.Value) {
	s, ok, fail := streamAt(tx, key)
	if fail.IsError() {
		return nil, nil, fail
	}
	if ok {
		g = s.Group(group)
	}
	if g == nil {
		return nil, nil, errNoGroup(key, group)
	}
	return s, g, resp.Nil
}

func xack(tx *exec.Tx, args [][]byte) resp.Value {
	tx.Missing(args[1])
	s, ok, fail := streamAt(tx, args[1])
	if !ok {
		return exec.OrZero(fail)
	}
	g := s.Group(args[2])
	if g == nil {
		return resp.Int(0)
	}
	tx.ChargeEach(args[3:], 2*cost.Lookup+cost.Insert)
	ids, fail := parseIDs(tx, args[3:])
	if fail.IsError() {
		return fail
	}
	if !slices.ContainsFunc(ids, func(id value.StreamID) bool { return g.Pending.Get(id) != nil }) {
		return resp.Int(0)
	}
	s, g = editGroup(tx, args[1], args[2])
	n := int64(0)
	for _, id := range ids {
		if g.Forget(s, id) {
			n++
		}
	}
	return resp.Int(n)
}

// xpendingOptions are the arguments of XPENDING after the group. MinIdle is in
// milliseconds.
type xpendingOptions struct {
	minIdle  int64
	from, to value.StreamID
	count    int64
	one      bool // only those of consumer
	consumer value.Name
}

// parseXPending parses: [IDLE min] start end count [consumer].
func parseXPending(tx *exec.Tx, args [][]byte) (opt xpendingOptions, fail resp.Value) {
	var ok bool
	if len(args) < 3 || len(args) > 6 {
		return opt, errs.Syntax
	}
	if resp.Is(args[0], "IDLE") {
		if opt.minIdle, ok = num.Parse(args[1]); !ok {
			return opt, errs.NotInteger
		}
		if args = args[2:]; len(args) < 3 {
			return opt, errs.Syntax
		}
	}
	if opt.count, ok = num.Parse(args[2]); !ok {
		return opt, errs.NotInteger
	}
	if opt.from, fail = parseIDEnd(tx, args[0], false); fail.IsError() {
		return opt, fail
	}
	if opt.to, fail = parseIDEnd(tx, args[1], true); fail.IsError() {
		return opt, fail
	}
	if len(args) > 3 {
		opt.one, opt.consumer = true, value.Name(args[3])
	}
	return opt, resp.Nil
}

func xpending(tx *exec.Tx, args [][]byte) resp.Value {
	var opt xpendingOptions
	if len(args) > 3 {
		var fail resp.Value
		if opt, fail = parseXPending(tx, args[3:]); fail.IsError() {
			return fail
		}
	}
	_, g, fail := pendingAt(tx, args[1], args[2])
	switch {
	case fail.IsError():
		return fail
	case len(args) == 3:
		return pendingSummary(tx, g)
	}
	tx.Charge(value.ConsumerLook + cost.Made(len(opt.consumer)))
	reply := tx.NewReply(1)
	found := []resp.Value{}
	look := func(id value.StreamID, d *value.Delivery) bool {
		if opt.to.Less(id) || int64(len(found)) >= opt.count {
			return false
		}
		tx.Charge(cost.Element)
		if idle := d.Idle(tx.Now); opt.minIdle == 0 || idle >= opt.minIdle {
			if idle = max(0, idle); d.Turn > 0 {
				idle = -1
			}
			reply.Take(5, idText+len(d.To))
			found = append(found, resp.List(resp.Str(id.String()), resp.Str(string(d.To)), resp.Int(idle), resp.Int(d.Count)))
		}
		return true
	}
	if !opt.one {
		g.Pending.Each(opt.from, look)
	} else if c := g.Consumers.Get(opt.consumer); c != nil {
		c.Pending.Each(opt.from, func(id value.StreamID, _ *struct{}) bool {
			tx.Charge(cost.Lookup)
			return look(id, g.Pending.Get(id))
		})
	}
	return resp.List(found...)
}

// pendingSummary is XPENDING without a range.
func pendingSummary(tx *exec.Tx, g *value.Group) resp.Value {
	if g.Pending.Len() == 0 {
		return resp.List(resp.Int(0), resp.Nil, resp.Nil, resp.Value{Kind: resp.NullArray})
	}
	first, _, _ := g.Pending.Seek(value.StreamID{})
	reply := tx.NewReply(5)
	var consumers []resp.Value
	g.Consumers.Each("", func(name value.Name, c *value.Consumer) bool {
		tx.Charge(cost.Element)
		if c.Pending.Len() > 0 {
			reply.Take(3, len(name)+idText)
			consumers = append(consumers, resp.Strs(string(name), num.Format(int64(c.Pending.Len()))))
		}
		return true
	})
	return resp.List(resp.Int(int64(g.Pending.Len())), resp.Str(first.String()), resp.Str(g.Pending.Last().String()), resp.List(consumers...))
}
