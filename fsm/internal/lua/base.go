package lua

import (
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/lua/native"
	"github.com/trivetdb/trivet/fsm/internal/lua/number"
)

var baseFunctions = map[string]function{
	"assert":         baseAssert,
	"collectgarbage": baseCollect,
	"error":          baseError,
	"gcinfo":         func(c call) int { return c.PushNumber(used(c)) },
	"getmetatable":   baseGetMetatable,
	"ipairs":         baseIpairs,
	"load":           baseLoad,
	"loadstring":     baseLoadString,
	"next":           baseNext,
	"pairs":          basePairs,
	"pcall":          basePcall,
	"rawequal":       baseRawEqual,
	"rawget":         baseRawGet,
	"rawset":         baseRawSet,
	"select":         baseSelect,
	"setmetatable":   baseSetMetatable,
	"tonumber":       baseToNumber,
	"tostring":       baseToString,
	"type":           func(c call) int { c.Push(lua.LString(native.TypeName(c.Any(1)))); return 1 },
	"unpack":         baseUnpack,
	"xpcall":         baseXpcall,
}

func baseAssert(c call) int {
	if lua.LVIsFalse(c.Any(1)) {
		c.Raise("%s", c.OptStr(2, "assertion failed!"))
	}
	c.Spread(c.GetTop())
	return c.GetTop()
}

// used stands for the memory in use, in KiB. It follows the steps, so that all nodes agree.
func used(c call) float64 { return 40 + float64(c.run().spent())/1024 }

// baseCollect only answers: what Go collects, and when, must not show.
func baseCollect(c call) int {
	switch what := c.OptStr(1, "collect"); what {
	case "count":
		return c.PushNumber(used(c))
	case "collect", "stop", "restart", "step", "setpause", "setstepmul":
		return c.PushNumber(0)
	default:
		c.ArgError(1, "invalid option '%s'", what)
	}
	return 0
}

// baseError adds the position itself, as a protected call runs in a thread of its own:
// see where.
func baseError(c call) int {
	level := c.OptInt(2, 1)
	v := c.Get(1)
	if c.Strict() && level > maxLevel {
		level = 0
	}
	if s, ok := native.Text(v); ok && level > 0 {
		c.PayMade(2 * len(s))
		v = lua.LString(c.where(level) + s)
	}
	// gopher-lua would add a position to a string.
	c.Error(v, 0)
	return 0
}

// baseGetMetatable hides the metatables that guard the libraries: a script that got one
// could change what all runs share.
func baseGetMetatable(c call) int {
	v := c.Any(1)
	var meta lua.LValue = lua.LNil
	switch v := v.(type) {
	case lua.LString:
		meta = seenMeta
	case *lua.LTable:
		switch {
		case v == c.run().env:
			meta = guardedMeta
		case backing[v] != nil:
		default:
			meta = v.Metatable
			if locked := metamethod(v, "__metatable"); locked != lua.LNil {
				meta = locked
			}
		}
	}
	return c.results(meta)
}

// guardedMeta is what getmetatable(_G) returns.
var guardedMeta = guarded(native.NewTable(0, 0))

func baseSetMetatable(c call) int {
	t := c.Table(1)
	if meta := c.Get(2).Type(); c.GetTop() < 2 || meta != lua.LTNil && meta != lua.LTTable {
		c.ArgError(2, "nil or table expected")
	}
	if c.run().readonly(t) {
		c.RaiseBare(errReadonly)
	}
	if metamethod(t, "__metatable") != lua.LNil {
		c.Raise("cannot change a protected metatable")
	}
	t.Metatable = c.Get(2)
	if meta, ok := c.Get(2).(*lua.LTable); ok {
		c.run().noteMeta(meta)
	}
	return c.results(t)
}

var ipairsStep = wrap("ipairs", func(c call) int {
	i := c.Int(2) + 1
	v := native.At(c.Table(1), i)
	if v == lua.LNil {
		return 0
	}
	return c.results(lua.LNumber(i), v)
})

func baseIpairs(c call) int {
	t := c.Table(1)
	return c.results(ipairsStep, t, lua.LNumber(0))
}

var nextStep = wrap("next", baseNext)

func baseNext(c call) int {
	k, v := c.Next(c.Table(1), c.Get(2))
	if k == lua.LNil {
		return c.results(k)
	}
	return c.results(k, v)
}

func basePairs(c call) int {
	t := c.Table(1)
	return c.results(nextStep, t, lua.LNil)
}

func baseRawEqual(c call) int {
	a, b := c.Any(1), c.Any(2)
	c.payCompare(a, b)
	return c.results(lua.LBool(c.RawEqual(a, b)))
}

// baseRawGet looks behind the empty tables that scripts see in the place of _G and of
// libraries.
func baseRawGet(c call) int {
	t := c.Table(1)
	if behind := backing[t]; behind != nil {
		t = behind
	}
	c.PayKey(c.Any(2))
	v := t.RawGet(c.Any(2))
	if t == c.run().env {
		if v = c.run().globals.RawGet(c.Get(2)); v == lua.LNil {
			v = c.run().scope.table.RawGet(c.Get(2))
		}
	}
	return c.results(v)
}

func baseRawSet(c call) int {
	t := c.Table(1)
	key, v := c.Any(2), c.Any(3)
	if c.run().readonly(t) {
		c.RaiseBare(errReadonly)
	}
	c.PayKey(key)
	c.Grow(t, key)
	c.Set(t, key, v)
	return c.results(t)
}

func baseSelect(c call) int {
	n := c.GetTop()
	if s, ok := c.Get(1).(lua.LString); ok && s == "#" {
		return c.PushNumber(float64(n - 1))
	}
	c.Spread(n)
	i := c.Int(1)
	switch {
	case i < 0:
		i = n + i
	case i > n:
		i = n
	}
	if i < 1 {
		c.ArgError(1, "index out of range")
	}
	return n - i
}

func baseToNumber(c call) int {
	base := c.OptInt(2, 10)
	v := c.Any(1)
	if base == 10 {
		if f, ok := c.Number(v); ok {
			return c.PushNumber(f)
		}
		return c.results(lua.LNil)
	}
	c.PayMade(len(c.Str(1)))
	if base < 2 || base > 36 {
		c.ArgError(2, "base out of range")
	}
	if f, ok := number.ParseBase(c.Str(1), base); ok {
		return c.PushNumber(f)
	}
	return c.results(lua.LNil)
}

func baseToString(c call) int {
	v := c.Any(1)
	if f := metamethod(v, "__tostring"); f != lua.LNil {
		return c.results(c.callback(f, v))
	}
	c.Pay(showCost)
	return c.results(lua.LString(c.run().show(v)))
}

// showCost is the steps of tostring, which remembers tables and functions.
const showCost = 20

// baseUnpack refuses more results than Lua's stack would hold.
func baseUnpack(c call) int {
	t := c.Table(1)
	first := c.OptInt(2, 1)
	last := 0
	if c.Get(3) == lua.LNil {
		last = c.border(t)
	} else {
		last = c.Int(3)
	}
	if first > last {
		return 0
	}
	n := last - first + 1
	if n <= 0 || n+c.GetTop() > native.MaxStack {
		c.Raise("too many results to unpack")
	}
	c.Charge(n)
	c.Spread(n)
	for i := first; i <= last; i++ {
		c.Push(native.At(t, i))
	}
	return n
}

func baseLoadString(c call) int {
	code := c.Str(1)
	name := c.OptStr(2, code)
	return c.load(code, name)
}

// baseLoad collects the code from a function, piece by piece.
func baseLoad(c call) int {
	f := c.Function(1)
	name := c.OptStr(2, "=(load)")
	var b strings.Builder
	for {
		v := c.callback(f)
		s, ok := native.Text(v)
		if v == lua.LNil || s == "" && ok {
			break
		}
		if !ok {
			return c.results(lua.LNil, lua.LString("reader function must return a string"))
		}
		c.Charge(callCost)
		c.PayMade(len(s))
		b.WriteString(s)
		c.checkCode(b.Len()) // no need to collect what is too long to compile
	}
	return c.load(b.String(), name)
}

// checkCode ends a strict run that cannot compile so many bytes.
func (c call) checkCode(size int) {
	if c.Strict() && cost.Times(size, compileCost) > c.AtOnce() {
		c.ChargeTime(-1)
	}
}

// load compiles code, and pushes the function, or nil and the error.
func (c call) load(code, name string) int {
	c.checkCode(len(code))
	c.run().unseen += loadedOverhead + loadedPerByte*len(code) + len(name)
	c.Charge(faultCost + 20*len(code))
	c.Pay(cost.Times(len(code), compileCost))
	c.PayRead(len(name))
	form, err := compile(code, chunkName(name), formOf(c.Strict()))
	if err != nil {
		return c.results(lua.LNil, lua.LString(err.Error()))
	}
	outer := &lua.LFunction{Env: c.run().env, Proto: form.proto}
	return c.results(c.callback(outer, operators...))
}

// chunkName returns the name of a chunk as Lua's errors show it.
func chunkName(name string) string {
	if strings.HasPrefix(name, "=") || strings.HasPrefix(name, "@") {
		return name[1:]
	}
	line, _, cut := strings.Cut(name, "\n")
	if cut || len(line) > 45 {
		line = line[:min(len(line), 45)] + "..."
	}
	return `[string "` + line + `"]`
}
