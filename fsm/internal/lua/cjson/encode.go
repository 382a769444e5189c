package cjson

import (
	"math"
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/lua/native"
	"github.com/trivetdb/trivet/fsm/internal/lua/number"
)

// A writer encodes one value.
type writer struct {
	call native.Call
	set  *Settings
	b    []byte
	told int // bytes that are charged already
}

func encode(c native.Call, set *Settings) int {
	if c.GetTop() != 1 {
		c.ArgError(1, "expected 1 argument")
	}
	w := &writer{call: c, set: set}
	w.value(c.Get(1), 0)
	w.charge()
	c.Push(lua.LString(w.b))
	return 1
}

// charge takes the steps for what was written since the last call. It comes at each table
// and now and then in arrays, so a script without steps ends before the text gets large.
func (w *writer) charge() {
	if len(w.b) > w.call.Longest() {
		w.call.Raise(native.ErrTooLarge)
	}
	w.call.Charge(1 + (len(w.b)-w.told)/native.BytesPerStep)
	w.told = len(w.b)
}

func (w *writer) refuse(kind, why string) { w.call.Raise("Cannot serialise %s: %s", kind, why) }

// room pays for a text before it is written.
func (w *writer) room(s string) {
	if len(s) < 1<<6 || !w.call.Strict() {
		return
	}
	size := len(s)
	for i := range len(s) {
		if c := s[i]; c < ' ' || c == 0x7f {
			size += 5
		}
	}
	w.call.Pay(cost.Made(2 * size))
	w.call.Fits(len(w.b) + size)
}

func (w *writer) value(v lua.LValue, depth int) {
	w.call.Pay(native.ElementCost)
	switch v := v.(type) {
	case lua.LString:
		w.text(string(v))
	case lua.LNumber:
		w.number(float64(v))
	case lua.LBool:
		w.b = append(w.b, v.String()...)
	case *lua.LTable:
		w.charge()
		w.table(v, depth+1)
	default:
		if v == lua.LNil || v == null {
			w.b = append(w.b, "null"...)
			return
		}
		w.refuse(native.TypeName(v), "type not supported")
	}
}

func (w *writer) table(t *lua.LTable, depth int) {
	if depth > w.set.encodeDepth || depth > maxNested && w.call.Strict() {
		w.call.Raise("Cannot serialise, excessive nesting (%d)", depth)
	}
	if w.marked(t) {
		n := 0
		for native.At(t, n+1) != lua.LNil {
			n++
		}
		w.call.ChargeTime(n)
		w.array(t, n, depth)
		return
	}
	if n := w.arraySize(t); n > 0 {
		w.array(t, n, depth)
		return
	}
	w.b = append(w.b, '{')
	first := true
	for k, v := w.call.Next(t, lua.LNil); k != lua.LNil; k, v = w.call.Next(t, k) {
		if !first {
			w.b = append(w.b, ',')
		}
		first = false
		switch k := k.(type) {
		case lua.LString:
			w.text(string(k))
		case lua.LNumber:
			w.b = append(w.b, '"')
			w.number(float64(k))
			w.b = append(w.b, '"')
		default:
			w.refuse(native.TypeName(k), "table key must be a number or string")
		}
		w.b = append(w.b, ':')
		w.value(v, depth)
	}
	w.b = append(w.b, '}')
}

// marked reports whether the metatable of t says that it is an array.
func (w *writer) marked(t *lua.LTable) bool {
	meta, ok := t.Metatable.(*lua.LTable)
	return ok && w.call.Redis8 && (meta == w.set.ArrayMeta || lua.LVAsBool(meta.RawGetString(ArrayField)))
}

// arraySize returns the number of elements of an array, or 0 for any other table. An
// array with many more places than elements (see encode_sparse_array) is an error, or
// becomes an object.
func (w *writer) arraySize(t *lua.LTable) int {
	highest, items := 0, 0
	for k, _ := w.call.Next(t, lua.LNil); k != lua.LNil; k, _ = w.call.Next(t, k) {
		f, ok := k.(lua.LNumber)
		n := number.ToInt(float64(f))
		if !ok || n < 1 || lua.LNumber(n) != f {
			return 0
		}
		highest = max(highest, int(min(n, maxSetting)))
		items++
	}
	if w.set.sparseRatio > 0 && highest > items*w.set.sparseRatio && highest > w.set.sparseSafe {
		if !w.set.convertSparse {
			w.refuse("table", "excessively sparse array")
		}
		return 0
	}
	w.call.Charge(items / 4)
	return highest
}

func (w *writer) array(t *lua.LTable, n, depth int) {
	w.b = append(w.b, '[')
	for i := 1; i <= n; i++ {
		if i > 1 {
			w.b = append(w.b, ',')
		}
		if i%1024 == 0 {
			w.charge()
		}
		w.value(native.At(t, i), depth)
	}
	w.b = append(w.b, ']')
}

// number writes 14 digits by default, as Lua shows numbers: larger integers lose their
// last digits, as in Redis.
func (w *writer) number(f float64) {
	if math.IsNaN(f) || math.IsInf(f, 0) {
		switch {
		case w.set.invalidNull:
			w.b = append(w.b, "null"...)
			return
		case !w.set.encodeInvalid:
			w.refuse("number", "must not be NaN or Inf")
		case f != f:
			w.b = append(w.b, "nan"...)
			return
		}
	}
	if w.set.precision == 14 {
		w.b = append(w.b, number.Text(f)...)
	} else {
		w.b = append(w.b, number.FormatG(f, w.set.precision)...)
	}
}

const hexDigits = "0123456789abcdef"

// text escapes what lua-cjson does, so also / and DEL.
func (w *writer) text(s string) {
	w.room(s)
	w.b = append(w.b, '"')
	start := 0
	for i := range len(s) {
		c := s[i]
		if c >= ' ' && c != '"' && c != '\\' && c != '/' && c != 0x7f {
			continue
		}
		w.b = append(w.b, s[start:i]...)
		start = i + 1
		if at := strings.IndexByte("\"\\/\b\t\n\f\r", c); at >= 0 {
			w.b = append(w.b, '\\', `"\/btnfr`[at])
		} else {
			w.b = append(w.b, `\u00`...)
			w.b = append(w.b, hexDigits[c>>4], hexDigits[c&15])
		}
	}
	w.b = append(w.b, s[start:]...)
	w.b = append(w.b, '"')
}
