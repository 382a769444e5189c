package str

import (
	"encoding/binary"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/syntax"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

const (
	fieldSteps = 5 // for an argument of BITFIELD; each operation has three or four
	maxField   = 9 // the most bytes that a field can touch, since 64 bits may begin within a byte
	fewParts   = 4 // how many parts are searched without a map
)

var (
	errFieldType    = resp.Err("ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.")
	errOverflowType = resp.Err("ERR Invalid OVERFLOW type specified")
	errFieldRO      = resp.Err("ERR BITFIELD_RO only supports the GET subcommand")
)

// An overflowRule is what BITFIELD does if a number does not fit. WRAP keeps the lowest
// bits, SAT takes the nearest bound of the type, FAIL leaves the field as it is and
// replies null.
type overflowRule uint8

const (
	overflowWrap overflowRule = iota
	overflowSaturate
	overflowFail
)

// A fieldType is the type of an integer in a bitmap. Without a sign it has 63 bits at
// most, as replies are signed: so every value fits into an int64.
type fieldType struct {
	width  uint // in bits, 1 to 64
	signed bool
}

func parseFieldType(arg []byte) (t fieldType, ok bool) {
	if len(arg) < 2 || arg[0] != 'i' && arg[0] != 'u' {
		return t, false
	}
	t.signed = arg[0] == 'i'
	n, ok := num.Parse(arg[1:])
	if !ok || n < 1 || n > 64 || n == 64 && !t.signed {
		return t, false
	}
	t.width = uint(n)
	return t, true
}

// A fieldOp is one operation of BITFIELD.
type fieldOp struct {
	fieldType
	verb     byte // first letter of GET, SET or INCRBY
	overflow overflowRule
	at       int64 // offset of the first bit
	n        int64
}

// parseFieldOps reads all operations before the first one runs: an error leaves the
// string as it is. OVERFLOW holds for the operations after it.
func parseFieldOps(args [][]byte) (ops []fieldOp, fail resp.Value) {
	rule := overflowWrap
	for len(args) > 0 {
		op := fieldOp{overflow: rule}
		used := 4
		switch word, left := args[0], len(args)-1; {
		case resp.Is(word, "GET") && left >= 2:
			op.verb, used = 'G', 3
		case resp.Is(word, "SET") && left >= 3:
			op.verb = 'S'
		case resp.Is(word, "INCRBY") && left >= 3:
			op.verb = 'I'
		case resp.Is(word, "OVERFLOW") && left >= 1:
			i := syntax.Index(args[1], "WRAP", "SAT", "FAIL") // in the order of the constants
			if i < 0 {
				return nil, errOverflowType
			}
			rule, args = overflowRule(i), args[2:]
			continue
		default:
			return nil, errs.Syntax
		}
		if fail := op.parse(args[1:used]); fail.IsError() {
			return nil, fail
		}
		ops = append(ops, op)
		args = args[used:]
	}
	return ops, resp.Nil
}

// parse reads the type, the offset and, for SET and INCRBY, the number.
func (op *fieldOp) parse(args [][]byte) resp.Value {
	var ok bool
	if op.fieldType, ok = parseFieldType(args[0]); !ok {
		return errFieldType
	}
	if op.at, ok = parseBitOffset(args[1], int64(op.width)); !ok {
		return errBitOffset
	}
	if op.verb == 'G' {
		return resp.Nil
	}
	if op.at+int64(op.width) > int64(syntax.MaxString)*8 {
		return errBitOffset
	}
	if op.n, ok = num.Parse(args[2]); !ok {
		return errs.NotInteger
	}
	return resp.Nil
}

// read returns the field at a bit offset as an integer.
func (t fieldType) read(f *fieldBytes, at int64) int64 {
	var raw [maxField]byte
	f.load(raw[:], int(at>>3))
	word := binary.BigEndian.Uint64(raw[:]) << (at & 7)
	word |= uint64(raw[8]) >> (8 - at&7)
	unused := 64 - t.width
	if t.signed {
		return int64(word) >> unused
	}
	return int64(word >> unused)
}

// bounds returns the lowest and highest integer of the type.
func (t fieldType) bounds() (low, high int64) {
	if !t.signed {
		return 0, int64(1)<<t.width - 1
	}
	high = int64(uint64(1)<<(t.width-1) - 1)
	return -high - 1, high
}

// add returns a+b by the overflow rule, and whether the sum fits. SET adds nothing to its
// number, which for an unsigned type is read as an unsigned 64-bit integer.
func (op *fieldOp) add(a, b int64) (sum int64, fits bool) {
	low, high := op.bounds()
	sum, exact := num.Add(a, b)
	over := !exact && b > 0 || exact && sum > high || !op.signed && b == 0 && a < 0
	under := !over && (!exact || sum < low)
	switch {
	case !over && !under:
		return sum, true
	case op.overflow == overflowSaturate && over:
		return high, false
	case op.overflow == overflowSaturate:
		return low, false
	}
	sum = int64(uint64(a) + uint64(b))
	if unused := 64 - op.width; op.signed {
		return sum << unused >> unused, false
	}
	return sum & high, false
}

// fieldBytes are the string that BITFIELD works on, with copies of the parts that were
// written.
type fieldBytes struct {
	t     value.Text
	size  int         // size of the string afterwards
	parts []fieldPart // in the order of the first write
	at    map[int]int // index in parts by number, once there are more than fewParts
}

// A fieldPart is a copy of PartSize bytes, or fewer at the end.
type fieldPart struct {
	number int
	b      []byte
}

// part returns the copy of a part by its number, or nil.
func (f *fieldBytes) part(number int) []byte {
	if i, ok := f.at[number]; ok {
		return f.parts[i].b
	}
	for i := range f.parts[:min(len(f.parts), fewParts)] {
		if f.parts[i].number == number {
			return f.parts[i].b
		}
	}
	return nil
}

// load fills b, at most maxField bytes, from an offset.
func (f *fieldBytes) load(b []byte, at int) {
	f.t.Fill(b, at)
	for i := 0; i < len(b) && len(f.parts) > 0; {
		n := min(len(b)-i, value.PartSize-(at+i)%value.PartSize)
		if p := f.part((at + i) / value.PartSize); p != nil {
			copy(b[i:i+n], p[min((at+i)%value.PartSize, len(p)):])
		}
		i += n
	}
}

// store writes b at an offset.
func (f *fieldBytes) store(tx *exec.Tx, b []byte, at int) {
	for len(b) > 0 {
		number := at / value.PartSize
		p := f.part(number)
		if p == nil {
			tx.Charge(cost.Made(min(value.PartSize, f.size-number*value.PartSize)))
			p = make([]byte, min(value.PartSize, f.size-number*value.PartSize))
			f.t.Fill(p, number*value.PartSize)
			if len(f.parts) == fewParts {
				f.at = map[int]int{}
			}
			if f.at != nil {
				f.at[number] = len(f.parts)
			}
			f.parts = append(f.parts, fieldPart{number, p})
		}
		n := copy(p[at%value.PartSize:], b)
		b = b[n:]
		at += n
	}
}

// write stores n at a bit offset.
func (t fieldType) write(tx *exec.Tx, f *fieldBytes, at, n int64) {
	var raw [maxField]byte
	b := raw[:int(at&7+int64(t.width)+7)>>3]
	f.load(b, int(at>>3))
	for i := range int64(t.width) {
		place := at&7 + i
		mask := byte(0x80) >> (place & 7)
		b[place>>3] &^= mask
		if n>>(int64(t.width)-1-i)&1 == 1 {
			b[place>>3] |= mask
		}
	}
	f.store(tx, b, int(at>>3))
}

// run performs the operation and returns its reply and whether the field has changed.
func (op *fieldOp) run(tx *exec.Tx, f *fieldBytes) (reply resp.Value, changed bool) {
	old := op.read(f, op.at)
	if op.verb == 'G' {
		return resp.Int(old), false
	}
	a, b, shown := op.n, int64(0), old
	if op.verb == 'I' {
		a, b = old, op.n
	}
	sum, fits := op.add(a, b)
	if !fits && op.overflow == overflowFail {
		return resp.Nil, false
	}
	if op.verb == 'I' {
		shown = sum
	}
	op.write(tx, f, op.at, sum)
	return resp.Int(shown), sum != old
}

func bitField(tx *exec.Tx, args [][]byte) resp.Value { return runFields(tx, args, false) }

func bitFieldRO(tx *exec.Tx, args [][]byte) resp.Value { return runFields(tx, args, true) }

// runFields runs BITFIELD. It copies each part at most once, however many operations there
// are. A write extends the string to the end of its field even if the number does not fit,
// as in Redis.
func runFields(tx *exec.Tx, args [][]byte, readOnly bool) resp.Value {
	tx.Charge(cost.Times(len(args), fieldSteps))
	ops, fail := parseFieldOps(args[2:])
	if fail.IsError() {
		return fail
	}
	end := int64(0)
	for i := range ops {
		if op := &ops[i]; op.verb != 'G' {
			end = max(end, op.at+int64(op.width))
		}
	}
	if readOnly && end > 0 {
		return errFieldRO
	}
	if end == 0 {
		tx.Missing(args[1])
	}
	t, _, fail := textAt(tx, args[1])
	if fail.IsError() {
		return fail
	}
	tx.ChargeReply(len(ops), 0)
	var room [1]fieldPart
	f := fieldBytes{t: t, size: max(t.Len(), int(end+7)>>3), parts: room[:0]}
	replies := make([]resp.Value, 0, len(ops))
	wrote := false
	for i := range ops {
		v, changed := ops[i].run(tx, &f)
		grew := f.size > t.Len() && ops[i].verb != 'G' && v.Kind == resp.Integer && tx.Has(level.Redis8Events)
		wrote = wrote || changed || grew
		replies = append(replies, v)
	}
	f.keep(tx, args[1])
	if wrote {
		tx.Notify(notify.String, "setbit", args[1])
	}
	return resp.List(replies...)
}

// keep stores the string if it has changed.
func (f *fieldBytes) keep(tx *exec.Tx, key []byte) {
	changed := f.parts[:0]
	for _, p := range f.parts {
		if !f.t.Holds(p.b, p.number*value.PartSize) {
			changed = append(changed, p)
		}
	}
	if f.size > f.t.Len() {
		patchText(tx, key, tx.Get(key), f.size, nil)
	}
	for _, p := range changed {
		patchText(tx, key, tx.Get(key), p.number*value.PartSize, p.b)
	}
}
