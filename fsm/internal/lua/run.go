package lua

import (
	"context"
	"fmt"

	lua "github.com/yuin/gopher-lua"

	"github.com/trivetdb/trivet/fsm/internal/lua/cjson"
	"github.com/trivetdb/trivet/fsm/internal/lua/native"
	"github.com/trivetdb/trivet/resp"
)

const (
	// Budget is how many steps a run may take that is not strict: a second or two of
	// a core.
	Budget = 100_000_000

	callCost   = 50 // of a command, besides its arguments and its reply
	replyCost  = 20 // of an element of the script's reply
	pcallCost  = 50
	faultCost  = 3000 // of an error, with a new thread for the one that it ends
	threadCost = 4000 // of a coroutine

	// maxPending is how deep protected calls and coroutines may nest. Lua has the same
	// limit, to spare the C stack.
	maxPending = 190
)

// OutOfSteps is part of the error of a run that has taken all its steps.
var OutOfSteps = native.ErrBudget.Error()

// A Host carries out what scripts ask for.
type Host interface {
	// Call runs a command. It may change args, but must not keep their bytes. Errors
	// are replies. If ok is false the run ends at once, and the host knows why.
	Call(args [][]byte) (reply resp.Value, ok bool)
	// Known reports whether there is such a command.
	Known(args [][]byte) bool
	// Allowed reports whether the script's user may run the command.
	Allowed(args [][]byte) bool
	// Seed returns another number at each call, the same on all nodes.
	Seed() uint64
}

// A run is one execution of a script. It is the context of the gopher-lua threads
// that the script runs in, which is how instructions are counted, see upstream.go.
type run struct {
	context.Context
	native.Work
	host    Host
	names   names
	source  string      // what the code is called in errors
	loading *registry   // the library being called; nil for a script
	stop    func() bool // see Machine.Stop
	unasked int         // instructions since the last call of stop
	killed  bool        // by stop
	relayed bool        // see Machine.Relayed
	budget  int         // steps at the start
	began   int         // what the meter had spent then
	unseen  int         // bytes that Machine.Held cannot find, whether they are still in use or not
	replied int         // bytes of the strings of the last command's reply
	copies  bool        // see Machine.Unshared
	copied  int         // see Machine.Unshare
	exact   bool        // see Machine.Exact
	borrows int         // see Machine.Borrows
	weight  int         // steps of an instruction
	scope   *scope
	resp3   bool            // the script called redis.setresp(3)
	line    int             // of the last error
	ids     map[any]int     // the numbers that tostring shows for tables and functions
	json    *cjson.Settings // nil until the script uses cjson
	chance  chance
	threads threads
	command command
	surroundings
	bounds
}

// threads are the threads of a run, besides the first.
type threads struct {
	pending   int                            // how deep protected calls and coroutines nest now
	callbacks int                            // library functions that are calling Lua, in this coroutine
	idle      []*lua.LState                  // ready for protected calls
	lost      int                            // threads that ended with an error and were not replaced yet
	started   map[*lua.LState]*lua.LFunction // coroutines, and what they run
	callers   map[*lua.LState]*lua.LState    // threads of protected calls, and who called
}

// A command has the arguments of redis.call. Its memory is reused.
type command struct {
	args [][]byte
	buf  []byte
}

// stopEvery is how many instructions pass between two calls of stop.
const stopEvery = 1 << 12

// askStop ends the run if Machine.Stop says so.
func (r *run) askStop() {
	r.unasked = 0
	if r.stop() {
		r.killed, r.Left = true, -1
	}
}

// spent returns the steps of the run so far, with those of its commands.
func (r *run) spent() int {
	if !r.Measured() {
		return r.budget - r.Left
	}
	r.Give()
	return (r.Meter.Spent() - r.began) / native.StepScale
}

// show is tostring without metamethods.
func (r *run) show(v lua.LValue) string {
	if s, ok := native.Text(v); ok {
		return s
	}
	switch v := v.(type) {
	case lua.LBool:
		return v.String()
	case *lua.LNilType:
		return "nil"
	case *lua.LUserData:
		return "userdata: (nil)" // cjson.null is the only one
	}
	return fmt.Sprintf("%s: 0x%012x", native.TypeName(v), r.id(v)*16)
}

// id numbers objects in the order in which the script shows them. Addresses would differ
// between nodes.
func (r *run) id(v lua.LValue) int {
	if r.ids == nil {
		r.ids = map[any]int{}
	}
	id, ok := r.ids[v]
	if !ok {
		id = len(r.ids) + 1
		r.ids[v] = id
	}
	return id
}
