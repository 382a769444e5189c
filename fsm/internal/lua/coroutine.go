package lua

import (
	"errors"
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/trivetdb/trivet/fsm/internal/lua/native"
)

var coroutineFunctions = map[string]function{
	"create":  coCreate,
	"resume":  coResume,
	"running": coRunning,
	"status":  coStatus,
	"wrap":    coWrap,
	"yield":   coYield,
}

// create returns a new coroutine, a thread of gopher-lua's that runs f.
func (c call) create(f *lua.LFunction) *lua.LState {
	if f.IsG {
		c.ArgError(1, "Lua function expected")
	}
	c.Charge(threadCost)
	th := c.newThread()
	if c.run().threads.started == nil {
		c.run().threads.started = map[*lua.LState]*lua.LFunction{}
	}
	c.run().threads.started[th] = f
	return th
}

func coCreate(c call) int {
	f, ok := c.Get(1).(*lua.LFunction)
	if !ok {
		c.ArgError(1, "Lua function expected")
	}
	return c.results(c.create(f))
}

// thread returns the coroutine that is argument n.
func (c call) thread(n int) *lua.LState {
	th, ok := c.Get(n).(*lua.LState)
	if !ok {
		c.ArgError(n, "coroutine expected")
	}
	return th
}

// status is coroutine.status. A coroutine is normal while it waits for one that it has
// resumed.
func (c call) status(th *lua.LState) string {
	switch {
	case th == c.LState:
		return "running"
	case th.Dead:
		return "dead"
	case th.Parent != nil:
		return "normal"
	}
	return "suspended"
}

// resume runs a coroutine until it yields or ends. Like a protected call it takes Go's
// stack, so the depth of both together is bounded.
func (c call) resume(th *lua.LState, args []lua.LValue) (results []lua.LValue, fault lua.LValue) {
	r := c.run()
	if status := c.status(th); status != "suspended" {
		if status != "dead" {
			status = "non-suspended"
		}
		return nil, lua.LString("cannot resume " + status + " coroutine")
	}
	if r.threads.pending >= maxPending {
		return nil, lua.LString("C stack overflow")
	}
	c.Charge(callCost / 5)
	c.Pay(resumeCost + 2*len(args))
	below, ok := c.deeper()
	if !ok {
		return nil, lua.LString("C stack overflow")
	}
	room := native.Registers(th)
	r.threads.pending++
	current, callbacks := c.G.CurrentThread, r.threads.callbacks
	r.threads.callbacks = 0
	state, err, results := c.Resume(th, r.threads.started[th], args...)
	c.G.CurrentThread = current
	r.threads.pending--
	r.threads.callbacks = callbacks
	r.below = below
	if s, ok := faultText(err); ok && r.Strict() && strings.HasPrefix(s, mistake) {
		r.breakOff(errors.New(s))
	}
	c.Charge(0)
	c.payGrown(th, room)
	c.Spread(len(results))
	if state == lua.ResumeError {
		var caught *lua.ApiError
		if errors.As(err, &caught) {
			return nil, r.words(caught.Object)
		}
		return nil, lua.LString(err.Error())
	}
	return results, nil
}

// mistake is how the runtime errors of Go begin. Gopher-lua turns one into an error of the
// coroutine.
const mistake = "runtime error: "

// faultText returns the text of an error that a coroutine ended with.
func faultText(err error) (string, bool) {
	var caught *lua.ApiError
	if !errors.As(err, &caught) {
		return "", false
	}
	return native.Text(caught.Object)
}

func coResume(c call) int {
	results, fault := c.resume(c.thread(1), c.rest(2))
	if fault != nil {
		return c.answer(false, fault)
	}
	return c.answer(true, results...)
}

func coWrap(c call) int {
	th := c.create(c.Function(1))
	c.Push(wrap("wrap", func(c call) int {
		results, fault := c.resume(th, c.rest(1))
		if fault != nil {
			if s, ok := native.Text(fault); ok {
				fault = lua.LString(native.Where(c.LState, 1) + s)
			}
			c.Error(fault, 0)
		}
		return c.PushAll(results)
	}))
	return 1
}

// coYield returns -1, which tells gopher-lua to leave the coroutine.
func coYield(c call) int {
	if c.Parent == nil || c.run().threads.callbacks > 0 {
		c.RaiseBare("attempt to yield across metamethod/C-call boundary")
	}
	c.Spread(c.GetTop())
	return -1
}

func coStatus(c call) int {
	return c.results(lua.LString(c.status(c.thread(1))))
}

func coRunning(c call) int {
	if c.run().threads.started[c.LState] == nil {
		return c.results(lua.LNil)
	}
	return c.results(c.LState)
}
