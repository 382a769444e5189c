package lua

import (
	"slices"
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/trivetdb/trivet/fsm/internal/calc"
	"github.com/trivetdb/trivet/fsm/internal/lua/native"
)

var stringFunctions = map[string]function{
	"byte":    stringByte,
	"char":    stringChar,
	"dump":    stringDump,
	"find":    func(c call) int { return c.find(true) },
	"format":  stringFormat,
	"gfind":   stringGmatch,
	"gmatch":  stringGmatch,
	"gsub":    stringGsub,
	"len":     func(c call) int { return c.PushNumber(float64(len(c.Str(1)))) },
	"lower":   func(c call) int { return c.PushText(c.mapBytes('A', 'Z')) },
	"match":   func(c call) int { return c.find(false) },
	"rep":     stringRep,
	"reverse": stringReverse,
	"sub":     stringSub,
	"upper":   func(c call) int { return c.PushText(c.mapBytes('a', 'z')) },
}

// mapBytes changes the case of the letters from first to last.
func (c call) mapBytes(first, last byte) string {
	s := c.Str(1)
	c.PayMade(len(s))
	b := []byte(s)
	for i, c := range b {
		if c >= first && c <= last {
			b[i] = c ^ 0x20
		}
	}
	return string(b)
}

// position returns the index from the start: a negative one counts from the end.
func position(i, size int) int {
	if i < 0 {
		return max(i+size+1, 0)
	}
	return i
}

func stringByte(c call) int {
	s := c.Str(1)
	first := position(c.OptInt(2, 1), len(s))
	last := position(c.OptInt(3, first), len(s))
	first, last = max(first, 1), min(last, len(s))
	if first > last {
		return 0
	}
	n := last - first + 1
	if n+c.GetTop() > native.MaxStack {
		c.Raise("string slice too long")
	}
	c.Charge(n)
	c.Spread(n)
	for _, b := range []byte(s[first-1 : last]) {
		c.Push(lua.LNumber(b))
	}
	return n
}

func stringChar(c call) int {
	c.Pay(c.GetTop())
	b := make([]byte, c.GetTop())
	for i := range b {
		n := c.Int(i + 1)
		if n < 0 || n > 255 {
			c.ArgError(i+1, "invalid value")
		}
		b[i] = byte(n)
	}
	return c.PushText(string(b))
}

// stringDump refuses all functions: bytecode is gopher-lua's own, and load takes only
// text.
func stringDump(c call) int {
	c.Function(1)
	c.Raise("unable to dump given function")
	return 0
}

func stringRep(c call) int {
	s, n := c.Str(1), max(c.Int(2), 0)
	if n > 0 && len(s) > c.Longest()/n {
		c.Raise(native.ErrTooLarge)
	}
	c.Charge(len(s) * n / native.BytesPerStep)
	return c.results(lua.LString(strings.Repeat(s, n)))
}

func stringReverse(c call) int {
	s := c.Str(1)
	c.PayMade(len(s))
	b := []byte(s)
	slices.Reverse(b)
	return c.PushText(string(b))
}

func stringSub(c call) int {
	s := c.Str(1)
	first := max(position(c.Int(2), len(s)), 1)
	last := min(position(c.OptInt(3, -1), len(s)), len(s))
	if first > last {
		return c.results(lua.LString(""))
	}
	return c.results(c.Part(s[first-1:last], len(s)))
}

// The metatable of strings does arithmetic on strings that hold numbers.
func init() {
	for event, op := range map[string]func(a, b float64) float64{
		"__add": func(a, b float64) float64 { return a + b },
		"__sub": func(a, b float64) float64 { return a - b },
		"__mul": func(a, b float64) float64 { return a * b },
		"__div": func(a, b float64) float64 { return a / b },
		"__mod": modulo,
		"__pow": calc.Pow,
	} {
		stringMeta.RawSetString(event, wrap("", func(c call) int { return c.arithmetic(event, op) }))
	}
}

// arithmetic is an operator with a string on at least one side.
func (c call) arithmetic(event string, op func(a, b float64) float64) int {
	left, right := c.Get(1), c.Get(2)
	a, ok := c.Number(left)
	b, ok2 := c.Number(right)
	if ok && ok2 {
		return c.PushNumber(op(a, b))
	}
	if f := metamethod(right, event); f != lua.LNil {
		return c.results(c.callback(f, left, right))
	}
	side := "l"
	if ok {
		left, side = right, "r"
	}
	c.Raise("attempt to perform arithmetic on %s", c.nameOf(hintMath, event[len("__"):]+side, left))
	return 0
}
