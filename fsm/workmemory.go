package fsm

import (
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/fsm/lua"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

// Up to cost.Limit, a request's steps bound its memory. Beyond that, what it holds is estimated:
//
//   - what it has added to the state, and what the undo log keeps for it (State.allocated);
//   - the values of its replies, and their strings if those may have been loaded (hold.go);
//   - what the running command needs for its work, by its steps;
//   - the values of the running script.
//
// Like steps, all of these depend on the log alone, and other numbers need a new level.

const (
	// baseMemory is what a request may hold however little data it handles. Each byte of data, or
	// of a large write, adds memoryPerByte.
	baseMemory    = 256 << 20
	memoryPerByte = 8
	// leastMemory is what it may hold on a node that has no memory to spare.
	leastMemory = 64 << 20

	messageBytes = 96 // of a published message, besides its strings
	// scriptBytesPerStep is the most that a script allocates for a step, garbage included.
	scriptBytesPerStep = 4
	// measureSteps is the steps of visiting one of a script's values.
	measureSteps = 2
)

// bytesPerStep is how much memory a command may need for each of its steps while it runs, besides its
// reply. See cost.Made for the highest.
var bytesPerStep = [...]int{spec.Builds: 8, spec.Seeks: 1, spec.Scans: 0}

// scriptMemory is what is known about the memory of the running script.
type scriptMemory struct {
	machine *lua.Machine
	held    int // bytes, when it was last measured
	loaded  int // bytes of replies since then, if they count as loaded
	at      int // steps of the request then, or when the script began
}

// memoryLimit returns how many bytes the request may hold.
func (tx *Tx) memoryLimit() int {
	work := settings.WorkOf(tx.st.settings)
	if work.Memory > 0 {
		return work.Memory
	}
	if work.NodeMemory == 0 { // the leader has not said yet how much there is
		return baseMemory
	}
	data, large := tx.data(), 0
	for i := range tx.st.large {
		large += tx.st.large[i].size
	}
	// A quarter of a node is for clients, the log and the runtime, and a third of what the resident
	// data leave of the rest is for garbage and for errors of the estimates.
	spare := max((work.NodeMemory/4*3-tx.st.residentAtMost(data)-large)/3*2, leastMemory)
	if e := tx.budget.script; e != nil {
		data = min(data, e.stored.bytes)
	}
	return min(spare, baseMemory+memoryPerByte*(data+large))
}

// data returns the size of the data. What the entry has deleted counts, since the undo log has it.
func (tx *Tx) data() int {
	if !tx.write {
		return int(tx.st.Bytes())
	}
	added := tx.st.keys.Allocated - tx.budget.allocated
	return max(tx.st.bytesBefore, int(tx.st.Bytes())-added)
}

// checkMemory returns an error if the request holds too much once it has spent total steps and
// built a reply of so many values.
func (tx *Tx) checkMemory(total, values int) (fail resp.Value) {
	b := &tx.budget
	if tx.script {
		b.script.fold()
	}
	limit := tx.memoryLimit()
	allowed := limit
	if tx.modest {
		allowed = min(limit, baseMemory)
	}
	left := allowed - (tx.st.keys.Allocated - b.allocated) - (b.values+values)*resp.ElemCost
	if tx.loads() {
		left -= tx.heldStrings()
	}
	if b.command != nil {
		left -= cost.Times(total-b.began-b.dropping, bytesPerStep[b.command.Memory])
	}
	switch {
	case left >= 0 && (!tx.script || tx.scriptFits(left, allowed/16)):
		return resp.Nil
	case allowed < limit:
		return TooLarge
	}
	return errWorkMemory(limit)
}

// scriptFits reports whether the running script holds no more than so many bytes. It measures the
// script only if that could have allocated as much since the last time. The script then has to
// leave a margin, or it would be measured again at each check.
func (tx *Tx) scriptFits(bytes, margin int) bool {
	m, spent := &tx.budget.script.memory, tx.meter.Spent()
	bytes -= m.machine.Building()
	if m.held+m.loaded+scriptBytesPerStep*(spent-m.at) <= bytes {
		return true
	}
	held, values := m.machine.Held()
	m.held, m.loaded, m.at = held, 0, spent
	tx.budget.overhead += measureSteps * values
	return held+min(margin, held) <= bytes
}

// checkReply ends a request if its next reply is too large. It is for replies that take the request
// past MaxReply. From level 4 on, their strings may be as large as all the data.
func (tx *Tx) checkReply(values, bytes int) {
	if !tx.meter.Renews() || values < 0 || bytes < 0 || values > settings.MaxWorkLimit || bytes > settings.MaxWorkLimit {
		panic(overrun{errReply})
	}
	now := int(tx.st.Bytes())
	before := now
	if tx.write {
		before = tx.st.bytesBefore
	}
	text := tx.replied - tx.budget.values*resp.ElemCost + bytes
	switch {
	case text > max(before, now):
		panic(overrun{errReplyOfData})
	case tx.modest:
		panic(overrun{TooLarge})
	case tx.st.mayBeCold(before) && text > max(MaxReply, tx.memoryLimit()): // its strings have to be loaded
		panic(overrun{errWorkMemory(tx.memoryLimit())})
	case tx.write && !tx.script && text > max(MaxReply, tx.memoryLimit()+max(before-now, 0)):
		// The state keeps the replies to writes. Once it is decoded, they share no strings with it.
		panic(overrun{errWorkMemory(tx.memoryLimit())})
	}
	if fail := tx.checkMemory(tx.meter.Spent(), values); fail.IsError() {
		panic(overrun{fail})
	}
}

var errReplyOfData = spec.ErrorID("reply-over-data").Reply()

func errWorkMemory(limit int) resp.Value {
	return spec.ErrorID("work-memory").Reply(limit >> 20)
}

// noteStored counts the values among a command's arguments as allocated, unless the command has
// counted more than that since before. A value that replaces another does not make the data grow,
// but the undo log keeps the old one.
func (s *State) noteStored(c *Command, args [][]byte, before int) {
	if c.Flags&spec.DenyOOM != 0 && len(args) > 2 {
		s.keys.Allocated = max(s.keys.Allocated, before+sizeOfAll(args[2:]))
	}
}
