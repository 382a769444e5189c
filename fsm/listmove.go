package fsm

import (
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

func rpoplpush(tx *exec.Tx, args [][]byte) resp.Value {
	return moveElement(tx, args[1], args[2], false, true)
}

// parseEnd reads LEFT or RIGHT.
func parseEnd(arg []byte) (front, ok bool) {
	front = resp.Is(arg, "LEFT")
	return front, front || resp.Is(arg, "RIGHT")
}

func lmove(tx *exec.Tx, args [][]byte) resp.Value {
	fromFront, ok1 := parseEnd(args[3])
	toFront, ok2 := parseEnd(args[4])
	if !ok1 || !ok2 {
		return errs.Syntax
	}
	return moveElement(tx, args[1], args[2], fromFront, toFront)
}

// moveElement moves an element from one list to another, or within a list. Both types are
// checked before anything is removed.
func moveElement(tx *exec.Tx, from, to []byte, fromFront, toFront bool) resp.Value {
	if _, ok, fail := listAt(tx, from); !ok {
		return fail
	}
	if _, _, fail := listAt(tx, to); fail.IsError() {
		return fail
	}
	tx.Charge(2 * cost.Push)
	d, _ := exec.Change[*value.List](tx, from, keyspace.List)
	s := d.Pop(fromFront)
	if string(from) != string(to) {
		d, _ = exec.Change[*value.List](tx, to, keyspace.List)
	}
	d.Push(s, toFront)
	tx.Notify(notify.List, notify.Pushed(toFront), to)
	tx.Notify(notify.List, notify.Popped(fromFront), from)
	tx.DropEmpty(from)
	return resp.Str(s)
}

// numberOfKeys reads how many keys follow, as in LMPOP 2 a b.
func numberOfKeys(arg []byte) (int64, resp.Value) {
	if n, ok := num.Parse(arg); ok && n > 0 {
		return n, resp.Nil
	}
	return 0, errs.NumKeys
}

// parsePopCount reads the optional COUNT that ends LMPOP and its relatives. If more follows a count
// that is wrong, countFirst says which of the two is reported.
func parsePopCount(args [][]byte, countFirst bool) (int64, resp.Value) {
	switch {
	case len(args) == 0:
		return 1, resp.Nil
	case len(args) == 1 || !resp.Is(args[0], "COUNT"):
		return 0, errs.Syntax
	}
	count, ok := num.Parse(args[1])
	switch {
	case (!ok || count < 1) && (countFirst || len(args) == 2):
		return 0, errs.Count
	case len(args) > 2:
		return 0, errs.Syntax
	}
	return count, resp.Nil
}

func lmpop(tx *exec.Tx, args [][]byte) resp.Value {
	n, fail := numberOfKeys(args[1])
	if fail.IsError() {
		return fail
	}
	if n >= int64(len(args)-2) {
		return errs.Syntax
	}
	keys, rest := args[2:2+n], args[2+n:]
	front, ok := parseEnd(rest[0])
	if !ok {
		return errs.Syntax
	}
	count, fail := parsePopCount(rest[1:], tx.Has(level.Redis8Arguments))
	if fail.IsError() {
		return fail
	}
	for _, key := range keys {
		_, ok, fail := listAt(tx, key)
		switch {
		case fail.IsError():
			return fail
		case ok:
			return resp.List(resp.Str(string(key)), resp.List(popList(tx, key, count, front)...))
		}
	}
	return resp.Value{Kind: resp.NullArray}
}
