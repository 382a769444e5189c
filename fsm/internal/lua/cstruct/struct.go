package cstruct

import (
	"encoding/binary"
	"math"
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/trivetdb/trivet/fsm/internal/lua/native"
	"github.com/trivetdb/trivet/fsm/internal/lua/number"
)

// Functions are the functions of the library.
var Functions = map[string]func(native.Call) int{"pack": pack, "unpack": unpack, "size": size}

const (
	maxIntegerSize = 32
	nativeAlign    = 8
)

// A layout goes through the options of a format, which have a size and an alignment.
//
//	b h l i    signed integers of 1, 2, 8 and 4 bytes; i may have a size, as in i3
//	B H L I T  unsigned ones; T is C's size_t
//	f d        floats of 4 and 8 bytes
//	x          a zero byte
//	s          a string with a zero byte at its end
//	cN         N bytes; c0 takes its size from the value before it
//	< > !N     little endian, big endian, alignment up to N
type layout struct {
	call   native.Call
	format string // what is left of it
	big    bool   // big endian
	align  int    // the largest alignment
	total  int    // bytes so far
}

func newLayout(c native.Call) *layout {
	format := c.Str(1)
	c.Pay(2 * len(format))
	return &layout{call: c, format: format, align: 1}
}

// digits reads a number, or returns standard if there is none.
func (l *layout) digits(standard int) int {
	if l.format == "" || l.format[0] < '0' || l.format[0] > '9' {
		return standard
	}
	n := 0
	for l.format != "" && l.format[0] >= '0' && l.format[0] <= '9' {
		digit := int(l.format[0] - '0')
		if n > (math.MaxInt32-digit)/10 {
			l.call.Raise("integral size overflow")
		}
		n = n*10 + digit
		l.format = l.format[1:]
	}
	return n
}

// next returns the next option that has a value or takes space, its size, and the padding
// before it. The option is 0 at the end.
func (l *layout) next() (option byte, size, padding int) {
	for l.format != "" {
		option, l.format = l.format[0], l.format[1:]
		switch option {
		case ' ':
			continue
		case '<', '>':
			l.big = option == '>'
			continue
		case '!':
			l.align = l.digits(nativeAlign)
			if l.align <= 0 || l.align&(l.align-1) != 0 {
				l.call.Raise("alignment %d is not a power of 2", l.align)
			}
			continue
		}
		size = l.size(option)
		if align := min(l.align, size); align > 1 && option != 'c' {
			padding = (align - l.total&(align-1)) & (align - 1)
		}
		l.total += padding + size
		return option, size, padding
	}
	return 0, 0, 0
}

func (l *layout) size(option byte) int {
	switch option {
	case 'b', 'B', 'x':
		return 1
	case 'h', 'H':
		return 2
	case 'f':
		return 4
	case 'l', 'L', 'T', 'd':
		return 8
	case 'c':
		return l.digits(1)
	case 'i', 'I':
		n := l.digits(4)
		if n > maxIntegerSize {
			l.call.Raise("integral size %d is larger than limit of %d", n, maxIntegerSize)
		}
		return n
	}
	return 0 // strings, and invalid options
}

func (l *layout) invalid(option byte) { l.call.ArgError(1, "invalid format option '%c'", option) }

func size(c native.Call) int {
	l := newLayout(c)
	for {
		option, size, _ := l.next()
		switch {
		case option == 0:
			return c.PushNumber(float64(l.total))
		case option == 's':
			c.ArgError(1, "option 's' has no fixed size")
		case option == 'c' && size == 0:
			c.ArgError(1, "option 'c0' has no fixed size")
		}
	}
}

func pack(c native.Call) int {
	l := newLayout(c)
	arg := 1
	var b []byte
	for {
		option, size, padding := l.next()
		if option == 0 {
			return c.PushText(string(b))
		}
		b = append(b, make([]byte, padding)...)
		switch option {
		case 'x':
			b = append(b, 0)
			continue
		case 'b', 'B', 'h', 'H', 'l', 'L', 'T', 'i', 'I':
			arg++
			b = l.integer(b, present(c, arg), size)
		case 'f':
			arg++
			b = l.bits(b, uint64(floatBits32(float32(present(c, arg)))), 4)
		case 'd':
			arg++
			b = l.bits(b, floatBits(present(c, arg)), 8)
		case 's', 'c':
			arg++
			b = l.text(b, arg, option, size)
		default:
			l.invalid(option)
		}
		if len(b) > native.MaxString {
			c.Raise(native.ErrTooLarge)
		}
	}
}

// present returns a number, like Num. Its error says nil for a missing argument.
func present(c native.Call, n int) float64 {
	if n > c.GetTop() {
		c.ArgError(n, "number expected, got nil")
	}
	return c.Num(n)
}

// floatBits returns the bits of a number, the same for all NaN.
func floatBits(f float64) uint64 {
	if f != f {
		return 0xfff8 << 48
	}
	return math.Float64bits(f)
}

func floatBits32(f float32) uint32 {
	if f != f {
		return 0xffc0 << 16
	}
	return math.Float32bits(f)
}

// integer writes an integer of size bytes. Bytes past the low eight are zero, even if it is
// negative, as in the original.
func (l *layout) integer(b []byte, f float64, size int) []byte {
	var n uint64
	if f < 0 {
		n = uint64(number.ToInt(f))
	} else {
		n = number.ToUint(f)
	}
	if size <= 8 {
		return l.bits(b, n, size)
	}
	zeros := make([]byte, size-8)
	if l.big {
		return l.bits(append(b, zeros...), n, 8)
	}
	return append(l.bits(b, n, 8), zeros...)
}

// bits writes the low size bytes of n.
func (l *layout) bits(b []byte, n uint64, size int) []byte {
	var raw [8]byte
	if l.big {
		binary.BigEndian.PutUint64(raw[:], n)
		return append(b, raw[8-size:]...)
	}
	binary.LittleEndian.PutUint64(raw[:], n)
	return append(b, raw[:size]...)
}

func (l *layout) text(b []byte, arg int, option byte, size int) []byte {
	if arg > l.call.GetTop() {
		l.call.ArgError(arg, "string expected, got nil")
	}
	s := l.call.Str(arg)
	if size == 0 {
		size = len(s)
		l.total += size
	}
	if len(s) < size {
		l.call.ArgError(arg+1, "string too short")
	}
	l.call.PayMade(size)
	l.call.Fits(len(b) + size)
	b = append(b, s[:size]...)
	if option == 's' {
		b = append(b, 0)
		l.total++
	}
	return b
}

// unpack returns the values and the position after them. A c0 takes the value before it,
// its size, off the results.
func unpack(c native.Call) int {
	l := newLayout(c)
	data := c.Str(2)
	offset := c.OptInt(3, 1)
	if offset == 0 {
		c.ArgError(3, "offset must be 1 or greater")
	}
	if offset < 0 || offset-1 > len(data) {
		c.ArgError(2, "data string too short")
	}
	pos := offset - 1
	l.total = pos
	n := 0
	var last lua.LValue = lua.LNil // the size that c0 takes
	for {
		option, size, padding := l.next()
		if option == 0 {
			c.Spread(n)
			return n + c.PushNumber(float64(pos+1))
		}
		pos += padding
		if size > len(data)-pos {
			c.ArgError(2, "data string too short")
		}
		var v lua.LValue
		switch option {
		case 'x':
			pos++
			continue
		case 'b', 'h', 'l', 'i', 'B', 'H', 'L', 'T', 'I', 'f', 'd':
			v = l.number(option, data[pos:pos+size])
		case 'c':
			if size == 0 {
				size = l.previous(last, len(data)-pos)
				n--
				c.Pop(1)
			}
			v = c.Part(data[pos:pos+size], len(data))
		case 's':
			s := l.terminated(data[pos:])
			v = c.Part(s, len(data))
			pos += len(s) + 1
		default:
			l.invalid(option)
		}
		pos += size
		if n++; n+c.GetTop() > native.MaxStack {
			c.Raise("too many results to unpack")
		}
		c.Charge(1 + size/native.BytesPerStep)
		c.Push(v)
		last = v
	}
}

// terminated returns the string at the start of data, which ends at a zero byte.
func (l *layout) terminated(data string) string {
	end := strings.IndexByte(data, 0)
	l.call.PayRead(max(end, 0))
	if end < 0 {
		l.call.Raise("unfinished string in data")
	}
	l.total += end + 1
	return data[:end]
}

// previous returns the size for c0, which is the value before it.
func (l *layout) previous(v lua.LValue, left int) int {
	f, ok := v.(lua.LNumber)
	if !ok {
		l.call.Raise("format 'c0' needs a previous size")
	}
	size := number.ToInt(float64(f))
	if size < 0 || size > int64(left) {
		l.call.ArgError(2, "data string too short")
	}
	l.total += int(size)
	return int(size)
}

// uint reads a number of at most 8 bytes.
func (l *layout) uint(s string) (n uint64) {
	for i := range len(s) {
		at := i
		if !l.big {
			at = len(s) - 1 - i
		}
		n = n<<8 | uint64(s[at])
	}
	return n
}

// number reads a number. Of a large integer it takes the low 8 bytes.
func (l *layout) number(option byte, s string) lua.LValue {
	switch option {
	case 'f':
		return lua.LNumber(math.Float32frombits(uint32(l.uint(s))))
	case 'd':
		return lua.LNumber(math.Float64frombits(l.uint(s)))
	}
	if len(s) > 8 {
		if l.big {
			s = s[len(s)-8:]
		} else {
			s = s[:8]
		}
	}
	n := l.uint(s)
	if option < 'a' { // unsigned
		return lua.LNumber(n)
	}
	unused := 64 - 8*len(s)
	if unused == 64 {
		return lua.LNumber(0)
	}
	return lua.LNumber(int64(n<<unused) >> unused)
}
