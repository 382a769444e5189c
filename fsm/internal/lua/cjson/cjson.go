package cjson

import (
	lua "github.com/yuin/gopher-lua"

	"github.com/trivetdb/trivet/fsm/internal/lua/native"
)

// Functions are the functions of the library, except new. They get the settings of the run.
var Functions = map[string]func(native.Call, *Settings) int{
	"encode":                  encode,
	"decode":                  decode,
	"encode_sparse_array":     sparseArray,
	"encode_max_depth":        func(c native.Call, s *Settings) int { return nesting(c, &s.encodeDepth) },
	"decode_max_depth":        func(c native.Call, s *Settings) int { return nesting(c, &s.decodeDepth) },
	"encode_number_precision": precision,
	"encode_keep_buffer":      func(c native.Call, s *Settings) int { return toggle(c, &s.keepBuffer) },
	"encode_invalid_numbers":  invalidNumbers,
	"decode_invalid_numbers":  func(c native.Call, s *Settings) int { return toggle(c, &s.decodeInvalid) },
}

// Constants are the other values of the library.
var Constants = map[string]lua.LValue{
	"null": null, "_NAME": lua.LString("cjson"), "_VERSION": lua.LString("2.1.0"),
}

// null is cjson.null.
var null = &lua.LUserData{Metatable: lua.LNil}

// Settings are what a script can set. In Redis they stay for later scripts. Here they end
// with the run, as no script may depend on another.
//
// An array is too sparse if its highest index is above sparseSafe, and more than
// sparseRatio times the number of its elements. Depths count nested tables.
type Settings struct {
	convertSparse, keepBuffer    bool
	encodeInvalid, decodeInvalid bool
	invalidNull                  bool // NaN and infinity become null
	sparseRatio, sparseSafe      int
	encodeDepth, decodeDepth     int
	precision                    int
	markArrays                   bool

	// ArrayMeta is the metatable that MarkArrays gives to decoded arrays.
	ArrayMeta *lua.LTable
}

// ArrayField is the field of a metatable that makes encode write a table as an array, even an
// empty one.
const ArrayField = "__is_cjson_array"

// MarkArrays is the function decode_array_with_array_mt of Redis 8.
func MarkArrays(c native.Call, s *Settings) int { return toggle(c, &s.markArrays) }

// switchAt returns argument n, with the words on and off as booleans.
func switchAt(c native.Call, n int) lua.LValue {
	v := c.Get(n)
	if word, _ := v.(lua.LString); c.Redis8 && (word == "on" || word == "off") {
		return lua.LBool(word == "on")
	}
	return v
}

// Defaults returns the settings at the start of a run.
func Defaults() *Settings {
	return &Settings{
		keepBuffer: true, decodeInvalid: true, sparseRatio: 2, sparseSafe: 10,
		encodeDepth: 1000, decodeDepth: 1000, precision: 14,
	}
}

const (
	maxSetting = 1<<31 - 1
	maxNested  = 10_000 // how deep strict runs nest, whatever a script sets
)

// setting sets value to argument n, if there is one: an integer from low to high.
func setting(c native.Call, n int, value *int, low, high int) {
	if c.Get(n) == lua.LNil {
		return
	}
	i := c.Int(n)
	if i < low || i > high {
		c.ArgError(n, "expected integer between %d and %d", low, high)
	}
	*value = i
}

// limit raises an error if there are more than n arguments.
func limit(c native.Call, n int) {
	if c.GetTop() > n {
		c.ArgError(n+1, "found too many arguments")
	}
}

// nesting is a function that sets a depth and returns it.
func nesting(c native.Call, value *int) int {
	limit(c, 1)
	setting(c, 1, value, 1, maxSetting)
	return c.PushNumber(float64(*value))
}

// toggle is a function that sets a switch and returns it.
func toggle(c native.Call, value *bool) int {
	limit(c, 1)
	if v := switchAt(c, 1); v != lua.LNil {
		b, ok := v.(lua.LBool)
		if !ok {
			c.ArgError(1, "invalid option '%s'", c.Str(1))
		}
		*value = bool(b)
	}
	c.Push(lua.LBool(*value))
	return 1
}

func precision(c native.Call, s *Settings) int {
	limit(c, 1)
	setting(c, 1, &s.precision, 1, 14)
	return c.PushNumber(float64(s.precision))
}

func sparseArray(c native.Call, s *Settings) int {
	limit(c, 3)
	if v, ok := switchAt(c, 1).(lua.LBool); ok {
		s.convertSparse = bool(v)
	}
	setting(c, 2, &s.sparseRatio, 0, maxSetting)
	setting(c, 3, &s.sparseSafe, 0, maxSetting)
	c.Push(lua.LBool(s.convertSparse))
	c.PushNumber(float64(s.sparseRatio))
	return 2 + c.PushNumber(float64(s.sparseSafe))
}

func invalidNumbers(c native.Call, s *Settings) int {
	limit(c, 1)
	switch v := switchAt(c, 1).(type) {
	case lua.LBool:
		s.encodeInvalid, s.invalidNull = bool(v), false
	case lua.LString:
		if v != "null" {
			c.ArgError(1, "invalid option '%s'", string(v))
		}
		s.encodeInvalid, s.invalidNull = false, true
	case *lua.LNilType:
	default:
		c.TypeError(1, "boolean")
	}
	if s.invalidNull {
		c.Push(lua.LString("null"))
	} else {
		c.Push(lua.LBool(s.encodeInvalid))
	}
	return 1
}
