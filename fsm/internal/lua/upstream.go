package lua

import (
	"errors"

	lua "github.com/yuin/gopher-lua"

	"github.com/trivetdb/trivet/fsm/internal/lua/native"
)

// This file, and inside.go, heap.go and arena.go in native, hold what we do behind gopher-lua's back. DESIGN.md,
// "What upstream would need", says what would make them superfluous.

func init() {
	// Elements above this index go into a hash table. Gopher-lua's own limit is so high
	// that one assignment could fill a gigabyte.
	lua.MaxArrayIndex = 1 << 20
}

// Done counts an instruction. Gopher-lua calls it before each one, as the run is the
// context of all its threads, and ends the script with Err once the channel is closed.
func (r *run) Done() <-chan struct{} {
	r.Use(r.weight)
	if r.weight > 1 {
		r.reweigh()
	}
	if r.stop != nil {
		if r.unasked++; r.unasked >= stopEvery {
			r.askStop()
		}
	}
	if r.deep && r.Left >= 0 && r.tooDeep() || r.Left < 0 { // tooDeep may take what is left
		return closed
	}
	return nil
}

// Err says why Done's channel is closed.
func (r *run) Err() error {
	if r.Left >= 0 {
		return errDeep
	}
	return native.ErrBudget
}

// errDeep is raised where too many calls are on Go's stack, see deep.go.
var errDeep = errors.New("stack overflow")

var closed = func() chan struct{} {
	c := make(chan struct{})
	close(c)
	return c
}()

// newThread returns a thread whose work the run counts. NewThread would derive a context
// of its own from the run, which does not count, so it must find none.
func (c call) newThread() *lua.LState {
	r := c.run()
	c.RemoveContext()
	if options := c.Options; r.Strict() {
		c.Options.RegistryMaxSize, c.Options.CallStackSize = threadRegisters, threadFrames
		defer func() { c.Options = options }()
	}
	th, _ := c.NewThread()
	c.SetContext(r)
	th.SetContext(r)
	return th
}
