package zset

import (
	"slices"
	"strconv"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/elements"
	"github.com/trivetdb/trivet/fsm/internal/commands/syntax"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// jobsAt is MembersAt for a pop, which finds nothing at a paused key.
func jobsAt(tx *exec.Tx, key []byte) (*value.SortedSet, resp.Value) {
	z, fail := MembersAt(tx, key)
	if tx.Paused(key) {
		z = noMembers
	}
	return z, fail
}

// takeScored removes and returns up to count items at one end of the sorted set at a key.
func takeScored(tx *exec.Tx, key []byte, z *value.SortedSet, count int64, highest bool) []value.Item {
	n := z.Size()
	count = min(count, int64(n))
	from, to, event := 0, int(count), "zpopmin"
	if highest {
		from, to, event = n-to, n, "zpopmax"
	}
	if count > 1 && tx.Terms.Waits {
		tx.ExpectPop(key, z.RangeBytes(from, to))
	}
	items := itemsBetween(tx, z, from, to)
	chargeScored(tx, items, 3) // before they are removed; at most three values for each
	if highest {
		slices.Reverse(items)
	}
	removeRanks(tx, event, key, from, to, items)
	return items
}

// chargeScored charges for a reply with that many values per item.
func chargeScored(tx *exec.Tx, items []value.Item, values int) {
	tx.Release()
	reply := tx.NewReply(len(items) * values)
	for i := range items {
		reply.Take(0, len(items[i].Member))
	}
}

// couples returns members and scores alternately.
func couples(items []value.Item) []resp.Value {
	elems := make([]resp.Value, 0, 2*len(items))
	for _, it := range items {
		elems = append(elems, resp.Str(it.Member), resp.Float(it.Score))
	}
	return elems
}

// listOf returns the members of items.
func listOf(items []value.Item) resp.Value {
	elems := make([]resp.Value, 0, len(items))
	for _, it := range items {
		elems = append(elems, resp.Str(it.Member))
	}
	return resp.List(elems...)
}

func zpopmin(tx *exec.Tx, args [][]byte) resp.Value { return zpop(tx, args, false) }
func zpopmax(tx *exec.Tx, args [][]byte) resp.Value { return zpop(tx, args, true) }

func zpop(tx *exec.Tx, args [][]byte, highest bool) resp.Value {
	if len(args) > 3 {
		return errs.Syntax
	}
	count := int64(1)
	if len(args) == 3 {
		var ok bool
		if count, ok = num.Parse(args[2]); !ok || count < 0 {
			return errs.Positive
		}
	}
	z, fail := jobsAt(tx, args[1])
	if fail.IsError() {
		return fail
	}
	elems := couples(takeScored(tx, args[1], z, count, highest))
	if len(args) == 3 {
		return resp.Couples(elems...)
	}
	return resp.List(elems...)
}

func zmpop(tx *exec.Tx, args [][]byte) resp.Value {
	keys, end, count, fail := syntax.MultiPop(args[1:], tx.Has(level.Redis8Arguments), "MIN", "MAX")
	if fail.IsError() {
		return fail
	}
	for _, key := range keys {
		z, fail := jobsAt(tx, key)
		if fail.IsError() {
			return fail
		}
		if z.Size() == 0 {
			continue
		}
		items := takeScored(tx, key, z, count, end == 1)
		popped := make([]resp.Value, 0, len(items))
		for _, it := range items {
			popped = append(popped, resp.List(resp.Str(it.Member), resp.Float(it.Score)))
		}
		return resp.List(resp.Str(string(key)), resp.List(popped...))
	}
	return resp.Value{Kind: resp.NullArray}
}

// zscan walks the members in the order of their hashes, as scan does with keys. A set with
// a compact encoding in Redis is returned at once, in the order of the scores.
func zscan(tx *exec.Tx, args [][]byte) resp.Value {
	cursor, ok := syntax.Cursor(tx, args[2])
	if !ok {
		return errs.Cursor
	}
	z, fail := MembersAt(tx, args[1])
	if fail.IsError() {
		return fail
	}
	if z.Size() == 0 {
		return resp.List(resp.Str("0"), resp.List()) // without checking the options, as in Redis
	}
	opt, fail := syntax.ParseScanOptions(tx, args[3:], "")
	if fail.IsError() {
		return fail
	}
	reply := tx.NewReply(2)
	listed := elements.ScansWhole(tx, z, z.Size() <= value.MaxSmall)
	if listed {
		opt.Count = z.Size()
	}
	elems, next := elements.NewScanReply(&reply, opt, z.Size(), 2), uint64(0)
	show := func(it value.Item) {
		tx.Charge(cost.Element)
		if !opt.Matching || tx.Matches(opt.Match, it.Member) {
			tx.Charge(cost.Lookup) // for formatting the score
			score := resp.AppendFloat(nil, it.Score)
			elems = append(elems, reply.More(it.Member), reply.More(string(score)))
		}
	}
	if listed {
		z.Each(0, z.Size(), false, show)
	} else {
		next = z.Scan(cursor, opt.Count, tx.Loading, show)
	}
	return resp.List(resp.Str(strconv.FormatUint(next, 10)), resp.List(elems...))
}

func zrandmember(tx *exec.Tx, args [][]byte) resp.Value {
	if len(args) == 2 {
		z, fail := MembersAt(tx, args[1])
		if fail.IsError() || z.Size() == 0 {
			return fail
		}
		tx.Charge(cost.Lookup)
		return resp.Str(z.At(tx.Random(z.Size())).Member)
	}
	count, each, fail := elements.ParseDraws(args[2:], "WITHSCORES")
	if fail.IsError() {
		return fail
	}
	z, fail := MembersAt(tx, args[1])
	if fail.IsError() || z.Size() == 0 {
		return exec.OrEmpty(fail)
	}
	n, reply, fail := elements.ChargeDraws(tx, z.Size(), count, each)
	if fail.IsError() {
		return fail
	}
	items := make([]value.Item, 0, n)
	elements.Draw(tx, z.Size(), count, func(rank int) {
		z.Walk(rank, rank+1, false, tx.Loading, func(it value.Item) {
			reply.Take(0, len(it.Member))
			items = append(items, it)
		})
	})
	if each == 2 {
		return resp.Couples(couples(items)...)
	}
	return listOf(items)
}

func popMember(highest bool) func(*exec.Tx, [][]byte, []byte) resp.Value {
	return func(tx *exec.Tx, _ [][]byte, key []byte) resp.Value {
		z, _ := MembersAt(tx, key)
		member := couples(takeScored(tx, key, z, 1, highest))
		return resp.List(append([]resp.Value{resp.Str(string(key))}, member...)...)
	}
}
