package list

import (
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/syntax"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/notify"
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
	if ok, fail := hasJobs(tx, from); !ok {
		return fail
	}
	if _, _, fail := At(tx, to); fail.IsError() {
		return fail
	}
	tx.Charge(2 * cost.Push)
	d, _ := exec.Change[*value.List](tx, from, keyspace.List)
	s := d.Pop(fromFront)
	tx.NoteHead(fromFront)
	tx.TrackMove(from, fromFront, s, to, toFront)
	if string(from) != string(to) {
		d, _ = exec.Change[*value.List](tx, to, keyspace.List)
	}
	d.Push(s, toFront)
	tx.Notify(notify.List, notify.Pushed(toFront), to)
	tx.Notify(notify.List, notify.Popped(fromFront), from)
	tx.DropEmpty(from)
	return resp.Str(s)
}

func lmpop(tx *exec.Tx, args [][]byte) resp.Value {
	keys, end, count, fail := syntax.MultiPop(args[1:], tx.Has(level.Redis8Arguments), "LEFT", "RIGHT")
	if fail.IsError() {
		return fail
	}
	for _, key := range keys {
		ok, fail := hasJobs(tx, key)
		switch {
		case fail.IsError():
			return fail
		case ok:
			return resp.List(resp.Str(string(key)), resp.List(popList(tx, key, count, end == 0)...))
		}
	}
	return resp.Value{Kind: resp.NullArray}
}
