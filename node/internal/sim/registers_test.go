package sim

import (
	"context"
	"fmt"
	"math"
	"strings"
	"sync"
	"time"

	"github.com/anishathalye/porcupine"
)

// registers are strings that several clients read and write. Their histories must be linearizable.
type registers struct {
	mu    sync.Mutex
	all   []*register // clients use the last
	large int         // large writes so far
}

// A register is given up after some operations, since the search for an order takes time that is
// exponential in the number of unknown outcomes.
type register struct {
	key     string
	history []porcupine.Operation
	unknown int
}

const (
	maxOperations = 60
	maxUnknown    = 4
	largeWrite    = 600 << 10
)

// An access is an atomic operation on a register. It may check the value, and then may change it.
type access struct {
	reads  bool
	old    string // the value that was read
	set    string // the new value; "" for none
	append string
	length int64 // after the append; 0 if unknown

	unknown bool // there was no reply, so a wrong value means that it had no effect
}

var registerModel = porcupine.Model{
	Init: func() any { return "" },
	Step: func(state, input, _ any) (bool, any) {
		value, a := state.(string), input.(access)
		switch {
		case a.reads && a.old != value:
			return a.unknown, value
		case a.set != "":
			return true, a.set
		}
		value += a.append
		return a.length == 0 || a.length == int64(len(value)), value
	},
}

func (rs *registers) current() *register {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if n := len(rs.all); n == 0 || len(rs.all[n-1].history) >= maxOperations || rs.all[n-1].unknown >= maxUnknown {
		rs.all = append(rs.all, &register{key: fmt.Sprint("register", n)})
	}
	return rs.all[len(rs.all)-1]
}

func (rs *registers) record(c *client, r *register, began time.Duration, a access, result outcome) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	op := porcupine.Operation{Input: a, Call: int64(began), Return: int64(c.trace.now())}
	switch {
	case result == refused, result == unknown && a.set == "" && a.append == "":
		return
	case result == unknown:
		a.unknown = true
		op.Input, op.Return = a, math.MaxInt64
		r.unknown++
	}
	r.history = append(r.history, op)
}

// value returns a new value, which is large as often as the scenario says.
func (rs *registers) value(c *client) string {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if c.rand.IntN(20) > 0 || rs.large >= c.scenario.LargeWrites {
		return c.unique()
	}
	rs.large++
	return c.unique() + strings.Repeat(".", largeWrite)
}

func (rs *registers) work(ctx context.Context, c *client) {
	for c.think(ctx) {
		r, began := rs.current(), c.trace.now()
		switch c.rand.IntN(7) {
		case 0:
			value := rs.value(c)
			_, result := c.do(command{"SET", r.key, value})
			rs.record(c, r, began, access{set: value}, result)
		case 1:
			value := c.unique()
			reply, result := c.do(command{"APPEND", r.key, value})
			rs.record(c, r, began, access{append: value, length: reply.Int}, result)
		case 2:
			a := access{set: c.unique()}
			reply, result := c.do(command{"MULTI"}, command{"GET", r.key}, command{"SET", r.key, a.set}, command{"EXEC"})
			if result == done {
				a.reads, a.old = true, reply.Elems[0].Str
			}
			rs.record(c, r, began, a, result)
		case 3:
			rs.compareAndSet(c, r)
		default:
			reply, result := c.do(command{"GET", r.key})
			rs.record(c, r, began, access{reads: true, old: reply.Str}, result)
		}
	}
}

func (rs *registers) compareAndSet(c *client, r *register) {
	old, result := c.do(command{"WATCH", r.key}, command{"GET", r.key})
	if result != done {
		return
	}
	time.Sleep(around(c.rand, c.scenario.Think))
	began, a := c.trace.now(), access{reads: true, old: old.Str, set: c.unique()}
	reply, result := c.do(command{"MULTI"}, command{"SET", r.key, a.set}, command{"EXEC"})
	if result == done && isNil(reply) {
		result = refused
	}
	rs.record(c, r, began, a, result)
}

// check first reads each register, which shows whether its last write has survived.
func (rs *registers) check(c *client) {
	for _, r := range rs.all {
		began := c.trace.now()
		reply, ok := c.insist("GET", r.key)
		if !ok {
			return
		}
		rs.record(c, r, began, access{reads: true, old: reply.Str}, done)
		if !porcupine.CheckOperations(registerModel, r.history) {
			c.trace.violate("a history is not linearizable: see the calls with the key %s", r.key)
			return
		}
	}
}
