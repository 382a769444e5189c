package lua

import (
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/lua/native"
)

var tableFunctions = map[string]function{
	"concat":   tableConcat,
	"foreach":  tableForeach,
	"foreachi": tableForeachi,
	"getn":     func(c call) int { return c.PushNumber(float64(c.border(c.Table(1)))) },
	"insert":   tableInsert,
	"maxn":     tableMaxn,
	"remove":   tableRemove,
	"setn":     func(c call) int { c.Table(1); c.Raise("'setn' is obsolete"); return 0 },
	"sort":     tableSort,
}

// writable returns argument 1, which must be a table that scripts may change.
func (c call) writable() *lua.LTable {
	t := c.Table(1)
	if c.run().readonly(t) {
		c.RaiseBare(errReadonly)
	}
	return t
}

// tableConcat takes the memory for the result at once in strict runs: a growing one would
// take more than was paid.
func tableConcat(c call) int {
	t := c.Table(1)
	sep := c.OptStr(2, "")
	first := c.OptInt(3, 1)
	last := 0
	if c.Get(4) == lua.LNil {
		last = c.border(t)
	} else {
		last = c.Int(4)
	}
	var b strings.Builder
	if c.Strict() {
		b.Grow(c.concatSize(t, sep, first, last))
	}
	for i := first; i <= last; i++ {
		s, ok := native.Text(native.At(t, i))
		if !ok {
			c.Raise("invalid value (%s) at index %d in table for 'concat'", native.TypeName(native.At(t, i)), i)
		}
		c.Charge(1 + (len(s)+len(sep))/native.BytesPerStep)
		c.Pay(native.MoveCost)
		c.Fits(b.Len() + len(s))
		b.WriteString(s)
		if i < last {
			b.WriteString(sep)
		}
		if b.Len() > native.MaxString {
			c.Raise(native.ErrTooLarge)
		}
	}
	return c.results(lua.LString(b.String()))
}

// concatSize returns the size of the result of table.concat, and pays for it.
func (c call) concatSize(t *lua.LTable, sep string, first, last int) (size int) {
	for i := first; i <= last; i++ {
		c.Pay(native.MoveCost)
		s, ok := native.At(t, i).(lua.LString)
		if size += len(s) + len(sep); !ok && native.At(t, i) == lua.LNil || size > native.MaxStrictString {
			break
		}
	}
	size = min(size, native.MaxStrictString)
	c.PayMade(size)
	return size
}

func tableForeach(c call) int {
	t, f := c.Table(1), c.Function(2)
	for k, v := c.Next(t, lua.LNil); k != lua.LNil; k, v = c.Next(t, k) {
		if got := c.callback(f, k, v); got != lua.LNil {
			return c.results(got)
		}
	}
	return 0
}

func tableForeachi(c call) int {
	t, f := c.Table(1), c.Function(2)
	for i, n := 1, c.border(t); i <= n; i++ {
		if got := c.callback(f, lua.LNumber(i), native.At(t, i)); got != lua.LNil {
			return c.results(got)
		}
	}
	return 0
}

func tableInsert(c call) int {
	t := c.writable()
	next := c.border(t) + 1
	switch c.GetTop() {
	case 2:
		if c.Strict() {
			c.Grow(t, lua.LNumber(next))
		}
		t.RawSet(lua.LNumber(next), c.Get(2))
	case 3:
		pos := c.Int(2)
		v := c.Get(3)
		next = max(next, pos)
		c.Charge(steps(next - pos))
		c.Pay(cost.Times(next-pos, c.moving(pos, next)))
		c.Grow(t, lua.LNumber(next))
		for i := next; i > pos; i-- {
			t.RawSet(lua.LNumber(i), native.At(t, i-1))
		}
		t.RawSet(lua.LNumber(pos), v)
	default:
		c.Raise("wrong number of arguments to 'insert'")
	}
	return 0
}

func tableRemove(c call) int {
	t := c.writable()
	n := c.border(t)
	pos := c.OptInt(2, n)
	if pos < 1 || pos > n {
		return 0
	}
	c.Charge(n - pos)
	c.Pay(cost.Times(n-pos, c.moving(pos, n)))
	c.Push(native.At(t, pos))
	for i := pos; i < n; i++ {
		t.RawSet(lua.LNumber(i), native.At(t, i+1))
	}
	t.RawSet(lua.LNumber(n), lua.LNil)
	return 1
}

func tableMaxn(c call) int {
	t := c.Table(1)
	highest := 0.0
	for k, _ := c.nextRaw(t, lua.LNil); k != lua.LNil; k, _ = c.nextRaw(t, k) {
		if n, ok := k.(lua.LNumber); ok {
			highest = max(highest, float64(n))
		}
		c.Charge(1)
	}
	return c.PushNumber(highest)
}

// moving returns the steps of moving one of the elements from first to last.
func (c call) moving(first, last int) int {
	if first < 1 || last >= lua.MaxArrayIndex {
		return native.HashCost
	}
	return native.MoveCost
}
