package lua

import (
	"fmt"

	lua "github.com/yuin/gopher-lua"

	"github.com/trivetdb/trivet/fsm/internal/lua/native"
)

// A protected call runs in a thread of its own. When an error is raised, gopher-lua closes
// all upvalues of the thread, even those of functions that go on after pcall. From then on a
// function and its closures would have separate copies of a variable.

// protect calls f with arguments and returns its results, or the error value.
func (c call) protect(f lua.LValue, args []lua.LValue) (results []lua.LValue, fault lua.LValue) {
	r := c.run()
	if r.threads.pending >= maxPending {
		return nil, lua.LString("C stack overflow")
	}
	c.Charge(pcallCost)
	c.Pay(len(args))
	below, ok := c.deeper()
	if !ok {
		return nil, lua.LString("C stack overflow")
	}
	r.threads.pending++
	callbacks := r.threads.callbacks
	th := c.borrow()
	room := native.Registers(th)
	current := c.G.CurrentThread
	c.G.CurrentThread = th
	if r.threads.callers == nil {
		r.threads.callers = map[*lua.LState]*lua.LState{}
	}
	r.threads.callers[th] = c.LState
	th.Push(f)
	for _, a := range args {
		th.Push(a)
	}
	fault = r.try(th, len(args), lua.MultRet)
	delete(r.threads.callers, th)
	c.G.CurrentThread = current
	r.threads.pending--
	r.threads.callbacks = callbacks
	r.below = below
	c.payGrown(th, room)
	if fault != nil {
		c.Charge(faultCost)
		r.threads.lost++
		return nil, fault
	}
	c.Spread(th.GetTop())
	results = stackFrom(th, 1)
	th.SetTop(0)
	r.threads.idle = append(r.threads.idle, th)
	return results, nil
}

// borrow returns a thread for a protected call. Threads are reused until one ends with an
// error.
func (c call) borrow() *lua.LState {
	r := c.run()
	if last := len(r.threads.idle) - 1; last >= 0 {
		th := r.threads.idle[last]
		r.threads.idle = r.threads.idle[:last]
		return th
	}
	if r.threads.lost > 0 {
		r.threads.lost-- // paid with faultCost
	} else {
		c.Pay(borrowCost)
	}
	return c.newThread()
}

// thrown carries an error value in a panic.
type thrown struct{ value lua.LValue }

// throw replaces gopher-lua's function for panics, which formats a stack trace first. With a
// deep stack that takes longer than the script.
func throw(L *lua.LState) { panic(thrown{L.Get(-1)}) }

// tooManyCalls is gopher-lua's panic when calls of a thread nest too deep, which is an error
// of the script.
const tooManyCalls = "lua callstack overflow"

// try calls the function that is under nargs arguments on L's stack. It returns nil or the
// error value, after which L is unusable.
func (r *run) try(L *lua.LState, nargs, nret int) (fault lua.LValue) {
	L.Panic = throw
	defer func() {
		p := recover()
		if p == nil {
			return
		}
		r.line = lineOf(L)
		switch p := p.(type) {
		case thrown:
			fault = r.words(p.value)
		case *lua.ApiError:
			fault = r.words(p.Object)
		default: // a bug of ours or of gopher-lua's, which shows on every node alike
			if r.Strict() && p != any(tooManyCalls) {
				r.breakOff(p)
			}
			fault = lua.LString(fmt.Sprintf("%s:%d: %s", r.source, r.line, r.names.plain(r.source, fmt.Sprint(p))))
		}
	}()
	L.Call(nargs, nret)
	return nil
}

// lineOf returns the running line, or 1.
func lineOf(L *lua.LState) int {
	for level := 0; ; level++ {
		dbg, ok := L.GetStack(level)
		if !ok {
			return 1
		}
		if _, err := L.GetInfo("Sl", dbg, lua.LNil); err == nil && dbg.CurrentLine > 0 {
			return dbg.CurrentLine
		}
	}
}

// words replaces gopher-lua's error texts by Lua's.
func (r *run) words(v lua.LValue) lua.LValue {
	if s, ok := v.(lua.LString); ok {
		return lua.LString(r.names.plain(r.source, string(s)))
	}
	return v
}

// rest returns the arguments from n.
func (c call) rest(n int) []lua.LValue { return stackFrom(c.LState, n) }

// stackFrom returns the values of a thread's stack from n.
func stackFrom(L *lua.LState, n int) []lua.LValue {
	values := make([]lua.LValue, max(L.GetTop()-n+1, 0))
	for i := range values {
		values[i] = L.Get(n + i)
	}
	return values
}

// answer pushes the results of a protected call.
func (c call) answer(ok lua.LBool, results ...lua.LValue) int {
	c.Push(ok)
	return 1 + c.PushAll(results)
}

// callable returns nil, or the error if v cannot be called.
func callable(v lua.LValue) (fault lua.LValue) {
	if v.Type() == lua.LTFunction || metamethod(v, "__call").Type() == lua.LTFunction {
		return nil
	}
	return lua.LString("attempt to call a " + native.TypeName(v) + " value")
}

func basePcall(c call) int {
	if c.GetTop() == 0 { // as in Redis, whose pcall does not check
		return c.answer(false, lua.LString("attempt to call a nil value"))
	}
	f := c.Get(1)
	if fault := callable(f); fault != nil {
		return c.answer(false, fault)
	}
	results, fault := c.protect(f, c.rest(2))
	if fault == nil {
		return c.answer(true, results...)
	}
	// Errors of redis.call are tables, but pcall returns their text.
	if t, ok := fault.(*lua.LTable); ok {
		if s := t.RawGetString("err"); lua.LVCanConvToString(s) {
			fault = s
		}
	}
	return c.answer(false, fault)
}

// baseXpcall calls the handler after the stack is unwound, and not before as in Lua:
// debug functions, which could tell the difference, do not exist here.
func baseXpcall(c call) int {
	if c.GetTop() < 2 {
		c.ArgError(2, "value expected")
	}
	f, handler := c.Get(1), c.Get(2)
	fault := callable(f)
	if fault == nil {
		var results []lua.LValue
		if results, fault = c.protect(f, nil); fault == nil {
			return c.answer(true, results...)
		}
	}
	results, failed := c.protect(handler, []lua.LValue{fault})
	if failed != nil {
		return c.answer(false, lua.LString("error in error handling"))
	}
	return c.answer(false, results...)
}
