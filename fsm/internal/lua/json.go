package lua

import (
	lua "github.com/yuin/gopher-lua"

	"github.com/trivetdb/trivet/fsm/internal/lua/cjson"
	"github.com/trivetdb/trivet/fsm/internal/lua/native"
)

// jsonFunctions are functions of cjson, before they are bound to settings.
type jsonFunctions = map[string]func(native.Call, *cjson.Settings) int

// jsonFunctions8 are those of Redis 8.8.
var jsonFunctions8 = with(cjson.Functions, jsonFunctions{"decode_array_with_array_mt": cjson.MarkArrays})

// arrayMeta is the metatable of decoded arrays, which scripts cannot change.
var arrayMeta = guarded(field(cjson.ArrayField, lua.LTrue))

func jsonDefaults() *cjson.Settings {
	s := cjson.Defaults()
	s.ArrayMeta = arrayMeta
	return s
}

// jsonLibrary returns the functions of the global cjson, whose settings end with the run.
func jsonLibrary(functions jsonFunctions) map[string]function {
	return bindJSON(functions, func(r *run) *cjson.Settings {
		if r.json == nil {
			r.json = jsonDefaults()
		}
		return r.json
	})
}

func bindJSON(functions jsonFunctions, settings func(*run) *cjson.Settings) map[string]function {
	all := map[string]function{"new": jsonNew}
	for name, f := range functions {
		all[name] = func(c call) int { return f(c.Call, settings(c.run())) }
	}
	return all
}

// jsonNew returns a library with its own settings. Without Machine.Redis8 it returns the global one.
func jsonNew(c call) int {
	if !c.Redis8 {
		return c.results(redis7.script.table.RawGetString("cjson"))
	}
	c.ChargeTable()
	c.Charge(2 * native.HashCost * (len(jsonFunctions8) + len(cjson.Constants)))
	own := jsonDefaults()
	return c.results(library(bindJSON(jsonFunctions8, func(*run) *cjson.Settings { return own }), cjson.Constants))
}
