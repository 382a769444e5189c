package lua

import (
	"fmt"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/resp"
)

// A measurer is a host that notes what the script holds at each call.
type measurer struct {
	counter
	m    *Machine
	held []int
}

func (h *measurer) Call(args [][]byte) (resp.Value, bool) {
	bytes, values := h.m.Held()
	h.held = append(h.held, bytes, values)
	return h.counter.Call(args)
}

// An outcome is all that a run shows.
type outcome struct {
	reply, held string
	steps       int
}

func runOn(m *Machine, p *Program) outcome {
	meter := cost.New(cost.Limit)
	m.Meter, m.Deep, m.Redis8 = &meter, true, true
	h := &measurer{m: m}
	v := m.Run(p, h, [][]byte{[]byte("key")}, nil)
	return outcome{fmt.Sprint(v), fmt.Sprint(h.held), meter.Spent()}
}

// checkHoisted compares a script with its form Strict, and a machine that has kept it with one that has not.
// It returns the steps that hoisting saves.
func checkHoisted(t *testing.T, script string) int {
	t.Helper()
	hoisted, err := CompileAs(script, Hoisted)
	strict, err2 := CompileAs(script, Strict)
	if err != nil || err2 != nil {
		t.Fatalf("%.100s: %v, %v", script, err, err2)
	}
	strict.code.kept = Hoisted // or the machine would compile it again
	want, first := runOn(&Machine{}, strict), runOn(&Machine{}, hoisted)
	if first.reply != want.reply {
		t.Errorf("%.200s: got %s, want %s", script, first.reply, want.reply)
	}
	for _, m := range []*Machine{{Exclusive: true}, {Exclusive: true}, {Reused: true}} {
		for range 3 {
			if again := runOn(m, hoisted); again != first {
				t.Errorf("%.200s: got %v, and at first %v", script, again, first)
			}
		}
	}
	return want.steps - first.steps
}

func TestHoistingDoesNotShow(t *testing.T) {
	var many strings.Builder
	for i := range 190 {
		fmt.Fprintf(&many, "local c%d = %d ", i, i)
	}
	for _, script := range []string{
		"local rcall = redis.call local function f() return rcall('x') end local function g() return f() + f() end return g()",
		"local n = 0 local function f() n = n + 1 return n end return {f(), f()}",
		"local t = {} local function f() t[#t + 1] = 1 return #t end return f()",
		"local t = {} local function f() return t end local function g() table.insert(f(), 1) return #f() end return g()",
		"local k = KEYS[1] local function f(k) return k end local function g() return k end return {f(1), g()}",
		"local function f() return KEYS[1] end KEYS[1] = KEYS[1] .. '!' return f()",
		"local function f() local n = 0 return function() n = n + 1 return n end end local g = f() return {g(), g(), f()()}",
		"local function f() return 1 end local a = f() local function f() return 2 end return {a, f()}",
		"local f = tonumber('1') local a = f local function f() return 2 end return {a, f()}",
		"local a = type(1) local function type() return 'mine' end return {a, type(1)}",
		"local function f() return g() end local function g() return 1 end return f()",
		"local function f() return 1 end local function g() return f() end f = function() return 2 end return g()",
		"local function f() return 1 end local function g() return f() end function f() return 2 end return g()",
		"local redis = {call = 5} local rcall = redis.call return rcall",
		"local f = redis.nothing return f == nil", "local f = redis.register_function return f == nil", "local f = _G.type return f(1)",
		"type = 1", "local function f() tonumber = 1 end return {pcall(f)}",
		"local n = 5 local function f() return n.x end return f()", "local n = 5\nreturn n()", "local function f()\nerror('x', 2)\nend\nf()",
		"local function f() end return {tostring(f), tostring(type)}",
		"local function f(a) redis.call('x') return coroutine.yield(a) end local co = coroutine.wrap(f) return {co(1), co(2)}",
		"goto skip do local n = 1 end ::skip:: local n = 2 do local function f() return n end return f() end",
		many.String() + "return c189",
	} {
		checkHoisted(t, script)
	}
}

func TestHelpersCostNothingUntilCalled(t *testing.T) {
	const helpers = 30
	script := "local rcall = redis.call local function f0() return rcall('x') end "
	for i := range helpers {
		script += fmt.Sprintf("local function f%d() return tonumber(f%d()) end ", i+1, i)
	}
	if saved := checkHoisted(t, script+"return f1()"); saved < helpers*closureCost {
		t.Errorf("hoisting saves only %d steps", saved)
	}
}

// A kept script refers to its globals, which must not keep a failed run's arguments in memory.
func TestFailedRunLeavesNoArguments(t *testing.T) {
	p, err := CompileAs("error('x')", Hoisted)
	if err != nil {
		t.Fatal(err)
	}
	m := &Machine{Exclusive: true}
	runOn(m, p)
	if p.code.form.script.Env != m.around.env || m.around.globals.RawGetString("KEYS").String() != "false" {
		t.Error("the script keeps the globals of its failed run")
	}
}
