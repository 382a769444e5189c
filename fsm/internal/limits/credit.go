package limits

import (
	"encoding/binary"
	"math"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/lua"
	"github.com/trivetdb/trivet/fsm/spec"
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
	// A longer name is remembered by its hash, since that of a packed key is a copy.
	maxVisitedName = 64
)

// An amount is how much data something has.
type amount struct{ elements, bytes int }

// A visit is the lookup of a key that existed.
type visit struct {
	keyspace.Key
	amount
}

// A Credit is what the scripts of one request have earned and spent.
//
// What their commands do and return counts as handled, but no more than the keys that they have
// visited held at the first visit. Reading the same data again earns nothing in the end.
type Credit struct {
	scripts int
	request amount // their arguments
	handled amount
	stored  amount
	visits  []visit // not in stored yet: most scripts end before anybody asks
	visited map[keyspace.Key]struct{}

	data   int // Data.Bytes when the first script began
	spent  int // steps of the scripts that have ended
	began  int // what the meter had spent when the running one began
	memory scriptMemory
}

// openCredit returns the request's credit.
func (b *Budget) openCredit() *Credit {
	if b.credit == nil {
		c := b.Spare
		if c == nil {
			c = new(Credit)
		}
		clear(c.visits)
		*c = Credit{visits: c.visits[:0], data: b.data.Bytes()}
		b.credit = c
	}
	return b.credit
}

// Visit notes that a script's command has found a key.
func (b *Budget) Visit(db int, o *keyspace.Object) {
	c := b.credit
	if c == nil {
		return
	}
	a := amount{elements: 1}
	switch {
	case o.Kind < keyspace.Classic:
		a.bytes = o.Bytes()
	case o.Kind == keyspace.Stream: // its groups may have more pending entries than it has entries
		a = amount{o.Bytes() / value.Overhead, o.Bytes()}
	case o.Kind >= keyspace.List:
		a = amount{o.Length(), o.Bytes()}
	}
	key := keyspace.Key{DB: db, Name: o.Key}
	if len(o.Key) > maxVisitedName && b.Has(level.PackedKeys) {
		key.Name = string(binary.LittleEndian.AppendUint64(nil, value.HashOf(o.Key)))
	}
	c.visits = append(c.visits, visit{key, a})
}

// VisitAll notes that a command, which a script may have called, goes through all keys of a database.
func (b *Budget) VisitAll(db, keys int) {
	if c := b.credit; b.InScript && c != nil {
		c.visits = append(c.visits, visit{keyspace.Key{DB: -1 - db}, amount{elements: keys}})
	}
}

// fold adds the keys that were visited for the first time to stored.
func (c *Credit) fold() {
	if c.visited == nil {
		c.visited = map[keyspace.Key]struct{}{}
	}
	for _, v := range c.visits {
		if len(c.visited) == maxVisited {
			c.stored = amount{math.MaxInt32, c.data}
			break
		}
		if _, ok := c.visited[v.Key]; !ok {
			c.visited[v.Key] = struct{}{}
			c.stored.elements += v.elements
			c.stored.bytes += v.bytes
		}
	}
	clear(c.visits)
	c.visits = c.visits[:0]
}

// handle notes a command that a script has called, by its steps and its reply. It returns the bytes of that reply's strings.
func (c *Credit) handle(steps int, reply *resp.Value) int {
	c.handled.elements += steps / stepsPerHandled
	c.handled.bytes += steps / stepsPerHandled * value.Overhead
	if reply.Kind != resp.Bulk && len(reply.Elems) == 0 {
		return 0
	}
	values, bytes := SizeOf(reply)
	c.handled.elements += values
	c.handled.bytes += bytes
	return bytes
}

// cover reports whether the running script may go on until the request has spent total steps. A
// command that it has called may always finish, since only then is it known what that has earned.
func (c *Credit) cover(b *Budget, total int) bool {
	if b.command != nil {
		total = b.began
	}
	c.fold()
	elements := min(c.handled.elements, c.stored.elements)
	bytes := c.request.bytes + min(c.handled.bytes, c.stored.bytes) + max(b.data.Bytes()-c.data, 0)
	earned := cost.Limit + earnedPerScript*c.scripts + earnedPerArgument*c.request.elements + earnedPerByte*bytes +
		cost.Times(elements, earnedPerPair*(elements+c.request.elements))
	return c.spent+total-c.began+b.overhead <= earned
}

// BeginScript lets a script earn steps, from level 4 on. It returns what EndScript needs.
func (b *Budget) BeginScript(m *lua.Machine, keys, argv [][]byte) (outer *spec.Row) {
	outer = b.command
	if !b.Meter.Renews() {
		return outer
	}
	c := b.openCredit()
	c.scripts++
	c.request.elements += len(keys) + len(argv)
	c.request.bytes += ArgBytes(keys) + ArgBytes(argv)
	c.began = b.Meter.Spent()
	c.memory = scriptMemory{machine: m, at: c.began}
	b.resume(nil)
	return outer
}

// EndScript continues with the command that has run the script.
func (b *Budget) EndScript(outer *spec.Row) {
	if c := b.credit; c != nil {
		c.spent += b.Meter.Spent() - c.began
		c.memory = scriptMemory{}
		b.resume(outer)
	}
}

// EndCall follows each command that a script has called.
func (b *Budget) EndCall(reply *resp.Value) {
	if c := b.credit; c != nil {
		bytes := c.handle(b.Meter.Spent()-b.began, reply)
		if bytes > 0 && !c.memory.machine.Unshared {
			b.shareWithScript(bytes)
		}
		if c.memory.machine.Unshared {
			b.passToScript(reply)
		}
	}
	b.resume(nil)
}

// CheckScript ends the request if its script has run out of steps. Reply is the script's error.
func (b *Budget) CheckScript(reply resp.Value) {
	if b.Meter.Left() < 0 {
		panic(Exceeded{b.exhausted(reply)})
	}
}
