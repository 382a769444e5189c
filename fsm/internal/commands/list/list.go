package list

import (
	"math"
	"strings"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/syntax"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

var errIndex = resp.Err("ERR index out of range")

// At returns the list at a key and whether there is one.
func At(tx *exec.Tx, key []byte) (d *value.List, ok bool, fail resp.Value) {
	return exec.View[*value.List](tx, key, keyspace.List)
}

// hasJobs reports whether a pop would find something at a key.
func hasJobs(tx *exec.Tx, key []byte) (ok bool, fail resp.Value) {
	_, ok, fail = At(tx, key)
	return ok && !tx.Paused(key), fail
}

// atFront reports whether a command such as LPUSH or RPOP is for the front.
func atFront(name []byte) bool { return name[0] == 'L' || name[0] == 'l' }

func push(tx *exec.Tx, args [][]byte) resp.Value {
	tx.ChargeEach(args[2:], cost.Push)
	d, fail := exec.Change[*value.List](tx, args[1], keyspace.List)
	if fail.IsError() {
		return fail
	}
	for _, arg := range args[2:] {
		d.Push(tx.Keep(arg), atFront(args[0]))
	}
	tx.Notify(notify.List, notify.Pushed(atFront(args[0])), args[1])
	return resp.Int(int64(d.Size()))
}

func pushExisting(tx *exec.Tx, args [][]byte) resp.Value {
	if _, ok, fail := At(tx, args[1]); !ok {
		return exec.OrZero(fail)
	}
	return push(tx, args)
}

func pop(tx *exec.Tx, args [][]byte) resp.Value {
	if len(args) > 3 {
		return errs.Arity(strings.ToLower(string(args[0])))
	}
	counted := len(args) == 3
	count := int64(1)
	if counted {
		var fail resp.Value
		if count, fail = syntax.Positive(args[2], errs.Positive); fail.IsError() {
			return fail
		}
	}
	ok, fail := hasJobs(tx, args[1])
	switch {
	case fail.IsError():
		return fail
	case !ok && counted:
		return resp.Value{Kind: resp.NullArray}
	case !ok:
		return resp.Nil
	}
	elems := popList(tx, args[1], count, atFront(args[0]))
	if counted {
		return resp.List(elems...)
	}
	return elems[0]
}

// popList removes and returns up to count elements of the list at key, which must exist.
func popList(tx *exec.Tx, key []byte, count int64, front bool) []resp.Value {
	if count == 0 {
		return nil
	}
	d := tx.Get(key).Value().(*value.List)
	n := int(min(count, int64(d.Size())))
	reply := tx.NewReply(n)
	tx.Charge(cost.Times(n, cost.Push))
	most := d.Bytes()
	if n > 1 && tx.Has(level.ClientShares) {
		most = d.EndBytes(n, front)
		tx.ExpectPop(key, most)
	}
	if most > reply.Left { // only then can the reply be too large; find out before removing anything
		chargeList(d, reply, n, front)
		tx.Release()
	}
	d = tx.Edit(key, tx.Get(key)).Value().(*value.List)
	elems := make([]resp.Value, n)
	for i := range elems {
		d.Announce(front, tx.Loading)
		s := d.Pop(front)
		reply.Take(0, len(s))
		elems[i].Kind, elems[i].Str = resp.Bulk, s
	}
	tx.Notify(notify.List, notify.Popped(front), key)
	tx.NoteHead(front)
	tx.TrackPop(key, front, elems, nil)
	tx.DropEmpty(key)
	return elems
}

// chargeList counts the bytes of n elements at one end in a reply.
func chargeList(d *value.List, r exec.Reply, n int, front bool) {
	if n == 1 { // the end is quicker to find than a position
		d.Announce(front, r.Tx.Loading)
		r.Take(0, len(d.End(front)))
		return
	}
	take := func(_ int, s string) bool {
		r.Take(0, len(s))
		n--
		return n > 0
	}
	if front { // called directly, or each pop would allocate r
		d.Walk(0, false, r.Tx.Loading, take)
	} else {
		d.Walk(d.Size()-1, true, r.Tx.Loading, take)
	}
}

func llen(tx *exec.Tx, args [][]byte) resp.Value {
	return tx.LengthAt(args[1], keyspace.List)
}

func lrange(tx *exec.Tx, args [][]byte) resp.Value {
	start, end, fail := syntax.Interval(args[2:])
	if fail.IsError() {
		return fail
	}
	d, ok, fail := At(tx, args[1])
	if !ok {
		return exec.OrEmpty(fail)
	}
	from, to := syntax.Clamp(start, end, d.Size())
	reply := tx.NewReply(to - from)
	tx.Charge(d.Reach())
	found := make([]resp.Value, 0, to-from)
	if from < to {
		d.Walk(from, false, tx.Loading, func(i int, s string) bool {
			found = append(found, reply.Str(s))
			return i+1 < to
		})
	}
	return resp.List(found...)
}

func lindex(tx *exec.Tx, args [][]byte) resp.Value {
	d, ok, fail := At(tx, args[1])
	if !ok {
		return fail
	}
	n, ok := num.Parse(args[2])
	if !ok {
		return errs.NotInteger
	}
	i, ok := d.IndexOf(n)
	if !ok {
		return resp.Nil
	}
	tx.Charge(d.Reach())
	return resp.Str(d.At(i))
}

func lset(tx *exec.Tx, args [][]byte) resp.Value {
	d, ok, fail := At(tx, args[1])
	if !ok {
		if fail.IsError() {
			return fail
		}
		return errs.NoSuchKey
	}
	n, ok := num.Parse(args[2])
	if !ok {
		return errs.NotInteger
	}
	i, ok := d.IndexOf(n)
	if !ok {
		return errIndex
	}
	tx.Charge(d.Reach() + cost.Made(len(args[3])))
	d, _ = exec.Change[*value.List](tx, args[1], keyspace.List)
	d.Set(i, string(args[3]))
	tx.Notify(notify.List, "lset", args[1])
	return resp.OK
}

// lrem looks for the element before it changes the list, so that the key does not count
// as changed without need.
func lrem(tx *exec.Tx, args [][]byte) resp.Value {
	n, ok := num.Parse(args[2])
	if !ok {
		return errs.NotInteger
	}
	if n == math.MinInt64 && tx.Has(level.Redis8Arguments) {
		return errs.Range
	}
	d, ok, fail := At(tx, args[1])
	if !ok {
		return exec.OrZero(fail)
	}
	limit := d.Size()
	if n != 0 && n != math.MinInt64 {
		limit = int(min(max(n, -n), int64(limit)))
	}
	s := resp.Shared(args[3]) // not kept, and may be a large job
	found := FindToRemove(tx, d, s, limit, n < 0)
	if found.Count == 0 {
		return resp.Int(0)
	}
	d, _ = exec.Change[*value.List](tx, args[1], keyspace.List)
	removed := d.RemoveEqualFrom(s, found.First, found.Count, n < 0)
	tx.Notify(notify.List, "lrem", args[1])
	tx.DropEmpty(args[1])
	return resp.Int(int64(removed))
}

func ltrim(tx *exec.Tx, args [][]byte) resp.Value {
	start, end, fail := syntax.Interval(args[2:])
	if fail.IsError() {
		return fail
	}
	d, ok, fail := At(tx, args[1])
	if !ok {
		if fail.IsError() {
			return fail
		}
		return resp.OK
	}
	from, to := syntax.Clamp(start, end, d.Size())
	tx.Charge(d.Reach() + min(to-from, d.Size()-(to-from)))
	d, _ = exec.Change[*value.List](tx, args[1], keyspace.List)
	d.Trim(from, to)
	tx.Notify(notify.List, "ltrim", args[1])
	tx.DropEmpty(args[1])
	return resp.OK
}

func linsert(tx *exec.Tx, args [][]byte) resp.Value {
	after := resp.Is(args[2], "AFTER")
	if !after && !resp.Is(args[2], "BEFORE") {
		return errs.Syntax
	}
	d, ok, fail := At(tx, args[1])
	if !ok {
		return exec.OrZero(fail)
	}
	tx.Charge(d.Reach() + cost.Insert + cost.Made(len(args[3])+len(args[4])))
	i := findElem(tx, d, string(args[3]))
	if i < 0 {
		return resp.Int(-1)
	}
	if after {
		i++
	}
	d, _ = exec.Change[*value.List](tx, args[1], keyspace.List)
	d.Insert(i, string(args[4]))
	tx.Notify(notify.List, "linsert", args[1])
	return resp.Int(int64(d.Size()))
}
