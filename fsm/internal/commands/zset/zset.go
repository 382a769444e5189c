package zset

import (
	"math"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// noMembers stands for a missing key. All states share it, so nobody may change it.
var noMembers = value.NewSortedSet(0)

var (
	errZaddNXXX = resp.Err("ERR XX and NX options at the same time are not compatible")
	errZaddGTLT = resp.Err("ERR GT, LT, and/or NX options at the same time are not compatible")
	errZaddIncr = resp.Err("ERR INCR option supports a single increment-element pair")
	errScoreNaN = resp.Err("ERR resulting score is not a number (NaN)")
)

// MembersAt returns the sorted set at a key, an empty one if there is none. It must not be
// changed.
func MembersAt(tx *exec.Tx, key []byte) (*value.SortedSet, resp.Value) {
	z, ok, fail := exec.View[*value.SortedSet](tx, key, keyspace.ZSet)
	if !ok {
		z = noMembers
	}
	return z, fail
}

// AddOptions are the options of ZADD.
type AddOptions struct{ NX, XX, gt, lt, CH, incr bool }

// Flag returns the field for an option, or nil.
func (o *AddOptions) Flag(word []byte) *bool {
	switch {
	case resp.Is(word, "NX"):
		return &o.NX
	case resp.Is(word, "XX"):
		return &o.XX
	case resp.Is(word, "GT"):
		return &o.gt
	case resp.Is(word, "LT"):
		return &o.lt
	case resp.Is(word, "CH"):
		return &o.CH
	case resp.Is(word, "INCR"):
		return &o.incr
	}
	return nil
}

// parseZaddOptions returns the options and the scores and members after them.
func parseZaddOptions(args [][]byte) (opt AddOptions, pairs [][]byte, fail resp.Value) {
	for len(args) > 0 {
		flag := opt.Flag(args[0])
		if flag == nil {
			break
		}
		*flag = true
		args = args[1:]
	}
	switch {
	case len(args) == 0 || len(args)%2 == 1:
		return opt, nil, errs.Syntax
	case opt.NX && opt.XX:
		return opt, nil, errZaddNXXX
	case opt.gt && opt.NX, opt.lt && opt.NX, opt.gt && opt.lt:
		return opt, nil, errZaddGTLT
	case opt.incr && len(args) > 2:
		return opt, nil, errZaddIncr
	}
	return opt, args, resp.Nil
}

// allow reports whether a member may get a score. Old is its present score, if it exists.
func (o *AddOptions) allow(old float64, exists bool, score float64) bool {
	if !exists {
		return !o.XX
	}
	return !(o.NX || o.gt && score <= old || o.lt && score >= old)
}

func zadd(tx *exec.Tx, args [][]byte) resp.Value {
	opt, pairs, fail := parseZaddOptions(args[2:])
	if fail.IsError() {
		return fail
	}
	return AddScored(tx, args[1], opt, pairs)
}

func zincrby(tx *exec.Tx, args [][]byte) resp.Value {
	opt := AddOptions{incr: true}
	if opt.Flag(args[2]) != nil && tx.Has(level.Redis8Arguments) { // Redis takes it for an option of ZADD
		return errs.Syntax
	}
	return AddScored(tx, args[1], opt, args[2:])
}

// AddScored runs ZADD with pairs of score and member. A score that stays the same is no
// change, and is not counted by CH.
func AddScored(tx *exec.Tx, key []byte, opt AddOptions, pairs [][]byte) resp.Value {
	tx.ChargeEach(pairs, cost.Rank/2)
	scores := make([]float64, 0, 8)
	for i := 0; i < len(pairs); i += 2 {
		score, ok := ParseScore(pairs[i])
		if !ok {
			return errs.NotFloat
		}
		scores = append(scores, score)
	}
	z, fail := MembersAt(tx, key)
	if fail.IsError() {
		return fail
	}
	event := "zadd"
	if opt.incr {
		event = "zincr"
	}
	added, updated, sum := int64(0), int64(0), resp.Nil
	for i, score := range scores {
		member := tx.Keep(pairs[2*i+1])
		old, exists := z.Score(member)
		if opt.incr && exists && !opt.NX {
			if score += old; math.IsNaN(score) {
				return errScoreNaN
			}
		}
		allowed := opt.allow(old, exists, score)
		if allowed && (!exists || score != old) {
			if added+updated == 0 { // do not mark the set as changed before this
				z, _ = exec.Change[*value.SortedSet](tx, key, keyspace.ZSet)
			}
			z.Put(member, score)
			if exists {
				updated++
			} else {
				added++
			}
		}
		if allowed {
			sum = resp.Float(score)
		}
	}
	if added+updated > 0 {
		tx.Notify(notify.ZSet, event, key)
	}
	switch {
	case opt.incr:
		return sum
	case opt.CH:
		return resp.Int(added + updated)
	}
	return resp.Int(added)
}

func zrem(tx *exec.Tx, args [][]byte) resp.Value {
	z, fail := MembersAt(tx, args[1])
	if fail.IsError() {
		return fail
	}
	tx.ChargeEach(args[2:], cost.Rank)
	var items []value.Item // if somebody asks for them
	removed := int64(0)
	for _, arg := range args[2:] {
		member := resp.Shared(arg) // not kept, and may be a large job
		score, ok := z.Score(member)
		if !ok {
			continue
		}
		if removed == 0 {
			z, _ = exec.Change[*value.SortedSet](tx, args[1], keyspace.ZSet)
		}
		if removed++; tx.PopID != 0 {
			it, _ := z.Find(member)
			items = append(items, it)
		}
		z.Remove(value.Item{Score: score, Member: member})
	}
	if removed > 0 {
		tx.Notify(notify.ZSet, "zrem", args[1])
		tx.TrackPop(args[1], false, nil, items)
		tx.DropEmpty(args[1])
	}
	return resp.Int(removed)
}

func zcard(tx *exec.Tx, args [][]byte) resp.Value {
	return tx.LengthAt(args[1], keyspace.ZSet)
}

// scoreAt returns the score of a member as a reply.
func scoreAt(z *value.SortedSet, member []byte) resp.Value {
	if score, ok := z.Score(resp.Shared(member)); ok {
		return resp.Float(score)
	}
	return resp.Nil
}

func zscore(tx *exec.Tx, args [][]byte) resp.Value {
	z, fail := MembersAt(tx, args[1])
	if fail.IsError() {
		return fail
	}
	tx.Charge(cost.Lookup + cost.Read(len(args[2])))
	return scoreAt(z, args[2])
}

func zmscore(tx *exec.Tx, args [][]byte) resp.Value {
	z, fail := MembersAt(tx, args[1])
	if fail.IsError() {
		return fail
	}
	tx.ChargeReply(len(args)-2, 0)
	tx.ChargeEach(args[2:], cost.Lookup)
	scores := make([]resp.Value, 0, len(args)-2)
	for _, member := range args[2:] {
		scores = append(scores, scoreAt(z, member))
	}
	return resp.List(scores...)
}

func zrank(tx *exec.Tx, args [][]byte) resp.Value    { return rankOf(tx, args, false) }
func zrevrank(tx *exec.Tx, args [][]byte) resp.Value { return rankOf(tx, args, true) }

func rankOf(tx *exec.Tx, args [][]byte, back bool) resp.Value {
	none := resp.Nil
	switch {
	case len(args) > 4 && back:
		return errs.Arity("zrevrank")
	case len(args) > 4:
		return errs.Arity("zrank")
	case len(args) == 4 && !resp.Is(args[3], "WITHSCORE"):
		return errs.Syntax
	case len(args) == 4:
		none = resp.Value{Kind: resp.NullArray}
	}
	z, fail := MembersAt(tx, args[1])
	if fail.IsError() {
		return fail
	}
	tx.Charge(2*cost.Lookup + 2*cost.Made(len(args[2])))
	score, ok := z.Score(string(args[2]))
	if !ok {
		return none
	}
	rank := z.Rank(value.Item{Score: score, Member: string(args[2])})
	if back {
		rank = z.Size() - 1 - rank
	}
	if len(args) == 4 {
		return resp.List(resp.Int(int64(rank)), resp.Float(score))
	}
	return resp.Int(int64(rank))
}
