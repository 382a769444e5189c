package lua

import (
	"maps"
	"slices"
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/trivetdb/trivet/fsm/internal/lua/native"
	"github.com/trivetdb/trivet/resp"
)

// All runs share the libraries, which are built once and never change. A script sees an
// empty table in the place of each, whose metatable has the library as __index and refuses
// assignments.
var (
	backing    = map[*lua.LTable]*lua.LTable{} // from such an empty table to what is behind it
	stringMeta = native.NewTable(0, 0)         // the metatable of strings
	seenMeta   *lua.LTable                     // what getmetatable("") returns
)

var refuse = wrap("", func(c call) int {
	c.Raise("%s", errReadonly)
	return 0
})

const errReadonly = "Attempt to modify a readonly table"

// missing raises the error for a global that does not exist.
var missing = wrap("", func(c call) int {
	name, _ := native.Text(c.Get(2))
	c.Raise("Script attempted to access nonexistent global variable '%s'", name)
	return 0
})

// plain wraps the functions of a library that does without the run.
func plain(functions map[string]func(native.Call) int) map[string]function {
	all := map[string]function{}
	for name, f := range functions {
		all[name] = func(c call) int { return f(c.Call) }
	}
	return all
}

// known reports whether a library, or "_G", has something of that name in every environment.
func known(library, name string) bool {
	globals := redis7.script.table
	t := globals
	if library != "_G" {
		empty, _ := globals.RawGetString(library).(*lua.LTable)
		t = backing[empty]
	}
	return t != nil && t.RawGetString(name) != lua.LNil
}

// library builds the table of a library. The order of its names is fixed, as pairs shows it.
func library(functions map[string]function, constants map[string]lua.LValue) *lua.LTable {
	t := native.NewTable(0, 0)
	addFunctions(t, functions)
	for _, name := range slices.Sorted(maps.Keys(constants)) {
		t.RawSetString(name, constants[name])
	}
	return t
}

// addFunctions adds the functions in the order of their names, since pairs shows the
// order of insertion.
func addFunctions(t *lua.LTable, functions map[string]function) {
	for _, name := range slices.Sorted(maps.Keys(functions)) {
		t.RawSetString(name, wrap(name, functions[name]))
	}
}

// guarded returns an empty table in the place of t, which scripts can read and not change.
func guarded(t *lua.LTable) *lua.LTable {
	empty := native.NewTable(0, 0)
	meta := field("__index", t)
	meta.RawSetString("__newindex", refuse)
	empty.Metatable = meta
	backing[empty] = t
	return empty
}

// open gives a run its globals, and L with them.
func (r *run) open(L *lua.LState, keys, argv [][]byte) {
	if r.env == nil {
		r.surroundings = newSurroundings()
	}
	if r.loading == nil {
		r.globals.RawSetString("KEYS", r.list(keys, 0))
		r.globals.RawSetString("ARGV", r.list(argv, r.borrows))
		r.enter(environmentOf(r.Redis8).script)
	} else {
		r.enter(r.loading.scope)
	}
	L.Env = r.env
	L.SetMetatable(lua.LString(""), stringMeta)
}

// surroundings hold the globals of a run. The environment env is an empty table whose
// metatable leads to globals, which has KEYS and ARGV, and from there to the scope. A script
// can change only KEYS and ARGV themselves, so the next one gets the same tables.
type surroundings struct{ env, globals *lua.LTable }

func newSurroundings() surroundings {
	s := surroundings{native.NewTable(0, 0), native.NewTable(0, 4)}
	meta := field("__index", s.globals)
	meta.RawSetString("__newindex", refuse)
	s.env.Metatable = meta
	return s
}

// bequeath returns the surroundings for the next script, without KEYS and ARGV. Their names
// stay in the table, so that pairs shows them in the same order.
func (s surroundings) bequeath() surroundings {
	s.globals.RawSetString("KEYS", lua.LFalse)
	s.globals.RawSetString("ARGV", lua.LFalse)
	return s
}

// A scope has the globals that all runs of a kind share. The kinds are scripts, functions,
// and libraries while they load.
type scope struct {
	table *lua.LTable
	meta  *lua.LTable // whose __index is table
}

func scopeOf(table *lua.LTable) *scope { return &scope{table, field("__index", table)} }

// enter gives a run the globals of a scope.
func (r *run) enter(s *scope) {
	r.scope = s
	r.globals.Metatable = s.meta
	if r.loading == nil || r.loading.closed {
		r.globals.RawSetString("_G", r.env)
	}
}

// sharedText is up to how many bytes the strings of a list share one allocation, which each of them keeps alive.
const sharedText = 1 << 10

func (r *run) list(items [][]byte, borrows int) *lua.LTable {
	var shared strings.Builder
	size := 0
	for _, item := range items {
		size += len(item)
	}
	shared.Grow(min(size, sharedText))
	t := r.Arena.Table(len(items), 0)
	for i, item := range items {
		if start := shared.Len(); start+len(item) <= sharedText {
			shared.Write(item)
			t.RawSetInt(i+1, r.Arena.String(shared.String()[start:]))
		} else if borrows > 0 && len(item) >= borrows {
			t.RawSetInt(i+1, lua.LString(resp.Shared(item)))
		} else {
			t.RawSetInt(i+1, lua.LString(item))
		}
	}
	return t
}

// readonly reports whether scripts may only read t.
func (r *run) readonly(t *lua.LTable) bool { return t == r.env || backing[t] != nil }

// walk is next for library functions. It pays for the places that it passes.
func walk(c native.Call, t *lua.LTable, key lua.LValue) (k, v lua.LValue) {
	r := call{c}.run()
	if !c.Strict() {
		return r.next(t, key)
	}
	if s, ok := key.(lua.LString); ok {
		c.PayRead(len(s))
	}
	k, v = r.next(t, key)
	if t != r.env && backing[t] == nil {
		c.ChargeTime(native.NextCost + native.Walked(t, key, k))
	}
	return k, v
}

// nextRaw is walk for a table that stands for itself.
func (c call) nextRaw(t *lua.LTable, key lua.LValue) (k, v lua.LValue) {
	k, v = t.Next(key)
	if c.Strict() {
		c.ChargeTime(native.NextCost + native.Walked(t, key, k))
	}
	return k, v
}

// next is Lua's next. For an empty table of a library it goes through the library.
func (r *run) next(t *lua.LTable, key lua.LValue) (k, v lua.LValue) {
	if t != r.env {
		if behind := backing[t]; behind != nil {
			t = behind
		}
		return t.Next(key)
	}
	if key == lua.LNil || r.globals.RawGet(key) != lua.LNil {
		if k, v = r.globals.Next(key); k != lua.LNil {
			return k, v
		}
		key = lua.LNil
	}
	return r.scope.table.Next(key)
}
