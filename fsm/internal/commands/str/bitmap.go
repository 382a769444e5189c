package str

import (
	"encoding/binary"
	"math/bits"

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

var (
	errBitOffset   = resp.Err("ERR bit offset is not an integer or out of range")
	errBitValue    = resp.Err("ERR bit is not an integer or out of range")
	errBitArgument = resp.Err("ERR The bit argument must be 1 or 0.")
)

// parseBit reads a bit, 0 or 1.
func parseBit(arg []byte) (bit, ok bool) {
	n, ok := num.Parse(arg)
	return n == 1, ok && n&^1 == 0
}

// parseBitOffset reads the offset of a bit. If width is not 0, #n means n fields of that
// width.
func parseBitOffset(arg []byte, width int64) (int64, bool) {
	unit := int64(1)
	if width > 0 && len(arg) > 0 && arg[0] == '#' {
		arg, unit = arg[1:], width
	}
	n, ok := num.Parse(arg)
	end := int64(syntax.MaxString) * 8
	if !ok || n < 0 || n >= end || n*unit >= end {
		return 0, false
	}
	return n * unit, true
}

// setBit does not count as a change of the key if the bit has the value already, as in
// Redis.
func setBit(tx *exec.Tx, args [][]byte) resp.Value {
	at, ok := parseBitOffset(args[2], 0)
	if !ok {
		return errBitOffset
	}
	bit, ok := parseBit(args[3])
	if !ok {
		return errBitValue
	}
	o := tx.Get(args[1])
	if !keyspace.IsString(o) {
		return errs.WrongType
	}
	t, i := o.Text(), int(at>>3)
	b, mask := byte(0), byte(0x80)>>(at&7)
	within := i < t.Len()
	if within {
		b = t.At(i)
	}
	old := b&mask != 0
	if within && old == bit {
		return exec.Bool(old)
	}
	if b &^= mask; bit {
		b |= mask
	}
	patchText(tx, args[1], o, i, []byte{b})
	tx.Notify(notify.String, "setbit", args[1])
	return exec.Bool(old)
}

func getBit(tx *exec.Tx, args [][]byte) resp.Value {
	at, ok := parseBitOffset(args[2], 0)
	if !ok {
		return errBitOffset
	}
	t, _, fail := textAt(tx, args[1])
	if fail.IsError() {
		return fail
	}
	return exec.Bool(t.Bit(at))
}

// A bitRange is a half-open range of the bits of a string.
type bitRange struct{ from, to int64 }

// parseBitUnit reads BIT or BYTE and returns the unit in bits.
func parseBitUnit(arg []byte) (unit int64, ok bool) {
	switch {
	case resp.Is(arg, "BIT"):
		return 1, true
	case resp.Is(arg, "BYTE"):
		return 8, true
	}
	return 0, false
}

// bitRangeOf returns the bits from start to end, inclusive, of a string of size bytes.
// Negative ends count from the end of the string and are cut off at its start.
func bitRangeOf(start, end, unit int64, size int) bitRange {
	n := int64(size) * 8 / unit
	from, to := syntax.Clamp(start, max(end, -n), int(n))
	return bitRange{int64(from) * unit, int64(to) * unit}
}

// checkCountRange checks what follows the key of BITCOUNT.
func checkCountRange(args [][]byte) resp.Value {
	switch {
	case len(args) == 1 || len(args) > 3:
		return errs.Syntax
	case len(args) > 0:
		if _, _, fail := syntax.Interval(args); fail.IsError() {
			return fail
		}
	}
	_, fail := parseBitRange(args, 0)
	return fail
}

// bitCount checks its arguments before the key, as bitPos does. Below level 4, both check them
// only if they need them.
func bitCount(tx *exec.Tx, args [][]byte) resp.Value {
	if fail := checkCountRange(args[2:]); fail.IsError() && tx.Has(level.Redis8Arguments) {
		return fail
	}
	t, exists, fail := textAt(tx, args[1])
	switch {
	case fail.IsError():
		return fail
	case !exists:
		return resp.Int(0)
	case len(args) == 2:
		return resp.Int(countBits(tx, t, bitRange{0, int64(t.Len()) * 8}))
	case len(args) != 4 && len(args) != 5:
		return errs.Syntax
	}
	start, end, fail := syntax.Interval(args[2:])
	if fail.IsError() {
		return fail
	}
	if start < 0 && end < 0 && start > end {
		return resp.Int(0)
	}
	unit := int64(8)
	if len(args) == 5 {
		var ok bool
		if unit, ok = parseBitUnit(args[4]); !ok {
			return errs.Syntax
		}
	}
	return resp.Int(countBits(tx, t, bitRangeOf(start, end, unit, t.Len())))
}

func countBits(tx *exec.Tx, t value.Text, r bitRange) int64 {
	tx.Charge(cost.Read(r.bytes()))
	return r.count(t)
}

// bytes returns the number of bytes that the range touches.
func (r bitRange) bytes() int {
	if r.from >= r.to {
		return 0
	}
	return int((r.to-1)>>3-r.from>>3) + 1
}

// A bitReader reads the bytes of a range in blocks, each a multiple of eight bytes long.
// Bits outside the range are set to those of fill.
type bitReader struct {
	t     value.Text
	r     bitRange
	fill  byte
	at    int // the first byte of the next block
	block [1 << 10]byte
}

// next returns a block and the offset of its first bit, or an empty block at the end.
func (b *bitReader) next() (block []byte, place int64) {
	first, end := int(b.r.from>>3), int((b.r.to+7)>>3)
	at := max(b.at, first)
	if b.r.from >= b.r.to || at >= end {
		return nil, 0
	}
	block = b.block[:min(len(b.block), end-at)]
	b.t.Copy(block, at)
	b.at = at + len(block)
	if at == first {
		mask := byte(0xff) >> (b.r.from & 7)
		block[0] = block[0]&mask | b.fill&^mask
	}
	if b.at == end {
		mask := ^(byte(0x7f) >> ((b.r.to - 1) & 7))
		last := &block[len(block)-1]
		*last = *last&mask | b.fill&^mask
	}
	for len(block)%8 != 0 {
		block = append(block, b.fill)
	}
	return block, int64(at) * 8
}

func (r bitRange) count(t value.Text) (n int64) {
	b := bitReader{t: t, r: r}
	for block, _ := b.next(); len(block) > 0; block, _ = b.next() {
		for ; len(block) >= 32; block = block[32:] {
			n += ones(block) + ones(block[8:]) + ones(block[16:]) + ones(block[24:])
		}
		for ; len(block) >= 8; block = block[8:] {
			n += ones(block)
		}
	}
	return n
}

func ones(word []byte) int64 { return int64(bits.OnesCount64(binary.LittleEndian.Uint64(word))) }

// find returns the offset of the first such bit in the range, or -1. To find a 0 it
// inverts the words; fill keeps bits outside the range from matching.
func (r bitRange) find(t value.Text, bit bool) int64 {
	b, flip := bitReader{t: t, r: r}, uint64(0)
	if !bit {
		b.fill, flip = 0xff, ^uint64(0)
	}
	for block, place := b.next(); len(block) > 0; block, place = b.next() {
		for i := 0; i < len(block); i += 8 {
			if word := binary.BigEndian.Uint64(block[i:]) ^ flip; word != 0 {
				return place + int64(8*i+bits.LeadingZeros64(word))
			}
		}
	}
	return -1
}

// bitPos looks for a 0 past the end, too, if no end was given: it replies with the first
// bit behind the string then.
func bitPos(tx *exec.Tx, args [][]byte) resp.Value {
	n, fail := syntax.Between(args[2], 0, 1, errBitArgument)
	if fail.IsError() {
		return fail
	}
	if _, fail := parseBitRange(args[3:], 0); fail.IsError() && tx.Has(level.Redis8Arguments) {
		return fail
	}
	bit := n == 1
	t, exists, fail := textAt(tx, args[1])
	switch {
	case fail.IsError():
		return fail
	case !exists && bit:
		return resp.Int(-1)
	case !exists:
		return resp.Int(0)
	}
	r, fail := parseBitRange(args[3:], t.Len())
	if fail.IsError() {
		return fail
	}
	if r.from >= r.to {
		return resp.Int(-1)
	}
	at := r.find(t, bit)
	seen := bitRange{r.from, r.to}
	if at >= 0 {
		seen.to = at + 1
	}
	tx.Charge(cost.Read(seen.bytes())) // after the work, but that is limited
	if at < 0 && !bit && len(args) < 5 {
		return resp.Int(r.to) // without an end, the string counts as followed by zeros
	}
	return resp.Int(at)
}

// parseBitRange reads the optional start, end and unit of BITPOS.
func parseBitRange(args [][]byte, size int) (r bitRange, fail resp.Value) {
	start, end, unit, ok := int64(0), int64(-1), int64(8), true
	if len(args) > 3 {
		return r, errs.Syntax
	}
	if len(args) > 0 {
		if start, ok = num.Parse(args[0]); !ok {
			return r, errs.NotInteger
		}
	}
	if len(args) > 2 {
		if unit, ok = parseBitUnit(args[2]); !ok {
			return r, errs.Syntax
		}
	}
	if len(args) > 1 {
		if end, ok = num.Parse(args[1]); !ok {
			return r, errs.NotInteger
		}
	}
	return bitRangeOf(start, end, unit, size), resp.Nil
}
