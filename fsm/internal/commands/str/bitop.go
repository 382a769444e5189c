package str

import (
	"encoding/binary"
	"strings"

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

var errBitNot = resp.Err("ERR BITOP NOT must be called with a single source key.")

func bitOp(tx *exec.Tx, args [][]byte) resp.Value {
	do := bitOperationOf(args[1])
	switch {
	case do == 0, do > bitNot && !tx.Has(level.BitOperators):
		return errs.Syntax
	case do == bitNot && len(args) != 4:
		return errBitNot
	case do.firstApart() && len(args) < 5:
		return resp.Err("ERR BITOP " + bitOperations[do-1] + " must be called with at least two source keys.")
	}
	tx.Charge(cost.Times(len(args)-3, cost.Lookup))
	tx.Missing(args[3:]...)
	sources := make([]value.Text, 0, len(args)-3)
	size := 0
	for _, key := range args[3:] {
		t, _, fail := textAt(tx, key)
		if fail.IsError() {
			return fail
		}
		tx.Hold(t.Len())
		sources = append(sources, t)
		size = max(size, t.Len())
	}
	if size == 0 {
		if tx.Remove(args[2]) {
			tx.NotifyDeleted(args[2])
		}
		return resp.Int(0)
	}
	tx.Charge(cost.Times(len(sources), cost.Read(size)) + cost.Made(size))
	tx.Put(args[2], &keyspace.Object{Str: combineBits(sources, size, do)})
	tx.Notify(notify.String, "set", args[2])
	return resp.Int(int64(size))
}

// combineBits joins the sources. Shorter ones are padded with zeros. It works block by
// block, so that the only memory that grows with the sources is that of the result.
func combineBits(sources []value.Text, size int, do bitOperation) string {
	var all strings.Builder
	all.Grow(size)
	block := min(size, value.PartSize)
	words := (block + 7) / 8 * 8
	sum, next, twice := make([]byte, words), make([]byte, words), []byte(nil)
	if do == bitOne {
		twice = make([]byte, words)
	}
	for at := 0; at < size; at += block {
		first, rest, join := sources[0], sources[1:], do
		switch {
		case do.firstApart():
			first, rest, join = rest[0], rest[1:], bitOr
		case do == bitOne:
			join = bitOr
			clear(twice)
		}
		first.Fill(sum, at)
		for _, t := range rest {
			t.Fill(next, at)
			overlap(twice, sum, next)
			join.join(sum, next)
		}
		switch {
		case do.firstApart():
			sources[0].Fill(next, at)
			do.join(sum, next)
		case do == bitOne:
			do.join(sum, twice)
		case do == bitNot:
			do.join(sum, sum)
		}
		all.Write(sum[:min(block, size-at)])
	}
	return all.String()
}

// overlap sets the bits in twice that are set in both a and b, up to the length of twice.
func overlap(twice, a, b []byte) {
	for ; len(twice) >= 8; twice, a, b = twice[8:], a[8:], b[8:] {
		both := binary.LittleEndian.Uint64(a) & binary.LittleEndian.Uint64(b)
		binary.LittleEndian.PutUint64(twice, binary.LittleEndian.Uint64(twice)|both)
	}
}

// A bitOperation joins two words bit by bit.
type bitOperation byte

const (
	bitAnd bitOperation = iota + 1
	bitOr
	bitXor
	bitNot   // of the first word
	bitDiff  // in the first source and no other
	bitDiff1 // in another source but not the first
	bitAndOr // in the first source and another
	bitOne   // in exactly one source
)

// bitOperations are the names, in the order of the constants.
var bitOperations = []string{"AND", "OR", "XOR", "NOT", "DIFF", "DIFF1", "ANDOR", "ONE"}

// bitOperationOf returns 0 for an unknown word.
func bitOperationOf(word []byte) bitOperation {
	return bitOperation(1 + syntax.Index(word, bitOperations...))
}

// firstApart reports whether the other sources are joined first, and the first source then
// with the result.
func (do bitOperation) firstApart() bool { return do >= bitDiff && do <= bitAndOr }

// join joins b to sum. Both have the same length, a multiple of eight.
func (do bitOperation) join(sum, b []byte) {
	switch do {
	case bitAnd, bitAndOr:
		joinWords(sum, b, func(x, y uint64) uint64 { return x & y })
	case bitOr:
		joinWords(sum, b, func(x, y uint64) uint64 { return x | y })
	case bitXor:
		joinWords(sum, b, func(x, y uint64) uint64 { return x ^ y })
	case bitNot:
		joinWords(sum, b, func(x, _ uint64) uint64 { return ^x })
	case bitDiff:
		joinWords(sum, b, func(x, y uint64) uint64 { return y &^ x })
	case bitDiff1, bitOne:
		joinWords(sum, b, func(x, y uint64) uint64 { return x &^ y })
	}
}

// joinWords is short enough to be inlined together with its function.
func joinWords(sum, b []byte, join func(x, y uint64) uint64) {
	for i := 0; i+8 <= len(sum); i += 8 {
		word := sum[i : i+8]
		binary.LittleEndian.PutUint64(word, join(binary.LittleEndian.Uint64(word), binary.LittleEndian.Uint64(b[i:i+8])))
	}
}
