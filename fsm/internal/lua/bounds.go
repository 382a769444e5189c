package lua

import (
	"math"
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/lua/native"
)

// A run is strict from the cluster's level of bounds on, see fsm/internal/level. It shares the
// meter of its command and pays for everything before it takes memory or begins a loop.
// Below that level a run has its Budget and counts less: entries of the log that ran then
// must give the same results when they are applied again. Library functions use Charge for
// what all runs count, and Pay for what only strict runs count.

const (
	// threadFrames is how deep calls may nest in a thread, and firstFrames in the first
	// thread of a deep run, see deep.go.
	threadFrames = 4096
	firstFrames  = 20_000
	// maxFrames is how many calls there may be below a protected call or a coroutine, in
	// all threads. Each may take a kilobyte of Go's stack.
	maxFrames = 8192
	// maxRegisters is how many values the Lua stacks below may have room for.
	maxRegisters = 1 << 19
	// threadRegisters is how many values the stack of any thread but the first may hold.
	threadRegisters = 1 << 15
	// maxLevel is how far up the stack the function error looks for a position.
	maxLevel = 100
	// maxShown bounds the text of an error for the client, in bytes.
	maxShown = 64 << 10

	// Steps that only strict runs pay.
	functionCost  = 16 // of a call of a library function, besides what it does
	callbackCost  = 10
	resumeCost    = 30
	borrowCost    = 2000 // of a new thread for a protected call
	sumCost       = 100  // of redis.sha1hex, besides its bytes
	matchCost     = 60   // of a search for a pattern, besides its positions
	verbCost      = 20   // of a conversion of string.format
	floatCost     = 50   // of the conversion of a number to 16 digits
	registerCost  = 3    // of each value that a new or grown stack has room for
	compileCost   = 100  // of a byte of source code
	positionCost  = 3    // of a position at which a pattern is tried
	metatableCost = 2    // of a metatable, for each instruction: an index may go through all of them
)

// bounds is what a strict run keeps track of.
type bounds struct {
	broken any   // a panic that is no error of Lua's, to be raised again after the run
	below  depth // of the threads that wait for the running one
	depths
	metas     map[*lua.LTable]struct{}  // tables that serve as metatables
	unclosed  map[*lua.Upvalue]struct{} // upvalues that were open when last seen
	kept      int                       // how many of them the last check found open
	unweighed int                       // instructions since that check
}

// A depth is what unfinished calls take.
type depth struct{ frames, registers int }

// breakOff ends a strict run because of a panic that is no error of Lua's. It takes all
// steps, so that no pcall can go on.
func (r *run) breakOff(p any) {
	if r.broken == nil {
		r.broken = p
	}
	r.Left = -1
}

// deeper counts the running thread among those that wait, as another is about to run. The caller
// undoes that by setting below to what it was before. It returns false if that would be too deep.
func (c call) deeper() (before depth, ok bool) {
	r := c.run()
	before = r.below
	if !r.Strict() {
		return before, true
	}
	r.below.frames += r.framesOf(c.LState)
	r.below.registers += native.Registers(c.LState)
	if r.below.frames > maxFrames || r.below.registers > maxRegisters {
		r.below = before
		return before, false
	}
	return before, true
}

// payGrown pays for the growth of a thread's stack, which had room for before values.
func (c call) payGrown(th *lua.LState, before int) {
	if c.Strict() {
		c.Pay(registerCost * (native.Registers(th) - before))
	}
}

// weigh sets the steps of an instruction. They grow with the metatables, as an index may go
// through all of them, and with the open upvalues, as each return looks at all of them.
func (r *run) weigh() {
	r.weight = 1 + metatableCost*min(len(r.metas), lua.MaxTableGetLoop) + r.kept/32
}

// noteMeta notes that a table got a metatable.
func (r *run) noteMeta(meta *lua.LTable) {
	if !r.Strict() {
		return
	}
	if r.metas == nil {
		r.metas = map[*lua.LTable]struct{}{}
	}
	if len(r.metas) < lua.MaxTableGetLoop {
		r.metas[meta] = struct{}{}
		r.weigh()
	}
}

// shown cuts the text of an error for the client.
func (r *run) shown(text string) string {
	if r.Strict() && len(text) > maxShown {
		return strings.ToValidUTF8(text[:maxShown], "")
	}
	return text
}

// steps returns n, or the largest number if n has overflowed.
func steps(n int) int {
	if n < 0 {
		return math.MaxInt
	}
	return n
}

// noteUpvalues notes the open upvalues of a new function.
func (r *run) noteUpvalues(f *lua.LFunction) {
	for _, u := range f.Upvalues {
		if u == nil || u.IsClosed() {
			continue
		}
		if r.unclosed == nil {
			r.unclosed = map[*lua.Upvalue]struct{}{}
		}
		r.unclosed[u] = struct{}{}
	}
	if len(r.unclosed) > 2*r.kept+32 {
		r.dropClosed()
	}
}

// reweigh forgets closed upvalues now and then.
func (r *run) reweigh() {
	if r.unweighed++; r.unweighed >= weighEvery {
		r.dropClosed()
	}
}

// dropClosed forgets the upvalues that are closed by now.
func (r *run) dropClosed() {
	r.unweighed = 0
	for u := range r.unclosed {
		if u.IsClosed() {
			delete(r.unclosed, u)
		}
	}
	r.kept = len(r.unclosed)
	r.weigh()
}

// weighEvery is how many instructions pass between two checks of open upvalues.
const weighEvery = 256

// walk returns what a strict run pays for a walk over a whole table, which becomes part of
// the reply.
func (r *run) walk(t *lua.LTable) int {
	if !r.Strict() {
		return 0
	}
	return native.Walked(t, lua.LNil, lua.LNil)
}

// CompileCost returns the steps of compiling a script or a library, for the meter of the
// command.
func CompileCost(body string) int { return cost.Times(len(body), compileCost) }
