package lua

import (
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/trivetdb/trivet/fsm/internal/lua/native"
)

// A registry collects the functions that a library registers.
type registry struct {
	scope     *scope // of the library's code while it loads
	functions []Function
	callbacks []*lua.LFunction // of functions, in the same order
	places    map[string]int   // in functions, by name; nil until there are manyFunctions
	closed    bool             // the library has loaded
}

// manyFunctions is the number from which a map is faster than a search. A library registers its
// functions again at each call.
const manyFunctions = 32

// callback returns the function with a name, or nil.
func (g *registry) callback(name string) *lua.LFunction {
	if g.places != nil {
		if i, ok := g.places[name]; ok {
			return g.callbacks[i]
		}
		return nil
	}
	for i := range g.functions {
		if g.functions[i].Name == name {
			return g.callbacks[i]
		}
	}
	return nil
}

// add adds a function with a new name.
func (g *registry) add(f Function, callback *lua.LFunction) {
	g.functions, g.callbacks = append(g.functions, f), append(g.callbacks, callback)
	if len(g.functions) < manyFunctions {
		return
	}
	if g.places == nil {
		g.places = map[string]int{}
	}
	for i := len(g.places); i < len(g.functions); i++ {
		g.places[g.functions[i].Name] = i
	}
}

// redisRegister is redis.register_function. It takes a name and a function, or a table of
// named arguments.
func redisRegister(c call) int {
	g := c.run().loading
	if g == nil || g.closed {
		c.redisError("redis.register_function can only be called on FUNCTION LOAD command")
	}
	var f Function
	var callback *lua.LFunction
	switch c.GetTop() {
	case 1:
		f, callback = c.namedArguments()
	case 2:
		var ok bool
		if f.Name, ok = native.Text(c.Get(1)); !ok {
			c.redisError("first argument to redis.register_function must be a string")
		}
		if callback, ok = c.Get(2).(*lua.LFunction); !ok {
			c.redisError("second argument to redis.register_function must be a function")
		}
	default:
		c.redisError("wrong number of arguments to redis.register_function")
	}
	switch {
	case !goodName(f.Name):
		c.redisError(strings.TrimPrefix(errLibraryName, "ERR "))
	case g.callback(f.Name) != nil:
		c.redisError("Function already exists in the library")
	}
	c.Charge(callCost + len(g.functions)/10 + len(f.Name)/native.BytesPerStep)
	g.add(f, callback)
	return 0
}

// namedArguments reads the table of named arguments.
func (c call) namedArguments() (f Function, callback *lua.LFunction) {
	t, ok := c.Get(1).(*lua.LTable)
	if !ok {
		c.redisError("calling redis.register_function with a single argument is only applicable to Lua table (representing named arguments).")
	}
	named := false
	for k, v := c.Next(t, lua.LNil); k != lua.LNil; k, v = c.Next(t, k) {
		key, ok := native.Text(k)
		if !ok {
			c.redisError("named argument key given to redis.register_function is not a string")
		}
		switch strings.ToLower(key) {
		case "function_name":
			if f.Name, named = native.Text(v); !named {
				c.redisError("function_name argument given to redis.register_function must be a string")
			}
		case "description":
			if f.Description, f.Described = native.Text(v); !f.Described {
				c.redisError("description argument given to redis.register_function must be a string")
			}
		case "callback":
			if callback, ok = v.(*lua.LFunction); !ok {
				c.redisError("callback argument given to redis.register_function must be a function")
			}
		case "flags":
			f.Flags = c.functionFlags(v)
		default:
			c.redisError("unknown argument given to redis.register_function")
		}
	}
	switch {
	case !named:
		c.redisError("redis.register_function must get a function name argument")
	case callback == nil:
		c.redisError("redis.register_function must get a callback argument")
	}
	return f, callback
}

func (c call) functionFlags(v lua.LValue) (flags Flags) {
	t, ok := v.(*lua.LTable)
	if !ok {
		c.redisError("flags argument to redis.register_function must be a table representing function flags")
	}
	for i := 1; ; i++ {
		v := native.At(t, i)
		if v == lua.LNil {
			return flags
		}
		c.Charge(1)
		name, _ := v.(lua.LString)
		flag, ok := flagOf(strings.ToLower(string(name)))
		if !ok {
			c.redisError("unknown flag given")
		}
		flags |= flag
	}
}
