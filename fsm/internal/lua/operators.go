package lua

import (
	"strconv"

	lua "github.com/yuin/gopher-lua"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/lua/native"
)

// operators are the functions that rewritten scripts call, in the order of operatorNames.
var operators = []lua.LValue{
	wrap("concat", concat), wrap("length", length), wrap("for", forNumber), wrap("minus", minus),
	wrap("key", key), wrap("made", made), wrap("power", power),
	wrap("same", func(c call) int { return c.truth(c.same()) }),
	wrap("other", func(c call) int { return c.truth(!c.same()) }),
	wrap("less", func(c call) int { return c.truth(c.less(c.Get(1), c.Get(2))) }),
	wrap("most", func(c call) int { return c.truth(c.most(c.Get(1), c.Get(2))) }),
	wrap("more", func(c call) int { return c.truth(c.less(c.Get(2), c.Get(1))) }),
	wrap("least", func(c call) int { return c.truth(c.most(c.Get(2), c.Get(1))) }),
	wrap("text", keyText), wrap("many", many), wrap("closure", closure), wrap("paid", paid),
	wrap("mod", mod),
}

// concat is the operator .. for two operands or more.
func concat(c call) int {
	n := c.GetTop()
	c.Charge(3)
	size, simple := 0, true
	for i := 1; i <= n && simple; i++ {
		switch v := c.Get(i).(type) {
		case lua.LString:
			size += len(v)
		case lua.LNumber:
			size += 8
		default:
			simple = false
		}
	}
	if !simple {
		return c.concatPairs(n)
	}
	c.Charge(size / native.BytesPerStep)
	c.Fits(size)
	return c.results(c.Arena.Join(n, size, func(i int) string {
		s, _ := native.Text(c.Get(i + 1))
		return s
	}))
}

// concatPairs joins the operands two by two from the right, as metamethods expect.
func (c call) concatPairs(n int) int {
	right := c.Get(n)
	for i := n - 1; i >= 1; i-- {
		left := c.Get(i)
		a, ok := native.Text(left)
		b, ok2 := native.Text(right)
		if ok && ok2 {
			c.Charge((len(a) + len(b)) / native.BytesPerStep)
			c.Fits(len(a) + len(b))
			right = lua.LString(a + b)
			continue
		}
		f := metamethod(left, "__concat")
		if f == lua.LNil {
			f = metamethod(right, "__concat")
		}
		if f == lua.LNil {
			bad := i
			if ok {
				left, bad = right, i+1
			}
			c.Raise("attempt to concatenate %s", c.nameOf(hintConcat, strconv.Itoa(bad), left))
		}
		right = c.callback(f, left, right)
	}
	return c.results(right)
}

// nameOf returns how an error describes an operand.
func (c call) nameOf(op byte, detail string, v lua.LValue) string {
	return c.run().names.of(hint{lineOf(c.LState), op, detail}, native.TypeName(v))
}

// metamethod returns the metamethod of a table for an event, or nil.
func metamethod(v lua.LValue, event string) lua.LValue {
	if t, ok := v.(*lua.LTable); ok {
		if meta, ok := t.Metatable.(*lua.LTable); ok {
			return meta.RawGetString(event)
		}
	}
	return lua.LNil
}

// length is the operator #. Tables have no metamethod for it in Lua 5.1.
func length(c call) int {
	c.Charge(2)
	switch v := c.Get(1).(type) {
	case lua.LString:
		return c.PushNumber(float64(len(v)))
	case *lua.LTable:
		n := c.border(v)
		if n >= lua.MaxArrayIndex-1 {
			c.Pay(native.HashCost) // t[#t+1] goes into a hash table
		}
		return c.PushNumber(float64(n))
	default:
		c.Raise("attempt to get length of %s", c.nameOf(hintLength, "", v))
	}
	return 0
}

// lookAhead is how far border looks past a nil, so that {1, nil, 3} has the length 3 as in
// Lua.
const lookAhead = 3

// border returns the length of a table: an n such that t[n] is not nil and t[n+1] is, or 0.
// It takes logarithmic time. Gopher-lua's own length passes every nil that was ever assigned.
func (c call) border(t *lua.LTable) int {
	n := search(t, 0)
	for i := 2; i <= lookAhead; i++ {
		c.Pay(1)
		if native.At(t, n+i) != lua.LNil {
			n = search(t, n+i)
			i = 1
		}
	}
	return n
}

// search returns a border at or after n. t[n] must not be nil, unless n is 0.
func search(t *lua.LTable, n int) int {
	low, high := n, n+1
	for step := 1; native.At(t, high) != lua.LNil; step *= 2 {
		low, high = high, high+step
	}
	for high-low > 1 {
		mid := (low + high) / 2
		if native.At(t, mid) == lua.LNil {
			high = mid
		} else {
			low = mid
		}
	}
	return low
}

var loopNumbers = []string{"initial value", "limit", "step"}

// forNumber converts a value in the head of a numeric for.
func forNumber(c call) int {
	f, ok := c.Number(c.Get(1))
	if !ok {
		c.Raise("'for' %s must be a number", loopNumbers[int(c.Get(2).(lua.LNumber))])
	}
	return c.PushNumber(f)
}

// minus is the operator - with one operand.
func minus(c call) int {
	v := c.Get(1)
	if f, ok := c.Number(v); ok {
		return c.PushNumber(-f)
	}
	f := metamethod(v, "__unm")
	if f == lua.LNil {
		c.Raise("attempt to perform arithmetic on %s", c.nameOf(hintMinus, "", v))
	}
	return c.results(c.callback(f, v))
}

// key charges for a new element of a table and returns its key.
func key(c call) int {
	t, _ := c.Get(1).(*lua.LTable)
	k := c.Get(2)
	c.PayKey(k)
	c.Grow(t, k)
	return c.results(k)
}

// payCompare pays for the comparison of two values.
func (c call) payCompare(a, b lua.LValue) {
	if x, ok := a.(lua.LString); ok {
		if y, ok := b.(lua.LString); ok && min(len(x), len(y)) >= native.ShortString {
			c.PayTime(cost.Made(min(len(x), len(y))))
		}
	}
}

// largeConstructor is the steps of a constructor with more fields than any table has room for.
const largeConstructor = 32 * (registerCost + fieldCost)

// made charges for a new table and returns it.
func made(c call) int {
	c.Charge(native.TableCost)
	if c.Strict() {
		n, _ := c.Get(2).(lua.LNumber)
		c.Charge(native.StrictTableCost + int(n))
		if n > largeConstructor { // its table has room for all fields, even those that are nil
			c.run().unseen += native.BytesPerStep * int(n)
		}
	}
	return c.results(c.Get(1))
}
