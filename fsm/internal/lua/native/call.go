package native

import (
	"fmt"

	lua "github.com/yuin/gopher-lua"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/lua/number"
)

// A Call is one call of a library function. Its arguments and results are on the stack of
// LState. Methods that return an int push results and return how many, for the caller to
// return. An error leaves the function by a panic, so nothing after Raise runs.
type Call struct {
	*lua.LState
	*Work
	Name string // of the function, for errors
}

// Where returns the position of the call at a level for an error, as Lua's luaL_where. It is
// empty if the caller is not Lua code.
func Where(L *lua.LState, level int) string {
	dbg, ok := L.GetStack(level)
	if !ok {
		return ""
	}
	if _, err := L.GetInfo("Sl", dbg, lua.LNil); err != nil || dbg.CurrentLine < 0 || dbg.Source == "" {
		return ""
	}
	return fmt.Sprintf("%s:%d: ", dbg.Source, dbg.CurrentLine)
}

// Raise raises an error that begins with the caller's position.
func (c Call) Raise(format string, args ...any) {
	c.payError(args)
	c.Error(lua.LString(Where(c.LState, 1)+fmt.Sprintf(format, args...)), 0)
}

// RaiseBare raises an error without a position.
func (c Call) RaiseBare(text string) { c.Error(lua.LString(text), 0) }

// ArgError raises the error for a wrong argument n.
func (c Call) ArgError(n int, format string, args ...any) {
	c.payError(args)
	name := c.Name
	if Where(c.LState, 1) == "" { // called by pcall or the like, which has no name for it
		name = "?"
	}
	c.Raise("bad argument #%d to '%s' (%s)", n, name, fmt.Sprintf(format, args...))
}

// TypeError raises the error for an argument n that is not of the type wanted.
func (c Call) TypeError(n int, want string) {
	got := "no value"
	if n <= c.GetTop() {
		got = TypeName(c.Get(n))
	}
	c.ArgError(n, "%s expected, got %s", want, got)
}

// TypeName returns Lua's name for the type of v.
func TypeName(v lua.LValue) string { return v.Type().String() }

// Any returns argument n, which must exist.
func (c Call) Any(n int) lua.LValue {
	if n > c.GetTop() {
		c.ArgError(n, "value expected")
	}
	return c.Get(n)
}

// Text returns v as a string, if it is a string or a number.
func Text(v lua.LValue) (string, bool) {
	switch v := v.(type) {
	case lua.LString:
		return string(v), true
	case lua.LNumber:
		return number.Text(float64(v)), true
	}
	return "", false
}

// ToNumber returns v as a number, if it is a number or a string that holds one.
func ToNumber(v lua.LValue) (float64, bool) {
	switch v := v.(type) {
	case lua.LNumber:
		return float64(v), true
	case lua.LString:
		return number.Parse(string(v))
	}
	return 0, false
}

// Number is ToNumber. It pays for the conversion of a string.
func (c Call) Number(v lua.LValue) (float64, bool) {
	if s, ok := v.(lua.LString); ok {
		c.Pay(numberCost + cost.Made(2*len(s)))
	}
	return ToNumber(v)
}

// Str returns argument n as a string.
func (c Call) Str(n int) string {
	s, ok := Text(c.Get(n))
	if !ok {
		c.TypeError(n, "string")
	}
	return s
}

// OptStr returns argument n as a string, or standard if it is nil.
func (c Call) OptStr(n int, standard string) string {
	if c.Get(n) == lua.LNil {
		return standard
	}
	return c.Str(n)
}

// Num returns argument n as a number.
func (c Call) Num(n int) float64 {
	f, ok := c.Number(c.Get(n))
	if !ok {
		c.TypeError(n, "number")
	}
	return f
}

// Int returns argument n as an integer.
func (c Call) Int(n int) int { return int(number.ToInt(c.Num(n))) }

// OptInt returns argument n as an integer, or standard if it is nil.
func (c Call) OptInt(n, standard int) int {
	if c.Get(n) == lua.LNil {
		return standard
	}
	return c.Int(n)
}

// Table returns argument n, which must be a table.
func (c Call) Table(n int) *lua.LTable {
	t, ok := c.Get(n).(*lua.LTable)
	if !ok {
		c.TypeError(n, "table")
	}
	return t
}

// Function returns argument n, which must be a function.
func (c Call) Function(n int) *lua.LFunction {
	f, ok := c.Get(n).(*lua.LFunction)
	if !ok {
		c.TypeError(n, "function")
	}
	return f
}

// PushText charges for a new string and pushes it.
func (c Call) PushText(s string) int {
	c.Charge(len(s) / BytesPerStep)
	c.Push(c.Arena.String(s))
	return 1
}

// PushAll pushes values.
func (c Call) PushAll(values []lua.LValue) int {
	for _, v := range values {
		c.Push(v)
	}
	return len(values)
}

// PushNumber pushes a number.
func (c Call) PushNumber(f float64) int {
	c.Push(lua.LNumber(f))
	return 1
}

// Integer is lua.LNumber(n), without an allocation for small ones.
func Integer(n int64) lua.LValue {
	if uint64(n) < uint64(len(smallNumbers)) {
		return smallNumbers[n]
	}
	return lua.LNumber(n)
}

var smallNumbers = func() (numbers [256]lua.LValue) {
	for i := range numbers {
		numbers[i] = lua.LNumber(i)
	}
	return numbers
}()
