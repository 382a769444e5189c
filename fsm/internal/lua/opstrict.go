package lua

import (
	lua "github.com/yuin/gopher-lua"

	"github.com/trivetdb/trivet/fsm/internal/lua/native"
)

// These operators are for strict runs only, see rewritestrict.go.

func (c call) truth(b bool) int { return c.results(lua.LBool(b)) }

// same is the operator ==.
func (c call) same() bool {
	a, b := c.Get(1), c.Get(2)
	if x, ok := a.(lua.LString); ok {
		if y, ok := b.(lua.LString); ok && len(x) == len(y) {
			c.PayRead(len(x))
		}
	}
	r := c.run()
	r.threads.callbacks++
	same := c.Equal(a, b)
	r.threads.callbacks--
	return same
}

// less is the operator <.
func (c call) less(a, b lua.LValue) bool {
	c.payCompare(a, b)
	r := c.run()
	r.threads.callbacks++
	less := c.LessThan(a, b)
	r.threads.callbacks--
	return less
}

// most is the operator <=.
func (c call) most(a, b lua.LValue) bool {
	switch x := a.(type) {
	case lua.LNumber:
		if y, ok := b.(lua.LNumber); ok {
			return x <= y
		}
	case lua.LString:
		if y, ok := b.(lua.LString); ok {
			c.payCompare(x, y)
			return x <= y
		}
	}
	if f := metamethod(a, "__le"); f.Type() == lua.LTFunction && f == metamethod(b, "__le") {
		return lua.LVAsBool(c.callback(f, a, b))
	}
	if f := metamethod(b, "__lt"); f.Type() == lua.LTFunction && f == metamethod(a, "__lt") {
		return !lua.LVAsBool(c.callback(f, b, a))
	}
	one, other := native.TypeName(a), native.TypeName(b)
	if one == other {
		c.Raise("attempt to compare two %s values", one)
	}
	c.Raise("attempt to compare %s with %s", one, other)
	return false
}

// keyText pays for the lookup of a key and returns the key.
func keyText(c call) int {
	k := c.Get(1)
	c.PayKey(k)
	return c.results(k)
}

// many pays for passing on the ... of a function, and returns it.
func many(c call) int {
	n := c.GetTop()
	c.Spread(n)
	return n
}

// closureCost is the steps of a new function, and of each of its upvalues.
const closureCost = 10

// closure pays for a new function and returns it.
func closure(c call) int {
	f, ok := c.Get(1).(*lua.LFunction)
	if !ok {
		return 0 // the local variable already holds something else
	}
	r := c.run()
	c.Pay(closureCost * (1 + len(f.Upvalues)*r.weight))
	r.noteUpvalues(f)
	c.SetTop(1)
	return 1
}

// paid pays for what the rest of a block may take.
func paid(c call) int {
	n, _ := c.Get(1).(lua.LNumber)
	c.Pay(int(n))
	return 0
}
