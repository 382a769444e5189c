package fsm

import (
	"math"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/lua"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// A command comes to an end by itself, and a script may not. So the scripts of a request get
// cost.Limit steps, and have to earn the rest. They decide which requests are rolled back, so other
// numbers need a new level.
const (
	earnedPerScript   = 20_000
	earnedPerArgument = 2_000
	earnedPerByte     = 16 // of arguments, of stored data that was handled, and of added data

	// earnedPerPair is for each stored element that was handled, times the number of such elements
	// and arguments. Libraries search a list once for each job, so their work is quadratic.
	earnedPerPair = 16

	// stepsPerHandled is how many steps of a command count as handling one element. It is more than
	// the lookup of a key, so that LLEN and EXISTS earn nothing.
	stepsPerHandled = 32

	// maxVisited is how many keys are remembered. A script that visits more has earned all that any
	// limit allows.
	maxVisited = 1 << 16
)

// An amount is how much data something has.
type amount struct{ elements, bytes int }

// A visit is the lookup of a key that existed.
type visit struct {
	keyspace.Key
	amount
}

// Earnings are what the scripts of one request have earned and spent.
//
// What their commands do and return counts as handled, but no more than the keys that they have
// visited held at the first visit. Reading the same data again earns nothing in the end.
type earnings struct {
	scripts int
	request amount // their arguments
	handled amount
	stored  amount
	visits  []visit // not in stored yet: most scripts end before anybody asks
	visited map[keyspace.Key]struct{}

	data   int64 // State.Bytes when the first script began
	spent  int   // steps of the scripts that have ended
	began  int   // what the meter had spent when the running one began
	memory scriptMemory
}

// earnings returns those of the request. Writes reuse the same memory.
func (tx *Tx) earnings() *earnings {
	if tx.budget.script == nil {
		e := &tx.st.earned
		if !tx.write { // reads run concurrently
			e = new(earnings)
		}
		clear(e.visits)
		*e = earnings{visits: e.visits[:0], data: tx.st.Bytes()}
		tx.budget.script = e
	}
	return tx.budget.script
}

// visit notes that a script's command has found a key.
func (e *earnings) visit(db int, o *keyspace.Object) {
	a := amount{elements: 1}
	switch {
	case o.Kind < keyspace.Classic:
		a.bytes = o.Bytes()
	case o.Kind == keyspace.Stream: // its groups may have more pending entries than it has entries
		a = amount{o.Bytes() / value.Overhead, o.Bytes()}
	case o.Kind >= keyspace.List:
		a = amount{o.Length(), o.Bytes()}
	}
	e.visits = append(e.visits, visit{keyspace.Key{DB: db, Name: o.Key}, a})
}

// visitAll notes that a script's command goes through all keys of a database.
func (e *earnings) visitAll(db, keys int) {
	e.visits = append(e.visits, visit{keyspace.Key{DB: -1 - db}, amount{elements: keys}})
}

// fold adds the keys that were visited for the first time to stored.
func (e *earnings) fold() {
	if e.visited == nil {
		e.visited = map[keyspace.Key]struct{}{}
	}
	for _, v := range e.visits {
		if len(e.visited) == maxVisited {
			e.stored = amount{math.MaxInt32, int(e.data)}
			break
		}
		if _, ok := e.visited[v.Key]; !ok {
			e.visited[v.Key] = struct{}{}
			e.stored.elements += v.elements
			e.stored.bytes += v.bytes
		}
	}
	clear(e.visits)
	e.visits = e.visits[:0]
}

// handle notes a command that a script has called, by its steps and its reply.
func (e *earnings) handle(steps int, reply *resp.Value) {
	e.handled.elements += steps / stepsPerHandled
	e.handled.bytes += steps / stepsPerHandled * value.Overhead
	if reply.Kind == resp.Bulk || len(reply.Elems) > 0 {
		values, bytes := sizeOf(reply)
		e.handled.elements += values
		e.handled.bytes += bytes
	}
}

// cover reports whether the running script may go on until the request has spent total steps. A
// command that it has called may always finish, since only then is it known what that has earned.
func (e *earnings) cover(tx *Tx, total int) bool {
	if tx.budget.command != nil {
		total = tx.budget.began
	}
	e.fold()
	elements := min(e.handled.elements, e.stored.elements)
	bytes := e.request.bytes + min(e.handled.bytes, e.stored.bytes) + int(max(tx.st.Bytes()-e.data, 0))
	earned := cost.Limit + earnedPerScript*e.scripts + earnedPerArgument*e.request.elements + earnedPerByte*bytes +
		cost.Times(elements, earnedPerPair*(elements+e.request.elements))
	return e.spent+total-e.began+tx.budget.overhead <= earned
}

// beginScript lets a script earn steps, from level 4 on. It returns what endScript needs.
func (tx *Tx) beginScript(m *lua.Machine, keys, argv [][]byte) (outer *Command) {
	outer = tx.budget.command
	if !tx.meter.Renews() {
		return outer
	}
	e := tx.earnings()
	e.scripts++
	e.request.elements += len(keys) + len(argv)
	e.request.bytes += sizeOfAll(keys) + sizeOfAll(argv)
	e.began = tx.meter.Spent()
	e.memory = scriptMemory{machine: m, at: e.began}
	tx.running(nil)
	return outer
}

// endScript continues with the command that has run the script.
func (tx *Tx) endScript(outer *Command) {
	if e := tx.budget.script; e != nil {
		e.spent += tx.meter.Spent() - e.began
		e.memory = scriptMemory{}
		tx.running(outer)
	}
}

// sizeOfAll returns the bytes of all arguments.
func sizeOfAll(args [][]byte) (bytes int) {
	for _, arg := range args {
		bytes += len(arg)
	}
	return bytes
}
