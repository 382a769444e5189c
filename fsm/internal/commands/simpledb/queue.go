package simpledb

import (
	"math"
	"slices"
	"strings"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/list"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

func queueAt(tx *exec.Tx, key []byte) (d *value.List, ok bool, fail resp.Value) {
	return simpleView[*value.List](tx, key, keyspace.List)
}

// showElements returns the elements of a list in a half-open range.
func showElements(r *exec.Reply, d *value.List, from, to int) []resp.Value {
	r.Take(to-from, 0)
	r.Tx.Charge(d.Reach())
	list := make([]resp.Value, 0, to-from)
	if from < to {
		d.Each(from, func(i int, s string) bool {
			list = append(list, showPlain(r, s))
			return i+1 < to
		})
	}
	return list
}

// pushAll adds elements, encoded by AppendPlain, to one end of a queue.
func pushAll(tx *exec.Tx, key []byte, elems [][]byte, front bool) {
	tx.ChargeEach(elems, cost.Push)
	if len(elems) > 0 {
		d, _ := exec.Change[*value.List](tx, key, keyspace.List)
		for _, elem := range elems {
			d.Push(tx.Keep(elem), front)
		}
		tx.Notify(notify.List, notify.Pushed(front), key)
	}
	leaveEmpty(tx, key, keyspace.List)
}

// extend appends a value to a queue, or the elements of an array.
func extend(tx *exec.Tx, key, arg []byte) {
	elems := [][]byte{arg}
	if resp.PlainContainer(arg) {
		if v := plainArgument(tx, arg); v.Kind == resp.Array {
			elems = make([][]byte, len(v.Elems))
			for i, elem := range v.Elems {
				elems[i] = []byte(asPlain(tx, elem))
			}
		}
	}
	pushAll(tx, key, elems, false)
}

func simplePush(front bool) func(*exec.Tx, [][]byte) resp.Value {
	return onQueue(func(tx *exec.Tx, _ *value.List, _ bool, args [][]byte) resp.Value {
		pushAll(tx, args[1], args[2:], front)
		return resp.Int(int64(len(args) - 2))
	})
}

// simpleTake leaves an empty queue where Redis deletes the key, see leaveEmpty.
func simpleTake(front bool) func(*exec.Tx, [][]byte) resp.Value {
	return onQueue(func(tx *exec.Tx, d *value.List, ok bool, args [][]byte) resp.Value {
		elem := resp.Nil
		if ok {
			tx.Charge(cost.Push)
			i := 0
			if !front {
				i = d.Size() - 1
			}
			reply := tx.NewReply(1)
			elem = showPlain(&reply, d.At(i))
			d, _ = exec.Change[*value.List](tx, args[1], keyspace.List)
			d.Pop(front)
			tx.Notify(notify.List, notify.Popped(front), args[1])
		}
		leaveEmpty(tx, args[1], keyspace.List)
		return elem
	})
}

func simpleLLen(_ *exec.Tx, d *value.List, _ bool, _ [][]byte) resp.Value {
	return resp.Int(int64(d.Size()))
}

// onQueue gives a function the queue at argument 1, an empty one that must not be changed if
// there is none.
func onQueue(f func(tx *exec.Tx, d *value.List, there bool, args [][]byte) resp.Value) func(*exec.Tx, [][]byte) resp.Value {
	return func(tx *exec.Tx, args [][]byte) resp.Value {
		d, ok, fail := queueAt(tx, args[1])
		if fail.IsError() {
			return fail
		}
		if !ok {
			d = &value.List{}
		}
		return f(tx, d, ok, args)
	}
}

// parseIndex reads an index or None, as in a Python slice. An integer that exceeds an int64
// becomes the nearest one.
func parseIndex(tx *exec.Tx, arg []byte) (n int64, none, ok bool) {
	switch v := plainArgument(tx, arg); v.Kind {
	case resp.Integer:
		return v.Int, false, true
	case resp.BigNumber:
		if v.Str[0] == '-' {
			return math.MinInt64, false, true
		}
		return math.MaxInt64, false, true
	case resp.Null:
		return 0, true, true
	}
	return 0, false, false
}

// parseSlice converts a start and an end, both optional, to a range of indexes as Python does.
func parseSlice(tx *exec.Tx, ends [][]byte, size int) (from, to int, ok bool) {
	at := []int{0, size}
	for i, arg := range ends {
		n, none, ok := parseIndex(tx, arg)
		if !ok {
			return 0, 0, false
		}
		if none {
			continue
		}
		if n < 0 {
			n = max(n, -int64(size)) + int64(size)
		}
		at[i] = int(min(n, int64(size)))
	}
	return at[0], max(at[0], at[1]), true
}

// elementAt returns the index of an element for an argument, -1 if there is none.
func elementAt(tx *exec.Tx, d *value.List, arg []byte) (at int, ok bool) {
	n, none, ok := parseIndex(tx, arg)
	if !ok || none {
		return -1, false
	}
	if at, there := d.IndexOf(n); there {
		return at, true
	}
	return -1, true
}

func simpleLIndex(tx *exec.Tx, d *value.List, _ bool, args [][]byte) resp.Value {
	at, ok := elementAt(tx, d, args[2])
	switch {
	case !ok:
		return errUnhandled
	case at < 0:
		return resp.Nil
	}
	tx.Charge(d.Reach())
	reply := tx.NewReply(1)
	return showPlain(&reply, d.At(at))
}

func simpleLRange(tx *exec.Tx, d *value.List, _ bool, args [][]byte) resp.Value {
	if len(args) > 4 {
		return errUnhandled
	}
	from, to, ok := parseSlice(tx, args[2:], d.Size())
	if !ok {
		return errUnhandled
	}
	reply := tx.NewReply(0)
	return resp.List(showElements(&reply, d, from, to)...)
}

func simpleLSet(tx *exec.Tx, d *value.List, _ bool, args [][]byte) resp.Value {
	at, ok := elementAt(tx, d, args[2])
	switch {
	case !ok:
		return errUnhandled
	case at < 0:
		leaveEmpty(tx, args[1], keyspace.List)
		return resp.Int(0)
	}
	tx.Charge(d.Reach() + cost.Made(len(args[3])))
	d, _ = exec.Change[*value.List](tx, args[1], keyspace.List)
	d.Set(at, string(args[3]))
	tx.Notify(notify.List, "lset", args[1])
	return resp.Int(1)
}

func simpleLTrim(tx *exec.Tx, d *value.List, ok bool, args [][]byte) resp.Value {
	from, to, valid := parseSlice(tx, args[2:], d.Size())
	if !valid {
		return errUnhandled
	}
	if ok {
		tx.Charge(d.Reach() + min(to-from, d.Size()-(to-from)))
		d, _ = exec.Change[*value.List](tx, args[1], keyspace.List)
		d.Trim(from, to)
		tx.Notify(notify.List, "ltrim", args[1])
	}
	leaveEmpty(tx, args[1], keyspace.List)
	return resp.Int(int64(to - from))
}

func simpleRPopLPush(tx *exec.Tx, args [][]byte) resp.Value {
	_, ok, fail := queueAt(tx, args[1])
	if !fail.IsError() {
		_, _, fail = queueAt(tx, args[2])
	}
	if fail.IsError() {
		return fail
	}
	if ok {
		tx.Charge(2 * cost.Push)
		from, _ := exec.Change[*value.List](tx, args[1], keyspace.List)
		elem := from.PopBack()
		to, _ := exec.Change[*value.List](tx, args[2], keyspace.List)
		to.PushFront(elem)
		tx.Notify(notify.List, "rpop", args[1])
		tx.Notify(notify.List, "lpush", args[2])
	}
	var cutoff exec.Cutoff
	leaveNextEmpty(tx, &cutoff, args[1], keyspace.List)
	leaveNextEmpty(tx, &cutoff, args[2], keyspace.List)
	return exec.Bool(ok)
}

func simpleLFlush(tx *exec.Tx, d *value.List, ok bool, args [][]byte) resp.Value {
	n := d.Size()
	if ok {
		d, _ = exec.Change[*value.List](tx, args[1], keyspace.List)
		d.Trim(0, 0)
		tx.Notify(notify.List, "ltrim", args[1])
	}
	leaveEmpty(tx, args[1], keyspace.List)
	return resp.Int(int64(n))
}

func simpleLRem(tx *exec.Tx, d *value.List, ok bool, args [][]byte) resp.Value {
	if ok {
		s := string(args[2])
		if resp.PlainContainer(args[2]) {
			s = sameAs(tx, d, identity(tx, plainArgument(tx, args[2])), s)
		}
		found := list.FindToRemove(tx, d, s, 1, false)
		if ok = found.Count > 0; ok {
			d, _ = exec.Change[*value.List](tx, args[1], keyspace.List)
			d.RemoveEqualFrom(s, found.First, 1, false)
			tx.Notify(notify.List, "lrem", args[1])
		}
	}
	leaveEmpty(tx, args[1], keyspace.List)
	return exec.Bool(ok)
}

// sameAs returns the first element with the wanted identity, or otherwise.
func sameAs(tx *exec.Tx, d *value.List, want, otherwise string) string {
	d.Each(0, func(_ int, s string) bool {
		tx.Charge(cost.Element)
		if !resp.PlainContainer([]byte(s[:min(len(s), 2)])) || identity(tx, plainArgument(tx, []byte(s))) != want {
			return true
		}
		otherwise = s
		return false
	})
	return otherwise
}

// identity returns the same string for all values that Python considers equal:
// dictionaries and sets in any order.
func identity(tx *exec.Tx, v resp.Value) string {
	step := 1
	switch v.Kind {
	case resp.Array, resp.Set:
	case resp.Map:
		step = 2
	default:
		return asPlain(tx, v)
	}
	parts, size := make([]string, 0, len(v.Elems)/step), 0
	for i := 0; i+step <= len(v.Elems); i += step {
		part := ""
		for _, elem := range v.Elems[i : i+step] {
			id := identity(tx, elem)
			part += num.Format(int64(len(id))) + ":" + id
		}
		tx.Charge(cost.Push + cost.Made(len(part)))
		size += len(part)
		parts = append(parts, part)
	}
	if v.Kind != resp.Array {
		tx.Charge(cost.Sort(len(parts), size))
		slices.Sort(parts)
	}
	tx.Charge(cost.Made(size))
	return string([]byte{0, byte(v.Kind)}) + strings.Join(parts, "")
}
