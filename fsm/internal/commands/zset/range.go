package zset

import (
	"strings"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/syntax"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

var (
	errScoreRange = resp.Err("ERR min or max is not a float")
	errLexRange   = resp.Err("ERR min or max not valid string range item")
	errRangeLimit = resp.Err("ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX")
	errRangeLex   = resp.Err("ERR syntax error, WITHSCORES not supported in combination with BYLEX")
)

// A rangeKind says how to read the ends of a range.
type rangeKind uint8

const (
	byRank rangeKind = iota
	byScore
	byLex
)

// A rangeQuery has the options of ZRANGE and similar commands.
type rangeQuery struct {
	kind          rangeKind
	back          bool
	scores        bool  // in the reply
	offset, limit int64 // a limit of -1 means none
}

// parseOptions reads the options. Only plain commands, those without kind and direction in
// their names, take these as options. WITHSCORES is not allowed with store.
func (q *rangeQuery) parseOptions(args [][]byte, store bool) (fail resp.Value) {
	q.limit = -1
	plain := q.kind == byRank && !q.back
	anyKind, anyWay := plain, plain
	for len(args) > 0 {
		switch word := args[0]; {
		case !store && resp.Is(word, "WITHSCORES"):
			q.scores = true
		case resp.Is(word, "LIMIT") && len(args) >= 3:
			if q.offset, q.limit, fail = syntax.Interval(args[1:]); fail.IsError() {
				return fail
			}
			args = args[2:]
		case anyWay && resp.Is(word, "REV"):
			q.back, anyWay = true, false
		case anyKind && resp.Is(word, "BYLEX"):
			q.kind, anyKind = byLex, false
		case anyKind && resp.Is(word, "BYSCORE"):
			q.kind, anyKind = byScore, false
		default:
			return errs.Syntax
		}
		args = args[1:]
	}
	switch {
	case q.limit != -1 && q.kind == byRank:
		return errRangeLimit
	case q.scores && q.kind == byLex:
		return errRangeLex
	}
	return resp.Nil
}

// A rankRange returns the half-open range of ranks in a sorted set. Whatever the ends
// are, the members between them have successive ranks, so one path serves all commands
// for ranges.
type rankRange func(*value.SortedSet) (from, to int)

// parseRange reads the ends of a range.
func parseRange(kind rangeKind, low, high []byte) (rankRange, resp.Value) {
	switch kind {
	case byScore:
		l, ok1 := parseScoreBound(low)
		h, ok2 := parseScoreBound(high)
		if !ok1 || !ok2 {
			return nil, errScoreRange
		}
		return func(z *value.SortedSet) (int, int) { return z.ScoreRange(l, h) }, resp.Nil
	case byLex:
		l, ok1 := parseLexBound(low)
		h, ok2 := parseLexBound(high)
		if !ok1 || !ok2 {
			return nil, errLexRange
		}
		return func(z *value.SortedSet) (int, int) { return z.LexRange(l, h) }, resp.Nil
	}
	l, ok1 := num.Parse(low)
	h, ok2 := num.Parse(high)
	if !ok1 || !ok2 {
		return nil, errs.NotInteger
	}
	return func(z *value.SortedSet) (int, int) { return syntax.Clamp(l, h, z.Size()) }, resp.Nil
}

// find returns the sorted set at a key and the ranks that the query selects.
func (q *rangeQuery) find(tx *exec.Tx, key, start, stop []byte) (z *value.SortedSet, from, to int, fail resp.Value) {
	if q.back && q.kind != byRank {
		start, stop = stop, start
	}
	ranks, fail := parseRange(q.kind, start, stop)
	if fail.IsError() {
		return nil, 0, 0, fail
	}
	if z, fail = MembersAt(tx, key); fail.IsError() {
		return nil, 0, 0, fail
	}
	tx.Charge(2*cost.Lookup + cost.Read(len(start)+len(stop)))
	if q.kind == byLex {
		tx.Charge(z.SearchLex(len(start) + len(stop)))
	}
	from, to = ranks(z)
	switch {
	case q.back && q.kind == byRank:
		from, to = z.Size()-to, z.Size()-from
	case q.kind != byRank:
		from, to = q.cut(from, to)
	}
	return z, from, to, resp.Nil
}

// cut applies LIMIT. With a negative offset nothing is left, a negative limit means none.
func (q *rangeQuery) cut(from, to int) (int, int) {
	n := int64(to - from)
	if q.offset < 0 || q.offset >= n {
		return 0, 0
	}
	n -= q.offset
	if q.limit >= 0 {
		n = min(n, q.limit)
	}
	if q.back {
		to -= int(q.offset)
		return to - int(n), to
	}
	from += int(q.offset)
	return from, from + int(n)
}

// rangeReply returns the members in a range of ranks.
func rangeReply(tx *exec.Tx, z *value.SortedSet, from, to int, back, scores bool) resp.Value {
	n := to - from
	if scores {
		n *= 2
	}
	reply := tx.NewReply(n)
	elems := make([]resp.Value, 0, n)
	add := func(it value.Item) {
		if elems = append(elems, resp.Str(it.Member)); scores {
			elems = append(elems, resp.Float(it.Score))
		}
	}
	if tx.Write { // a request over its limit loads nothing
		z.Lengths(from, to, back, tx.Loading, func(bytes int) { reply.Take(0, bytes) })
		z.Each(from, to, back, add)
	} else { // a read can be interrupted only while it counts
		z.Walk(from, to, back, tx.Loading, func(it value.Item) {
			reply.Take(0, len(it.Member))
			add(it)
		})
	}
	if !scores {
		return resp.List(elems...)
	}
	return resp.Couples(elems...)
}

// listRange returns the function of ZRANGE, or of a command whose name says the kind or direction.
func listRange(kind rangeKind, back bool) exec.Func {
	return func(tx *exec.Tx, args [][]byte) resp.Value {
		q := rangeQuery{kind: kind, back: back}
		if fail := q.parseOptions(args[4:], false); fail.IsError() {
			return fail
		}
		z, from, to, fail := q.find(tx, args[1], args[2], args[3])
		if fail.IsError() {
			return fail
		}
		v := rangeReply(tx, z, from, to, q.back, q.scores)
		if tx.InScript && tx.PopID != 0 && from < to {
			cold := z.Listed(from, to, q.back, func(i int) string { return v.Elems[i*(len(v.Elems)/(to-from))].Str })
			tx.Listed = exec.Listing{Key: string(args[1]), From: from, To: to, Cold: cold}
		}
		return v
	}
}

func zrangestore(tx *exec.Tx, args [][]byte) resp.Value {
	q := rangeQuery{}
	if fail := q.parseOptions(args[5:], true); fail.IsError() {
		return fail
	}
	z, from, to, fail := q.find(tx, args[2], args[3], args[4])
	if fail.IsError() {
		return fail
	}
	tx.Missing(args[2])
	return StoreScored(tx, "zrangestore", args[1], itemsBetween(tx, z, from, to))
}

// itemsBetween returns the items in a range of ranks.
func itemsBetween(tx *exec.Tx, z *value.SortedSet, from, to int) []value.Item {
	tx.Charge(cost.Times(to-from, cost.Push))
	items := make([]value.Item, 0, max(0, to-from))
	z.Walk(from, to, false, tx.Loading, func(it value.Item) {
		tx.Hold(len(it.Member))
		items = append(items, it)
	})
	return items
}

// StoreScored stores a sorted set of items, which must be sorted, and replies with their
// number. Event is the notification to send.
func StoreScored(tx *exec.Tx, event string, key []byte, items []value.Item) resp.Value {
	if len(items) == 0 {
		if tx.Remove(key) {
			tx.NotifyDeleted(key)
		}
		return resp.Int(0)
	}
	tx.Charge(cost.Times(len(items), cost.Insert+cost.Lookup)) // cheaper than Rank, since they are sorted
	z := value.NewSortedSet(tx.Epoch())
	for _, it := range items {
		tx.Charge(cost.Read(len(it.Member)))
		z.Insert(it)
	}
	tx.Derives(keyspace.Key{DB: tx.DB, Name: string(key)})
	tx.Put(key, keyspace.New(keyspace.ZSet, z))
	tx.Notify(notify.ZSet, event, key)
	return resp.Int(int64(len(items)))
}

// removeRange returns the function of ZREMRANGEBYRANK or a similar command.
func removeRange(event string, kind rangeKind) exec.Func {
	return func(tx *exec.Tx, args [][]byte) resp.Value {
		q := rangeQuery{kind: kind, limit: -1}
		z, from, to, fail := q.find(tx, args[1], args[2], args[3])
		if fail.IsError() {
			return fail
		}
		tx.ChargeDropping(cost.Times(to-from, cost.Push))
		var items []value.Item
		if tx.TracksPop(args[1], tx.Listed.Covers(args[1], from, to), func() int { return z.RangeBytes(from, to) }) {
			items = z.Items(from, to, tx.Listed.Cold)
		}
		tx.Listed = exec.Listing{}
		removeRanks(tx, event, args[1], from, to, items)
		return resp.Int(int64(to - from))
	}
}

// countRange returns the function of ZCOUNT or ZLEXCOUNT.
func countRange(kind rangeKind) exec.Func {
	return func(tx *exec.Tx, args [][]byte) resp.Value {
		ranks, fail := parseRange(kind, args[2], args[3])
		if fail.IsError() {
			return fail
		}
		z, fail := MembersAt(tx, args[1])
		if fail.IsError() {
			return fail
		}
		if kind == byLex {
			tx.Charge(z.SearchLex(len(args[2]) + len(args[3])))
		} else {
			tx.Charge(2 * cost.Lookup)
		}
		from, to := ranks(z)
		return resp.Int(int64(to - from))
	}
}

// removeRanks removes a range of ranks from the sorted set at a key, and sends the event. Items are
// the members for Tx.TrackPop, or nil.
func removeRanks(tx *exec.Tx, event string, key []byte, from, to int, items []value.Item) {
	if from == to {
		return
	}
	tx.ChargeDropping(cost.Times(to-from, cost.Rank))
	z, _ := exec.Change[*value.SortedSet](tx, key, keyspace.ZSet)
	z.RemoveRanks(from, to)
	tx.Notify(notify.ZSet, event, key)
	tx.TrackPop(key, false, nil, items)
	tx.DropEmpty(key)
}

// ParseScore reads a score or weight as Redis does: like strtod, but without blanks, NaN
// or numbers out of range.
func ParseScore(arg []byte) (float64, bool) {
	f, fits, ok := syntax.Strtod(string(arg))
	return f, ok && fits && len(arg) > 0
}

// parseScoreBound is less strict than ParseScore, as in Redis: leading blanks are skipped,
// an empty string is 0, a number out of range becomes an infinity or zero, and a zero byte
// ends the number.
func parseScoreBound(arg []byte) (b value.ScoreBound, ok bool) {
	s := string(arg)
	if b.Open = strings.HasPrefix(s, "("); b.Open {
		s = s[1:]
	}
	s, _, _ = strings.Cut(s, "\x00")
	if s == "" {
		return b, true
	}
	b.Score, _, ok = syntax.Strtod(strings.TrimLeft(s, " \t\n\v\f\r"))
	return b, ok
}

func parseLexBound(arg []byte) (b value.LexBound, ok bool) {
	s := string(arg)
	switch {
	case s == "-":
		return value.LexBound{End: -1}, true
	case s == "+":
		return value.LexBound{End: 1}, true
	case s == "" || s[0] != '(' && s[0] != '[':
		return b, false
	}
	return value.LexBound{Member: s[1:], Open: s[0] == '('}, true
}
