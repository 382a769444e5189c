package native

import (
	lua "github.com/yuin/gopher-lua"
)

// NewTable returns a table with room for so many elements in its array and its hash table.
func NewTable(array, hash int) *lua.LTable { return noLState.CreateTable(array, hash) }

// noLState makes tables. They belong to no state.
var noLState = new(lua.LState)

// ChargeTable charges for a new table.
func (c Call) ChargeTable() {
	c.Charge(TableCost)
	c.Pay(StrictTableCost)
}

// At returns t[i], which gopher-lua keeps in an array or in a hash table.
func At(t *lua.LTable, i int) lua.LValue {
	if i >= 1 && i < lua.MaxArrayIndex {
		return t.RawGetInt(i)
	}
	return t.RawGet(lua.LNumber(i))
}

// Set is t[key] = v without metamethods.
func (c Call) Set(t *lua.LTable, key, v lua.LValue) {
	switch k := key.(type) {
	case *lua.LNilType:
		c.RaiseBare("table index is nil")
	case lua.LNumber:
		if k != k {
			c.RaiseBare("table index is NaN")
		}
	}
	rawSet(t, key, v)
}

// Next is Lua's next, see Work.Next.
func (c Call) Next(t *lua.LTable, key lua.LValue) (k, v lua.LValue) { return c.Work.Next(c, t, key) }

// SmallArray is the size up to which the growth of an array is free.
const SmallArray = 64

// Grow charges for a new element of a table, or of one that is nil and yet to be made.
// Gopher-lua keeps elements up to lua.MaxArrayIndex in an array: one far from the others makes
// it fill all places between.
func (c Call) Grow(t *lua.LTable, k lua.LValue) {
	c.Charge(1)
	if t != nil && t.RawGet(k) != lua.LNil {
		return
	}
	n, ok := k.(lua.LNumber)
	switch {
	case !ok || n < 1 || n >= lua.LNumber(lua.MaxArrayIndex) || n != n:
		c.Charge(c.FieldCost())
	case n > SmallArray && (t == nil || At(t, int(n)-1) == lua.LNil):
		c.Charge(int(n))
		c.Pay(MoveCost * int(n))
	}
}

// FieldCost returns the steps of a new field. HashCost allows for the garbage of a growing table,
// which a measured run need not pay for: at BytesPerStep, its price covers what the table keeps.
func (w *Work) FieldCost() int {
	if w.Redis8 && w.Measured() {
		return 32
	}
	return HashCost
}

// PayKey pays for hashing a key of a table.
func (c Call) PayKey(k lua.LValue) {
	if s, ok := k.(lua.LString); ok && len(s) >= 1<<6 && c.Strict() {
		if len(s) > maxKey {
			c.Raise("string is too long for a key")
		}
		c.PayMade(len(s))
	}
}

// PayElement pays for element i of a table that is filled in order.
func (c Call) PayElement(i int) {
	if i >= lua.MaxArrayIndex {
		c.Pay(HashCost)
	} else {
		c.Pay(ElementCost)
	}
}
