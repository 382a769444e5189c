package cmsgpack

import (
	"encoding/binary"
	"math"

	lua "github.com/yuin/gopher-lua"

	"github.com/trivetdb/trivet/fsm/internal/lua/native"
)

// limitArgument returns the second argument of unpack_limit.
func limitArgument(c native.Call) int {
	c.Str(1)
	return c.Int(2)
}

// unpack pushes the values in argument 1 from offset on, at most limit of them, or all if that
// is 0. If more is set, the first result is the offset of the next value, or -1 at the end.
func unpack(c native.Call, limit, offset int, more bool) int {
	s := c.Str(1)
	switch {
	case offset < 0 || limit < 0:
		c.Raise("Invalid request to unpack with offset of %d and limit of %d.", offset, len(s))
	case offset > len(s):
		c.Raise("Start offset %d greater than input length %d.", offset, len(s))
	}
	r := reader{call: c, s: s[offset:], size: len(s)}
	all := limit == 0
	values := make([]lua.LValue, 0, 4)
	for len(r.s) > 0 && (all || len(values) < limit) {
		values = append(values, r.value(0))
		if len(values)+c.GetTop()+1 > native.MaxStack {
			c.Raise("too many results to unpack")
		}
	}
	n := 0
	if more && !all {
		at := -1
		if len(r.s) > 0 {
			at = len(s) - len(r.s)
		}
		n = c.PushNumber(float64(at))
	}
	c.Spread(len(values))
	return n + c.PushAll(values)
}

// A reader decodes values.
type reader struct {
	call native.Call
	s    string // what is left to read
	size int    // of the whole input
}

// take returns the next n bytes. A length in the input is no reason to make room: take
// checks it against what came.
func (r *reader) take(n int) string {
	if n > len(r.s) {
		r.call.Raise("Missing bytes in input.")
	}
	s := r.s[:n]
	r.s = r.s[n:]
	return s
}

// uint reads a number of n bytes.
func (r *reader) uint(n int) uint64 {
	var b [8]byte
	copy(b[8-n:], r.take(n))
	return binary.BigEndian.Uint64(b[:])
}

func (r *reader) value(depth int) lua.LValue {
	if depth > maxUnpackDepth {
		r.call.Raise("Bad data format in input.")
	}
	r.call.Charge(1)
	switch head := int(r.take(1)[0]); {
	case head < 0x80:
		return native.Integer(int64(head))
	case head < 0x90:
		return r.table(head&15, depth)
	case head < 0xa0:
		return r.array(head&15, depth)
	case head < 0xc0:
		return r.text(head & 31)
	case head >= 0xe0:
		return lua.LNumber(int8(head))
	default:
		return r.typed(head, depth)
	}
}

// typed reads a value whose first byte is its type.
func (r *reader) typed(head, depth int) lua.LValue {
	switch head {
	case 0xc0:
		return lua.LNil
	case 0xc2, 0xc3:
		return lua.LBool(head == 0xc3)
	case 0xc4, 0xc5, 0xc6: // binary, which lua-cmsgpack refuses
		return r.text(int(r.uint(1 << (head - 0xc4))))
	case 0xca:
		return lua.LNumber(math.Float32frombits(uint32(r.uint(4))))
	case 0xcb:
		return lua.LNumber(math.Float64frombits(r.uint(8)))
	case 0xcc, 0xcd, 0xce:
		return lua.LNumber(r.uint(1 << (head - 0xcc)))
	case 0xcf, 0xd3: // lua-cmsgpack takes the unsigned ones for signed, too
		return lua.LNumber(int64(r.uint(8)))
	case 0xd0:
		return lua.LNumber(int8(r.uint(1)))
	case 0xd1:
		return lua.LNumber(int16(r.uint(2)))
	case 0xd2:
		return lua.LNumber(int32(r.uint(4)))
	case 0xd9, 0xda, 0xdb:
		return r.text(int(r.uint(1 << (head - 0xd9))))
	case 0xdc, 0xdd:
		return r.array(int(r.uint(2<<(head-0xdc))), depth)
	case 0xde, 0xdf:
		return r.table(int(r.uint(2<<(head-0xde))), depth)
	}
	r.call.Raise("Bad data format in input.")
	return nil
}

func (r *reader) text(n int) lua.LValue {
	s := r.take(n)
	r.call.Charge(len(s) / native.BytesPerStep)
	return r.call.Part(s, r.size)
}

// room is for how many elements a table has room in advance. It is what gopher-lua gives to any other
// table. More would trust a length that the input may not have.
const room = 32

// array reads n elements.
func (r *reader) array(n, depth int) lua.LValue {
	r.call.ChargeTable()
	t := r.call.Arena.Table(min(n, room), 0)
	for i := 1; i <= n; i++ {
		r.call.PayElement(i)
		t.RawSetInt(i, r.value(depth+1))
	}
	return t
}

func (r *reader) table(n, depth int) lua.LValue {
	r.call.ChargeTable()
	t := r.call.Arena.Table(0, min(n, room))
	for range n {
		key := r.value(depth + 1)
		r.call.PayKey(key)
		r.call.Grow(t, key)
		r.call.Set(t, key, r.value(depth+1))
	}
	return t
}
