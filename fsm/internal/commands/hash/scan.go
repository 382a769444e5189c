package hash

import (
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/elements"
	"github.com/trivetdb/trivet/fsm/internal/commands/syntax"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

func hscan(tx *exec.Tx, args [][]byte) resp.Value {
	var h View
	find := func() (value.Container, *value.Dict[string], resp.Value) {
		var ok bool
		var fail resp.Value
		switch h, ok, fail = At(tx, args[1]); {
		case !ok:
			return nil, nil, fail
		case h.timed != nil:
			return h.timed, &h.Dict, fail
		}
		return h.Hash, &h.Dict, fail
	}
	own := ""
	if tx.Has(level.NoValues) {
		own = "NOVALUES"
	}
	return elements.Scan(tx, args, own, find, 2, func(to []resp.Value, r *exec.Reply, e *value.Entry[string], opt *syntax.ScanOptions) []resp.Value {
		switch {
		case h.timed != nil && h.expired(e.Key):
			return to
		case opt.NoValues:
			return append(to, r.More(e.Key))
		}
		return append(to, r.More(e.Key), r.More(e.Val))
	})
}

func hrandField(tx *exec.Tx, args [][]byte) resp.Value {
	if len(args) == 2 {
		h, ok, fail := At(tx, args[1])
		if !ok {
			return fail
		}
		tx.Charge(cost.Lookup)
		return resp.Str(h.All(tx).At(tx.Random(h.Size())).Key)
	}
	count, each, fail := elements.ParseDraws(args[2:], "WITHVALUES")
	if fail.IsError() {
		return fail
	}
	view, ok, fail := At(tx, args[1])
	if !ok {
		return exec.OrEmpty(fail)
	}
	h, withValues := view.All(tx), each == 2
	n, reply, fail := elements.ChargeDraws(tx, h.Size(), count, each)
	if fail.IsError() {
		return fail
	}
	drawn := make([]resp.Value, 0, n*each)
	elements.Draw(tx, h.Size(), count, func(place int) {
		e := h.Load(place, tx.Loading)
		drawn = append(drawn, reply.Str(e.Key))
		if withValues {
			drawn = append(drawn, reply.Str(e.Val))
		}
	})
	if withValues {
		return resp.Couples(drawn...)
	}
	return resp.List(drawn...)
}
