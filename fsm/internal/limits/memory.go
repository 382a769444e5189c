package limits

import (
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/lua"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// Up to cost.Limit, a request's steps bound its memory. Beyond that, what it holds is estimated:
//
//   - what it has added to the state, and what the undo log keeps for it (Allocated);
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

// memory counts what a request holds. Only the methods in this file and in hold.go change it.
type memory struct {
	base     int          // Data.Allocated when the request began, less what it has allocated elsewhere
	values   int          // in the replies so far
	dropping int          // steps of the running command that need no memory, see ChargeDropping
	copied   keyspace.Key // see CountCopyOnce
	holds    holdings
}

// Allocated returns how many bytes the request has added to the state, the undo log and the outbox.
func (b *Budget) Allocated() int { return b.data.Allocated() - b.base }

// Allocate counts bytes that the keyspace does not know of. A negative number takes back what it has counted.
func (b *Budget) Allocate(bytes int) { b.base -= bytes }

// AllocateMessages counts that many published messages, each with so many bytes of strings.
func (b *Budget) AllocateMessages(n, bytes int) { b.Allocate(n * (messageBytes + bytes)) }

// CountCopyOnce takes back what was allocated since before, if the last call was for the same key. Changes
// without a new revision count a copy of the value each time, and one is enough for a script's loop.
func (b *Budget) CountCopyOnce(k keyspace.Key, before int) {
	if b.copied == k {
		b.Allocate(before - b.Allocated())
	}
	b.copied = k
}

// CountStored counts the values among a command's arguments as allocated, unless the command has
// counted more than that since before. A value that replaces another does not make the data grow,
// but the undo log keeps the old one.
func (b *Budget) CountStored(c *spec.Row, args [][]byte, before int) {
	if c.Flags&spec.DenyOOM == 0 || len(args) <= 2 {
		return
	}
	for _, arg := range args[2:] {
		if !b.Cold || len(arg) < value.MinColdString {
			before += len(arg)
		}
	}
	b.Allocate(max(before-b.Allocated(), 0))
}

// scriptMemory is what is known about the memory of the running script.
type scriptMemory struct {
	machine *lua.Machine
	held    int // bytes, when it was last measured
	loaded  int // bytes of replies since then, if they count as loaded
	shared  int // bytes of the replies that it got before they did
	at      int // steps of the request then, or when the script began
}

// MemoryLimit returns how many bytes the request may hold.
func (b *Budget) MemoryLimit() int {
	work := settings.WorkOf(b.data.Settings())
	if work.Memory > 0 {
		return work.Memory
	}
	if work.NodeMemory == 0 { // the leader has not said yet how much there is
		return baseMemory
	}
	data, large := b.dataBytes(), b.data.LargeBytes()
	// See package keyspace for the shares of the resident data.
	resident := min(data, max(work.NodeMemory/keyspace.ResidentShare, b.data.EntryPinned())+4*work.NodeMemory/keyspace.GenerationShare)
	// A quarter of a node is for clients, the log and the runtime, and a third of what the resident
	// data leave of the rest is for garbage and for errors of the estimates.
	spare := max((work.NodeMemory/4*3-resident-large)/3*2, leastMemory)
	if b.share.on {
		spare = requestShare(work.NodeMemory, b.data.EntryPinned(), data, large)
	}
	if e := b.credit; e != nil {
		data = min(data, e.stored.bytes)
	}
	return min(spare, baseMemory+memoryPerByte*(data+large))
}

// dataBytes returns the size of the data. What the entry has deleted counts, since the undo log has it.
func (b *Budget) dataBytes() int {
	if !b.Write {
		return b.data.Bytes()
	}
	return max(b.data.EntryBytes(), b.data.Bytes()-b.Allocated())
}

// checkMemory returns an error if the request holds too much once it has spent total steps and
// built a reply of so many values.
func (b *Budget) checkMemory(total, values int) (fail resp.Value) {
	if b.share.on {
		b.share.building = max(b.share.building, values)
		return b.checkShare(total, b.loadedStrings())
	}
	if b.InScript {
		b.credit.fold()
	}
	limit := b.MemoryLimit()
	allowed := limit
	if b.Concurrent {
		allowed = min(limit, baseMemory)
	}
	left := allowed - b.Allocated() - (b.values+values)*resp.ElemCost
	if b.Loads() {
		left -= b.heldStrings()
	}
	if b.command != nil {
		left -= cost.Times(total-b.began-b.dropping, bytesPerStep[b.command.Memory])
	}
	switch {
	case left >= 0 && (!b.InScript || b.scriptFits(left, allowed/16)):
		return resp.Nil
	case allowed < limit:
		return TooLarge
	}
	return b.errWorkMemory(limit)
}

// scriptFits reports whether the running script holds no more than so many bytes. It measures the
// script only if that could have allocated as much since the last time. The script then has to
// leave a margin, or it would be measured again at each check.
func (b *Budget) scriptFits(bytes, margin int) bool {
	if b.scriptBound() <= bytes {
		return true
	}
	m, spent := &b.credit.memory, b.Meter.Spent()
	bytes -= m.machine.Building()
	held, values := m.machine.Held()
	m.held, m.loaded, m.at = held, 0, spent
	b.overhead += measureSteps * values
	return held+min(margin, held) <= bytes
}

// scriptBound returns the most that the running script can hold.
func (b *Budget) scriptBound() int {
	m := &b.credit.memory
	return m.held + m.loaded + m.machine.Building() + scriptBytesPerStep*(b.Meter.Spent()-m.at)
}

// CheckReply ends a request if its next reply is too large. It is for replies that take the request
// past MaxReply. From level 4 on, their strings may be as large as all the data.
func (b *Budget) CheckReply(values, bytes int) {
	if !b.Meter.Renews() || values < 0 || bytes < 0 || values > settings.MaxWorkLimit || bytes > settings.MaxWorkLimit {
		panic(Exceeded{ErrReply})
	}
	now := b.data.Bytes()
	before := now
	if b.Write {
		before = b.data.EntryBytes()
	}
	text := b.Replied - b.values*resp.ElemCost + bytes
	switch {
	case text > max(before, now):
		panic(Exceeded{errReplyOfData})
	case b.Concurrent:
		panic(Exceeded{TooLarge})
	case b.mayBeCold(before) && text > max(MaxReply, b.MemoryLimit()): // its strings have to be loaded
		panic(Exceeded{b.errWorkMemory(b.MemoryLimit())})
	case b.Write && !b.InScript && text > max(MaxReply, b.MemoryLimit()+max(before-now, 0)):
		// The state keeps the replies to writes. Once it is decoded, they share no strings with it.
		panic(Exceeded{b.errWorkMemory(b.MemoryLimit())})
	}
	if fail := b.checkMemory(b.Meter.Spent(), values); fail.IsError() {
		panic(Exceeded{fail})
	}
}
