package lua

import (
	"context"
	"fmt"

	lua "github.com/yuin/gopher-lua"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/lua/native"
	"github.com/trivetdb/trivet/resp"
)

// stackSizes are those of a run's first thread. A deep run has room for more calls, and
// the other threads of strict runs have smaller stacks, see newThread.
var stackSizes = lua.Options{
	CallStackSize:       threadFrames,
	RegistrySize:        512,
	RegistryMaxSize:     1 << 18,
	RegistryGrowStep:    1 << 14,
	SkipOpenLibs:        true,
	MinimizeStackMemory: true,
}

// A Machine runs scripts, one at a time. It reuses memory, but no script sees what
// another left behind. The zero Machine is ready.
type Machine struct {
	Budget int // steps of a run that is not strict; 0 means Budget

	// Meter is that of the command that runs the script. It makes runs strict, see
	// bounds.go. A run that exceeds it leaves it exhausted. Nil: runs have Budget.
	Meter *cost.Meter

	// Stop is called now and then, and ends the run if it returns true. It is nil for
	// scripts that all nodes run: they must end at the same instruction.
	Stop func() bool

	// Deep lets functions of strict runs nest as deep as in Redis, see deep.go.
	Deep bool

	// Unshared says that the strings of the host's replies may be copies of its data, so Held counts them.
	Unshared bool

	// Exact counts the copy of a command's arguments once toward a run's memory, and not three times.
	Exact bool

	// Borrows is the length from which a run uses its arguments without a copy. They must never change. 0 for none.
	Borrows int

	// Redis8 gives runs the globals and error texts of Redis 8.8, and Valkey's table server.
	// Without it they have those of Redis 7.2.
	Redis8 bool

	// Exclusive says that no other machine runs a program at the same time, so it may keep its constants there.
	Exclusive bool

	// Reused says that a machine that is not Exclusive will run more scripts, so it keeps their constants itself.
	Reused bool

	// Relayed says that the last run returned an error that came from the host.
	Relayed bool

	running *run                         // see Held
	idle    *lua.LState                  // for the next run
	spare   *run                         // likewise
	arena   *native.Arena                // only if Exclusive or Reused
	scripts map[*compiled]*lua.LFunction // what hoisted programs have returned, if Reused
	command command
	around  surroundings // for the next script
}

// Run runs a script and returns its reply. The host is called from within.
func (m *Machine) Run(p *Program, host Host, keys, argv [][]byte) resp.Value {
	want := formOf(m.Meter != nil)
	if want == Strict && m.Redis8 {
		want = Hoisted
	}
	form, err := p.code.use(want)
	if err != nil {
		return resp.Err(p.wrong(err).Error())
	}
	r := m.newRun(form.names, source, host)
	r.noteArguments(keys, argv)
	return m.finish(r, p.SHA, keys, argv, func(L *lua.LState) lua.LValue {
		if !form.hoisted {
			return r.chunk(L, form.proto)
		}
		L.Push(m.script(r, L, form))
		return r.try(L, 0, 1)
	})
}

// Call calls a function of a library and returns its reply.
func (m *Machine) Call(l *Library, f *Function, host Host, keys, argv [][]byte) resp.Value {
	form, err := l.code.use(formOf(m.Meter != nil))
	if err != nil {
		return resp.Err(l.wrong(err).Error())
	}
	r := m.newRun(form.names, librarySource, host)
	r.noteArguments(keys, argv)
	r.loading = &registry{scope: environmentOf(l.Redis8).load}
	return m.finish(r, f.Name, nil, nil, func(L *lua.LState) lua.LValue {
		if fault := r.chunk(L, form.proto); fault != nil {
			return fault
		}
		L.SetTop(0)
		r.loading.closed = true
		r.enter(environmentOf(r.Redis8).function)
		L.Push(r.loading.callback(f.Name))
		L.Push(r.list(keys, 0))
		L.Push(r.list(argv, r.borrows))
		return r.try(L, 2, 1)
	})
}

// newRun returns a run with the steps that it may take: what the command's meter has
// left, or Budget.
func (m *Machine) newRun(n names, source string, host Host) *run {
	r := m.spare
	if m.spare = nil; r == nil {
		r = new(run)
	}
	*r = run{names: n, source: source, host: host, budget: m.Budget, stop: m.Stop, command: m.command, weight: 1}
	if r.budget == 0 {
		r.budget = Budget
	}
	r.Left, r.Work.Next, r.Redis8, r.borrows = r.budget, walk, m.Redis8, m.Borrows
	if r.Meter = m.Meter; r.Strict() {
		r.Take()
		r.budget, r.began = r.Left, r.Meter.Spent()
		r.deep, r.copies, r.exact = m.Deep, m.Unshared, m.Exact
	}
	return r
}

// begin returns a thread with the globals of a run.
func (m *Machine) begin(r *run, keys, argv [][]byte) *lua.LState {
	r.Context = context.Background()
	sizes := stackSizes
	if r.deep {
		sizes.CallStackSize = firstFrames
	}
	L := m.idle
	if m.idle = nil; L == nil || L.Options.CallStackSize != sizes.CallStackSize {
		L = lua.NewState(sizes)
	}
	r.first, r.nextWalk = L, threadFrames
	L.SetContext(r)
	if r.loading == nil {
		r.surroundings, m.around = m.around, surroundings{}
	}
	r.open(L, keys, argv)
	return L
}

// keepBuffer is the largest buffer of arguments that is reused, in bytes.
const keepBuffer = 64 << 10

// end keeps what the next run can reuse. It is not called after an error, which leaves
// the thread unusable. A thread whose stack has grown is dropped, too: the size of the stack
// limits how deep protected calls nest, and a node that has restarted begins with a small one.
func (m *Machine) end(r *run, L *lua.LState) {
	L.SetTop(0)
	L.RemoveContext()
	if native.Registers(L) == stackSizes.RegistrySize {
		native.ClearStack(L)
		m.idle = L
	}
	if cap(r.command.buf) <= keepBuffer {
		m.command = r.command
	}
}

// finish runs code, which leaves its result on the stack, and returns the reply. Errors
// name the script by its id. A panic that is no error of Lua's ends a strict run and is
// raised again here, for the state machine's fence.
func (m *Machine) finish(r *run, id string, keys, argv [][]byte, code func(*lua.LState) lua.LValue) resp.Value {
	if m.arena == nil && (m.Exclusive || m.Reused) {
		m.arena = new(native.Arena)
	}
	r.Arena, m.arena = m.arena, nil
	reply := m.attempt(r, id, keys, argv, code)
	m.Relayed, m.running = r.relayed, nil
	if r.loading == nil { // also after an error, or a kept script would keep the arguments
		m.around = r.bequeath()
	}
	if r.Strict() {
		r.Give()
	}
	if r.broken != nil {
		panic(r.broken)
	}
	r.Arena.Reset()
	m.arena, m.spare = r.Arena, r
	*r = run{}
	return reply
}

// attempt runs code and returns its reply. Whatever stops the code becomes an error
// reply: an error of Lua, a lack of steps, Stop, or a panic.
func (m *Machine) attempt(r *run, id string, keys, argv [][]byte, code func(*lua.LState) lua.LValue) (reply resp.Value) {
	L := m.begin(r, keys, argv)
	m.running = r
	defer func() {
		if c := recover(); c != nil { // a bug, which shows on every node alike
			if r.Strict() {
				r.breakOff(c)
			}
			reply = r.failed(id, fmt.Sprintf("ERR %v", c))
		}
		switch {
		case r.killed:
			reply = r.failed(id, "ERR "+errKilled)
		case r.Left < 0:
			reply = r.failed(id, fmt.Sprintf("ERR %s:%d: %v", r.source, max(r.line, 1), native.ErrBudget))
		}
	}()
	if fault := code(L); fault != nil {
		if r.Strict() && r.Left > 0 { // the next run needs a new thread
			r.Left = max(r.Left-faultCost, 0)
		}
		return r.failed(id, r.errorText(fault))
	}
	reply = r.reply(L.Get(-1), 0)
	m.end(r, L)
	return reply
}

// errKilled is Redis's text, dots and all.
const errKilled = "Script killed by user with SCRIPT KILL..."

// chunk runs compiled code: the function that rewrite has put around the script, with the
// operators as its arguments, and then the script.
func (r *run) chunk(L *lua.LState, proto *lua.FunctionProto) (fault lua.LValue) {
	r.pushChunk(L, proto)
	if fault = r.try(L, len(operators), 1); fault == nil {
		fault = r.try(L, 0, 1)
	}
	return fault
}

func (r *run) pushChunk(L *lua.LState, proto *lua.FunctionProto) {
	L.Push(&lua.LFunction{Env: r.env, Proto: proto})
	for _, op := range operators {
		L.Push(op)
	}
}

// failed returns the error reply of a run.
func (r *run) failed(id, text string) resp.Value {
	return resp.Err(oneLine(fmt.Sprintf("%s script: %s, on @%s:%d.", status(r.shown(text)), id, r.source, max(r.line, 1))))
}

// errorText returns the text of an error value, for the client.
func (r *run) errorText(v lua.LValue) string {
	switch v := v.(type) {
	case *lua.LTable:
		if s, ok := native.Text(v.RawGetString("err")); ok {
			r.relayed = v.RawGetString(relayed) == lua.LTrue
			return s
		}
		return "ERR unknown error"
	case lua.LString:
		return "ERR " + r.shown(string(v))
	}
	return "ERR " + r.show(v)
}
