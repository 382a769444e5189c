package blocking

import (
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/syntax"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/resp"
)

// A Parser returns what a command waits for, or the error reply to its arguments.
type Parser = func(args [][]byte) (exec.Wait, resp.Value)

// KeysThenTimeout parses: key [key ...] timeout.
func KeysThenTimeout(kind exec.WaitKind) func([][]byte) (exec.Wait, resp.Value) {
	return func(args [][]byte) (exec.Wait, resp.Value) {
		last := len(args) - 1
		ms, fail := syntax.Timeout(args[last])
		return exec.Wait{Keys: args[1:last], Kind: kind, Timeout: ms}, fail
	}
}

// timeoutThenCount parses: timeout numkeys key [key ...] where [COUNT count].
func timeoutThenCount(kind exec.WaitKind, wheres ...string) func([][]byte) (exec.Wait, resp.Value) {
	return func(args [][]byte) (w exec.Wait, fail resp.Value) {
		keys, _, _, fail := syntax.MultiPop(args[2:], true, wheres...)
		if fail.IsError() {
			return w, fail
		}
		ms, fail := syntax.Timeout(args[1])
		return exec.Wait{Keys: keys, Kind: kind, Timeout: ms}, fail
	}
}

// A popper serves a command from a key that has elements.
type popper = func(tx *exec.Tx, args [][]byte, key []byte) resp.Value

// NullArray is the reply of most blocking commands if no key has elements.
var NullArray = resp.Value{Kind: resp.NullArray}

// Attempt returns the function of a blocking command. Keys are tried in order, and the
// first one with elements is served. A key of another type is an error, but not for a
// client that has waited (TX|WOKEN): it goes on waiting, as in Redis.
func Attempt(parse Parser, pop popper, null resp.Value) exec.Func {
	return func(tx *exec.Tx, args [][]byte) resp.Value {
		w, fail := parse(args)
		if fail.IsError() {
			return fail
		}
		woken := tx.Woken
		tx.Woken = false
		for _, key := range w.Keys {
			tx.Charge(cost.Lookup + cost.Read(len(key)))
			switch kind := exec.WaitKindOf(tx.Keys().Live(key, tx.ExpiredBy())); {
			case kind == w.Kind && tx.Paused(key):
			case kind == w.Kind:
				v := pop(tx, args, key)
				tx.NoteTake()
				return v
			case kind != exec.WaitNone && !woken:
				return errs.WrongType
			}
		}
		return null
	}
}

// Pop returns the handler of a command that always waits.
func Pop(parse Parser, pop popper, rewrite exec.Rewriter) exec.Handler {
	return exec.Handler{Run: Attempt(parse, pop, NullArray), Rewrite: rewrite, Wait: parse}
}

// AsPop propagates the command that does not block, on the key that was served.
func AsPop(name string) exec.Rewriter {
	return func(tx *exec.Tx, _ [][]byte, reply resp.Value) {
		if reply.Kind != resp.NullArray {
			tx.Propagate(name, reply.Elems[0].Str)
		}
	}
}

// MultiPop returns the handler of the blocking form of LMPOP or ZMPOP, whose name, function and ends it takes.
func MultiPop(name string, run exec.Func, kind exec.WaitKind, ends ...string) exec.Handler {
	afterKeys := func(args [][]byte) [][]byte {
		n, _ := num.Parse(args[2])
		return args[3+n:]
	}
	h := Pop(timeoutThenCount(kind, ends...), func(tx *exec.Tx, args [][]byte, key []byte) resp.Value {
		return run(tx, append([][]byte{[]byte(name), []byte("1"), key}, afterKeys(args)...))
	}, func(tx *exec.Tx, args [][]byte, reply resp.Value) {
		if reply.Kind != resp.NullArray {
			tx.Propagate(name, "1", reply.Elems[0].Str, afterKeys(args))
		}
	})
	try := h.Run
	h.Run = func(tx *exec.Tx, args [][]byte) resp.Value {
		v := try(tx, args)
		if v.IsError() && v.Str == errs.Count.Str && !tx.Has(level.Redis8Arguments) {
			_, v = syntax.PopCount(afterKeys(args)[1:], false)
		}
		return v
	}
	return h
}
