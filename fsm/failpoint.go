//go:build failpoint

package fsm

import (
	"slices"
	"strings"

	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/resp"
)

// Break injects a bug into the state, to see that tests find it. It returns false for an
// unknown failpoint:
//
//	forget=NAME   a command is answered, and has no effect
//	repeat=NAME   a command has its effect twice
//	stale=NAME    a read in a transaction gets the reply that the one before it got
//	watch         a transaction is applied though a watched key has changed
//	delivered     what is popped counts as delivered at once
//	early-expiry  GET hides keys half a second early
//	undone-expiry the same, but only now and then
//	flip=WORD     SET changes one byte of the value if the key is flip:WORD
//
// The first three do so in one of eight log entries. It is called before the state is
// used, and exists in no other build.
func Break(failpoint string) bool {
	what, name, _ := strings.Cut(failpoint, "=")
	switch what {
	case "flip":
		exec.Lookup("SET").Run = flipping("flip:"+name, exec.Lookup("SET").Run)
		return true
	case "watch":
		name = "TX|WATCH"
	case "delivered":
		name = "TX|POP"
	case "early-expiry", "undone-expiry":
		name = "GET"
	}
	wrap, c := failpoints[what], exec.Lookup(name)
	if wrap == nil || c == nil {
		return false
	}
	c.Run = wrap(c.Run)
	return true
}

type handler = func(*Tx, [][]byte) resp.Value

var failpoints = map[string]func(handler) handler{
	"forget": sometimes(func(tx *Tx, args [][]byte, do handler) resp.Value {
		before := tx.Store().Save()
		v := do(tx, args)
		tx.Store().Measure()
		tx.Store().Rollback(&before)
		tx.Store().DropOutbox(before.Mark)
		return v
	}),
	"repeat": sometimes(func(tx *Tx, args [][]byte, do handler) resp.Value {
		v := do(tx, args)
		do(tx, args)
		return v
	}),
	"stale": func(do handler) handler {
		replies := map[string]resp.Value{}
		return func(tx *Tx, args [][]byte) resp.Value {
			v := do(tx, args)
			if !tx.Write {
				return v
			}
			was, ok := replies[string(args[1])]
			replies[string(args[1])] = v
			if ok && tx.Store().Keys.Index%8 == 0 {
				return was
			}
			return v
		}
	},
	"watch": func(handler) handler { return func(*Tx, [][]byte) resp.Value { return resp.OK } },
	"delivered": func(do handler) handler {
		return func(tx *Tx, args [][]byte) resp.Value {
			before := tx.Store().Deliveries
			v := do(tx, args)
			tx.Store().Deliveries = before
			return v
		}
	},
	"early-expiry": func(do handler) handler {
		return func(tx *Tx, args [][]byte) resp.Value {
			tx.Now += 500
			return do(tx, args)
		}
	},
	"undone-expiry": func(do handler) handler {
		return func(tx *Tx, args [][]byte) resp.Value {
			tx.Now += 500 * (tx.Now / 64 % 2)
			return do(tx, args)
		}
	},
}

// sometimes makes f run a command in one of eight entries.
func sometimes(f func(tx *Tx, args [][]byte, do handler) resp.Value) func(handler) handler {
	return func(do handler) handler {
		return func(tx *Tx, args [][]byte) resp.Value {
			if tx.Store().Keys.Index%8 != 0 {
				return do(tx, args)
			}
			return f(tx, args, do)
		}
	}
}

// flipping makes SET store another last byte under one key. Nodes that are given different
// keys diverge when a client sets one of them.
func flipping(key string, set handler) handler {
	return func(tx *Tx, args [][]byte) resp.Value {
		if last := len(args[2]) - 1; string(args[1]) == key && last >= 0 {
			args = slices.Clone(args)
			args[2] = slices.Clone(args[2]) // the original belongs to the log entry
			args[2][last] ^= 1
		}
		return set(tx, args)
	}
}
