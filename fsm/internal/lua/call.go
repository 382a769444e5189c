package lua

import (
	lua "github.com/yuin/gopher-lua"

	"github.com/trivetdb/trivet/fsm/internal/lua/native"
)

// A call is a call of a library function that needs the run, and not only what
// native.Call offers.
type call struct{ native.Call }

// A function is the code of a library function. It pushes its results and
// returns how many there are.
type function func(c call) int

// wrap makes a function that scripts can call. The context of the calling thread is the
// run, whose work the function counts, so that all runs can share it.
func wrap(name string, f function) *lua.LFunction {
	return &lua.LFunction{IsG: true, Env: noEnv, GFunction: func(L *lua.LState) int {
		c := call{native.Call{LState: L, Work: &L.Context().(*run).Work, Name: name}}
		c.PayTime(functionCost)
		pending := c.Pending
		n := f(c)
		c.Pending = pending
		return n
	}}
}

// noEnv is the environment of library functions, which use none.
var noEnv = native.NewTable(0, 0)

func (c call) run() *run { return c.Context().(*run) }

// results pushes the results of a function and returns how many there are.
func (c call) results(values ...lua.LValue) int { return c.PushAll(values) }

// where returns the position of the caller at a level. A protected call runs in a thread
// of its own: past the end of that, the search goes on in the thread that made the call.
func (c call) where(level int) string {
	L := c.LState
	for {
		depth := 0
		for {
			if _, ok := L.GetStack(depth); !ok || depth == level {
				break
			}
			depth++
		}
		outer := c.run().threads.callers[L]
		if depth == level || outer == nil {
			return native.Where(L, level)
		}
		L, level = outer, level-depth
	}
}

// callback calls f with arguments and returns its first result. Until f returns, the
// script cannot yield: gopher-lua could not come back into the library function.
func (c call) callback(f lua.LValue, args ...lua.LValue) lua.LValue {
	c.PayTime(callbackCost)
	c.Push(f)
	c.PushAll(args)
	r := c.run()
	r.threads.callbacks++
	c.LState.Call(len(args), 1)
	r.threads.callbacks--
	v := c.Get(-1)
	c.Pop(1)
	return v
}
