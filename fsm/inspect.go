package fsm

import (
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

var errNoFreq = resp.Err("ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please note that when switching between policies at runtime LRU and LFU data will take some time to adjust.")

// The limits of Redis's compact encodings.
const (
	maxEmbedded = 44      // bytes of a string
	maxFields   = 512     // of a hash
	maxPacked   = 64      // bytes of an element of a hash, set or sorted set
	maxListPack = 8 << 10 // bytes of a list's listpack
)

// encodingOf returns the encoding that Redis would use. HSCAN and its kin depend on
// it (see listed), also in scripts that write, so it can only change with the level.
func encodingOf(o *keyspace.Object) string {
	if o.Kind == keyspace.String && o.Bytes() > maxEmbedded {
		return "raw" // without loading it
	}
	switch v := o.Value().(type) {
	case *value.List:
		return listEncoding(v)
	case *value.Hash:
		return packed(v.Size(), v.Size() <= maxFields, "hashtable", v.Sizes)
	case *value.ExpiringHash:
		if name := packed(v.Size(), v.Size() <= maxFields, "hashtable", v.Sizes); name != "listpack" {
			return name
		}
		return "listpackex"
	case *value.Set:
		if v.Integers() {
			return "intset"
		}
		return packed(v.Size(), v.InOrder(), "hashtable", v.Sizes)
	case *value.SortedSet:
		return packed(v.Size(), v.Size() <= value.MaxSmall, "skiplist", v.Sizes)
	case *value.Stream:
		return "stream"
	case resp.Value, *value.LongString:
		return "raw"
	}
	if _, ok := o.Integer(); ok {
		return "int"
	}
	if o.Bytes() <= maxEmbedded {
		return "embstr"
	}
	return "raw"
}

// packed returns "listpack" if the container is small and none of its elements is too
// long, else large.
func packed(n int, small bool, large string, sizes func(n int, f func(key, val int))) string {
	if !small {
		return large
	}
	name := "listpack"
	sizes(n, func(key, val int) {
		if key > maxPacked || val > maxPacked {
			name = large
		}
	})
	return name
}

func listEncoding(d *value.List) string {
	if d.FitsListpack(maxListPack) {
		return "listpack"
	}
	return "quicklist"
}

// encodingLook is the steps of checking as many elements as a compact encoding may have.
const encodingLook = maxFields * cost.Element

func objectEncoding(tx *exec.Tx, args [][]byte) resp.Value {
	o := tx.Peek(args[2])
	if o == nil {
		return resp.Nil
	}
	tx.Charge(encodingLook)
	return resp.Str(encodingOf(o))
}

func objectRefCount(tx *exec.Tx, args [][]byte) resp.Value {
	if tx.Peek(args[2]) == nil {
		return resp.Nil
	}
	return resp.Int(1)
}

func objectIdleTime(tx *exec.Tx, args [][]byte) resp.Value {
	if tx.Peek(args[2]) == nil {
		return resp.Nil
	}
	return resp.Int(0)
}

func objectFreq(tx *exec.Tx, args [][]byte) resp.Value {
	if tx.Peek(args[2]) == nil {
		return resp.Nil
	}
	return errNoFreq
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

// chargeBytes charges for object.bytes, which encodes a classic value each time.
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
		n, ok := num.Parse(rest[1])
		switch {
		case !ok:
			return errs.NotInteger
		case n < 0:
			return errs.Syntax
		}
	}
	o := tx.Peek(args[2])
	if o == nil {
		return resp.Nil
	}
	chargeBytes(tx, o)
	return resp.Int(int64(keyspace.KeyOverhead + len(args[2]) + o.Bytes()))
}
