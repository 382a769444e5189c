package lua

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/trivetdb/trivet/fsm/internal/lua/cjson"
	"github.com/trivetdb/trivet/fsm/internal/lua/cmsgpack"
	"github.com/trivetdb/trivet/fsm/internal/lua/cstruct"
	"github.com/trivetdb/trivet/fsm/internal/lua/native"
)

// An environment has the globals of one version of Redis. Scripts can list them, so old logs
// need the old ones, in the same order.
type environment struct {
	script   *scope // without KEYS and ARGV
	function *scope
	load     *scope // of a library while it registers its functions
}

var redis7, redis8 environment

func environmentOf(newer bool) *environment {
	if newer {
		return &redis8
	}
	return &redis7
}

// constants are the values of a library that are not functions.
type constants = map[string]lua.LValue

func init() {
	shared := map[string]*lua.LTable{
		"string": library(stringFunctions, nil), "table": library(tableFunctions, nil), "math": library(mathFunctions, mathConstants),
		"coroutine": library(coroutineFunctions, nil), "bit": library(bitFunctions, nil),
		"cmsgpack": library(plain(cmsgpack.Functions), cmsgpack.Constants), "struct": library(plain(cstruct.Functions), nil),
	}
	for name, t := range shared {
		shared[name] = guarded(t)
	}
	stringMeta.RawSetString("__index", shared["string"])
	seenMeta = guarded(field("__index", shared["string"]))

	shared["cjson"] = guarded(library(jsonLibrary(cjson.Functions), cjson.Constants))
	redis7 = newEnvironment(shared, map[string]constants{"redis": with(redisConstants, version("REDIS", 7, 2, 4))})

	shared["cjson"] = guarded(library(jsonLibrary(jsonFunctions8), cjson.Constants))
	shared["os"] = guarded(library(map[string]function{"clock": osClock}, nil))
	redis := with(redisConstants, version("REDIS", 8, 8, 0))
	server := with(redis, version("VALKEY", 9, 1, 0), constants{"SERVER_NAME": lua.LString("valkey")})
	redis8 = newEnvironment(shared, map[string]constants{"redis": redis, "server": server})
}

// What the table redis has while a library loads, and what it has only in scripts.
var (
	loadFunctions  = map[string]function{"register_function": redisRegister, "log": redisLog}
	notInFunctions = []string{"breakpoint", "debug", "replicate_commands"}
)

// newEnvironment builds the scopes from guarded libraries, and from the constants of the table
// redis under each of its names.
func newEnvironment(libraries map[string]*lua.LTable, apis map[string]constants) environment {
	inScripts, inFunctions, atLoad := maps.Clone(libraries), maps.Clone(libraries), native.NewTable(0, 0)
	for _, name := range slices.Sorted(maps.Keys(apis)) {
		inScripts[name] = guarded(library(redisFunctions, apis[name]))

		api := library(redisFunctions, apis[name])
		for _, name := range notInFunctions {
			api.RawSetString(name, lua.LNil)
		}
		inFunctions[name] = guarded(api)

		fewer := maps.Clone(apis[name])
		maps.DeleteFunc(fewer, func(name string, _ lua.LValue) bool { return strings.HasPrefix(name, "REPL_") })
		api = library(loadFunctions, fewer)
		api.Metatable = field("__index", missing)
		atLoad.RawSetString(name, guarded(api))
	}
	atLoad.Metatable = field("__index", missing)
	return environment{script: globalScope(inScripts), function: globalScope(inFunctions), load: scopeOf(atLoad)}
}

// globalScope returns a scope with libraries and Lua's base functions.
func globalScope(libraries map[string]*lua.LTable) *scope {
	globals := native.NewTable(0, 0)
	for _, name := range slices.Sorted(maps.Keys(libraries)) {
		globals.RawSetString(name, libraries[name])
	}
	addFunctions(globals, baseFunctions)
	globals.RawSetString("_VERSION", lua.LString("Lua 5.1"))
	globals.Metatable = field("__index", missing)
	return scopeOf(globals)
}

// version returns the constants that name the version of a server.
func version(server string, major, minor, patch int) constants {
	return constants{
		server + "_VERSION":     lua.LString(fmt.Sprintf("%d.%d.%d", major, minor, patch)),
		server + "_VERSION_NUM": lua.LNumber(major<<16 | minor<<8 | patch),
	}
}

// with returns the union of maps.
func with[V any](all ...map[string]V) map[string]V {
	union := map[string]V{}
	for _, m := range all {
		maps.Copy(union, m)
	}
	return union
}

// stepSeconds is about how long a step of a script takes.
const stepSeconds = 30e-9

// osClock estimates the CPU time of the run from its steps, so that all nodes agree.
func osClock(c call) int { return c.PushNumber(float64(c.run().spent()) * stepSeconds) }
