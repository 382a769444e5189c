package keys

import (
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/elements"
	"github.com/trivetdb/trivet/fsm/internal/commands/syntax"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/resp"
)

var errNoFreq = resp.Err("ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please note that when switching between policies at runtime LRU and LFU data will take some time to adjust.")

// encodingLook is the steps of checking as many elements as a compact encoding may have.
const encodingLook = elements.MaxFields * cost.Element

func objectEncoding(tx *exec.Tx, args [][]byte) resp.Value {
	o := tx.Peek(args[2])
	if o == nil {
		return resp.Nil
	}
	tx.Charge(encodingLook)
	return resp.Str(elements.Encoding(o))
}

// ifExists returns the function of a subcommand of OBJECT that has the same reply for all keys.
func ifExists(reply resp.Value) exec.Func {
	return func(tx *exec.Tx, args [][]byte) resp.Value {
		if tx.Peek(args[2]) == nil {
			return resp.Nil
		}
		return reply
	}
}

func objectHelp(*exec.Tx, [][]byte) resp.Value {
	return resp.List(
		resp.Status("OBJECT <subcommand> <key>. Subcommands are:"),
		resp.Status("ENCODING: the encoding that Redis would use for the value."),
		resp.Status("REFCOUNT: the number of references to the value, always 1."),
		resp.Status("IDLETIME: the seconds since the value was used, always 0."),
		resp.Status("FREQ: how often the value is used, which is not counted."),
		resp.Status("HELP: this text."),
	)
}

// chargeBytes charges for Object.Bytes, which encodes a classic value each time.
func chargeBytes(tx *exec.Tx, o *keyspace.Object) {
	if v, ok := o.Held().(resp.Value); ok {
		chargeNested(tx, &v)
	}
}

func chargeNested(tx *exec.Tx, v *resp.Value) {
	tx.Charge(cost.Element + cost.Made(len(v.Str)))
	for i := range v.Elems {
		chargeNested(tx, &v.Elems[i])
	}
}

// memoryUsage returns a key's size as maxmemory counts it. It ignores SAMPLES, since the
// size is known.
func memoryUsage(tx *exec.Tx, args [][]byte) resp.Value {
	for rest := args[3:]; len(rest) > 0; rest = rest[2:] {
		if len(rest) == 1 || !resp.Is(rest[0], "SAMPLES") {
			return errs.Syntax
		}
		if _, fail := syntax.AtLeast(rest[1], 0, errs.Syntax); fail.IsError() {
			return fail
		}
	}
	o := tx.Peek(args[2])
	if o == nil {
		return resp.Nil
	}
	chargeBytes(tx, o)
	return resp.Int(int64(keyspace.KeyOverhead + len(args[2]) + o.Bytes()))
}
