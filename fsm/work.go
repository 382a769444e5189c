package fsm

import (
	"fmt"
	"math"
	"runtime/debug"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/glob"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/lua"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// MaxReply bounds the reply to a command or transaction, in bytes: those of its strings,
// and resp.ElemCost for each value. From level 4 on it may be larger if the data are, see
// checkReply.
const MaxReply = 128 << 20

// Replies to a command that was ended.
var (
	errWork  = spec.ErrorID("too-much-work").Reply()
	errFault = spec.ErrorID("command-fault").Reply()
	errReply = spec.ErrorID("reply-size").Reply()
)

// TooLarge is Read's result if the read exceeds Request.Light or Request.Modest. Clients never
// see it.
var TooLarge = spec.ErrorID("heavy-read").Reply()

// An overrun is the panic that ends a command at a limit. Apply and Read recover it, roll
// back what the command wrote, and reply why.
type overrun struct{ why resp.Value }

// Charge counts steps of work (see package cost) and must be called before the work is
// done. If the command exceeds its limit, charge panics with an overrun. The steps must
// follow from the state and the arguments alone: all nodes must end at the same command.
// Commands charge for everything before they write: one that ends after a write makes the
// whole entry begin again.
func (tx *Tx) Charge(steps int) {
	if !tx.meter.Spend(steps) {
		panic(overrun{tx.exhausted(errWork)})
	}
}

// ChargeAtOnce is Charge for work that may never take more than cost.Limit, because it cannot be
// interrupted, or because nothing else bounds its stack or its result.
func (tx *Tx) ChargeAtOnce(steps int) {
	if steps > tx.AtOnce() {
		steps = -1
	}
	tx.Charge(steps)
}

// chargeReply counts a reply with that many values and bytes of strings, and the work of
// building it. Call it before building the reply. If the reply is too large, it panics
// with an overrun.
func (tx *Tx) chargeReply(values, bytes int) {
	if !tx.bounded() {
		return
	}
	size := values*resp.ElemCost + bytes
	if values < 0 || bytes < 0 || values > MaxReply || bytes > MaxReply || size > MaxReply-tx.replied {
		tx.checkReply(values, bytes)
	}
	if tx.light > 0 && size > tx.light {
		panic(overrun{TooLarge})
	}
	tx.Charge(values * cost.Element)
}

// bounded reports whether the limits apply. To writes they do from level 1 on.
func (tx *Tx) bounded() bool { return tx.has(level.Bounds) }

// run runs a read and recovers its panics.
func (tx *Tx) run(c *Command, args [][]byte, faulty func(Panic)) (v resp.Value) {
	defer func() {
		p := recover()
		if p == nil {
			return
		}
		switch why := reasonOf(c, p).(type) {
		case overrun:
			v = why.why
		case Panic:
			if faulty != nil {
				faulty(why)
			}
			v = errFault
		}
	}()
	v = c.Run(tx, args)
	if values, bytes := sizeOf(&v); values*resp.ElemCost+bytes > MaxReply {
		tx.checkReply(values, bytes)
	}
	return v
}

// guard is run for a write, the command in argv. If the command panicked, why is the
// overrun or a Panic, and the reply means nothing.
func (s *State) guard(tx *Tx, c *Command, reply *resp.Value) (why any, err error) {
	defer func() {
		if p := recover(); p != nil {
			why = reasonOf(c, p)
		}
	}()
	tx.running(c)
	if err = s.applyCommand(tx, c, reply); err == nil {
		tx.addReply(reply)
	}
	return why, err
}

// addReply counts a command's finished reply, and ends the request if that is too much.
func (tx *Tx) addReply(v *resp.Value) {
	values, bytes := 1, len(v.Str)
	if len(v.Elems) > 0 { // most replies have none, and sizeOf cannot be inlined
		values, bytes = sizeOf(v)
	}
	tx.replied += values*resp.ElemCost + bytes
	tx.budget.values += values
	if tx.replied > holdSlack {
		tx.holdReply(values, bytes)
	}
	if tx.replied > MaxReply {
		tx.checkReply(0, 0)
	}
}

// ended records that a command was ended and returns the error reply.
func (s *State) ended(c *Command, why any) resp.Value {
	if r, ok := why.(rejection); ok {
		return r.reply
	}
	if o, ok := why.(overrun); ok {
		s.overruns++
		return o.why
	}
	s.panics = append(s.panics, why.(Panic))
	s.machine = lua.Machine{} // the panic may have interrupted it
	return errFault
}

// A Panic is a bug of trivet that ended a command without effect.
type Panic struct{ Command, Value, Stack string }

// TakePanics returns the panics of commands since the last call.
func (s *State) TakePanics() []Panic {
	panics := s.panics
	s.panics = nil
	return panics
}

// Overruns returns how many commands and transactions exceeded a limit since the process
// started or restored a snapshot. It is not replicated.
func (s *State) Overruns() uint64 { return s.overruns }

// reasonOf returns why a command panicked: an overrun, or a Panic for anything else. A StorageFault
// goes on, since other nodes do not end the command.
func reasonOf(c *Command, p any) any {
	switch p.(type) {
	case overrun:
		return p
	case value.StorageFault:
		panic(p)
	}
	return Panic{c.Name, fmt.Sprint(p), string(debug.Stack())}
}

// A room is how many bytes the reply may still take. Commands that do not know the size of
// their reply beforehand count each value before they add it.
type room struct {
	tx            *Tx
	left          int
	values, bytes int // counted so far
}

// roomStep is how many bytes a reply beyond MaxReply may grow between two checks.
const roomStep = 1 << 20

// room counts that many values of the reply, before they are allocated, and returns the
// room for their strings and for more values.
func (tx *Tx) room(values int) room {
	tx.chargeReply(values, 0)
	if !tx.bounded() {
		return room{tx: tx, left: math.MaxInt}
	}
	return room{tx: tx, left: MaxReply - tx.replied - values*resp.ElemCost, values: values}
}

// take counts more values and bytes of strings.
func (r *room) take(values, bytes int) {
	r.values, r.bytes = r.values+values, r.bytes+bytes
	if r.left -= values*resp.ElemCost + bytes; r.left < 0 {
		r.tx.checkReply(r.values, r.bytes)
		r.left = roomStep
	}
	r.tx.hold(bytes)
	r.tx.Charge(values * cost.Element)
}

// str returns a string whose value is already counted.
func (r *room) str(s string) resp.Value {
	r.take(0, len(s))
	return resp.Str(s)
}

// more returns a string and counts its value, too.
func (r *room) more(s string) resp.Value {
	r.take(1, len(s))
	return resp.Str(s)
}

// chargeEach counts the work of adding each argument to a container or removing it. It
// returns the sum of their bytes.
func (tx *Tx) chargeEach(args [][]byte, each int) (n int) {
	for _, arg := range args {
		n += len(arg)
	}
	tx.Charge(cost.Times(len(args), each) + cost.Made(n))
	return n
}

// matches reports whether s matches a glob pattern, and charges for the work.
func (tx *Tx) matches(pattern, s string) bool {
	ok, steps := glob.Count(pattern, s, tx.AtOnce())
	tx.ChargeAtOnce(steps)
	return ok
}

// sizeOf returns the number of values in a reply and of bytes in their strings.
func sizeOf(v *resp.Value) (values, bytes int) {
	values, bytes = 1, len(v.Str)
	for i := range v.Elems {
		n, size := sizeOf(&v.Elems[i])
		values, bytes = values+n, bytes+size
	}
	return values, bytes
}

// AtOnce returns the most steps that ChargeAtOnce accepts.
func (tx *Tx) AtOnce() int { return tx.meter.AtOnce() }
