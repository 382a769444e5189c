package limits

import (
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// Strings that a command takes from resident data are shared, and cost no memory. Cold ones have to be
// loaded. Nodes differ in what is cold, so once the data are too large for the smallest member, all
// strings count as loaded, on all nodes alike. Smaller data may be cold too, such as the rest of a backlog. One
// copy of those fits into their own share, so their strings count once a request has taken more than there are.
// Other numbers need a new level.

const (
	// HoldStep is how many more bytes a command may hold between two checks.
	HoldStep = 64 << 10
	// holdSlack is what a request may hold besides its longest string, whatever the limit. So a job of
	// any size can be taken.
	holdSlack = 1 << 20
	// KeptShare says how far the replies that the state keeps can lower the limit: to a quarter.
	KeptShare = 4
)

// holdings are the strings that a request has taken from the state, apart from its finished replies.
type holdings struct {
	bytes   int // that the running command holds
	checked int // bytes at the last check
	passed  int // bytes of all replies to the commands of scripts
	longest int // of all strings of the request

	repeats bool // it has taken more bytes than the data have

	kept      int // Data.KeptReplies
	keptKnown bool
}

// Loads reports whether strings count as loaded.
func (b *Budget) Loads() bool {
	if !b.Meter.Renews() {
		return false
	}
	if b.holds.repeats {
		return true
	}
	if b.Write {
		return b.mayBeCold(b.data.EntryBytes())
	}
	return b.mayBeCold(b.data.Bytes())
}

// noteTaken notes that the request has taken so many bytes of strings besides those of its finished replies.
func (b *Budget) noteTaken(bytes int) {
	excess := b.Replied - b.values*resp.ElemCost + bytes - holdSlack
	if excess <= 0 || !b.Has(level.RepeatedReads) {
		return
	}
	if excess > b.data.Bytes() && (!b.Write || excess > b.data.EntryBytes()) {
		b.holds.repeats = true
	}
}

// shareWithScript follows a reply of so many bytes to a script whose strings have not counted as loaded so far.
func (b *Budget) shareWithScript(bytes int) {
	m := &b.credit.memory
	if b.noteTaken(m.shared + bytes); !b.holds.repeats {
		m.shared += bytes
		return
	}
	m.machine.Unshare(m.shared)
	m.loaded += m.shared
}

// Hold counts a string or a value of so many bytes that the command keeps until it ends or calls
// Release. If that is too much, it panics with Exceeded. Like charges, the calls must not depend on how
// this node stores the data.
func (b *Budget) Hold(bytes int) {
	h := &b.holds
	if h.bytes += bytes; h.bytes > h.checked+HoldStep {
		b.checkHeld(bytes)
	}
}

// Loading comes before a large element is taken. To load it takes twice its size for a moment, so the Hold that
// follows would be too late. A request's first is always allowed.
func (b *Budget) Loading(bytes int) {
	if b.MaxReply > 0 && bytes > max(b.MaxReply, holdSlack) {
		panic(Exceeded{TooLarge})
	}
	h := &b.holds
	if bytes <= HoldStep || !b.share.on || !b.Loads() || b.Replied+h.bytes+h.passed <= holdSlack {
		return
	}
	if limit := b.MemoryLimit(); bytes > limit/16 {
		b.enforceShare(b.Replied - b.values*resp.ElemCost + h.bytes + min(2*bytes, limit/4*3))
	}
}

// HoldMany is Hold for many strings at once, none of which counts as the longest.
func (b *Budget) HoldMany(bytes int) {
	b.holds.bytes += bytes
	b.checkHeld(0)
}

// HoldContainer is Hold for a container that the command keeps, if that is one that is loaded as a whole.
func (b *Budget) HoldContainer(c value.Container) {
	if c.Bytes() <= keyspace.MaxWhole {
		b.Hold(c.Bytes() + keyspace.ElementHeap*c.Size())
	}
}

// HoldBriefly is Hold for a string that the command drops before it takes the next one.
func (b *Budget) HoldBriefly(bytes int) {
	if bytes > HoldStep {
		before := b.holds.bytes
		b.Hold(bytes)
		b.releaseTo(before)
	}
}

// Release says that what the command holds is gone, or is about to be counted again.
func (b *Budget) Release() { b.releaseTo(0) }

func (b *Budget) releaseTo(bytes int) { b.holds.bytes, b.holds.checked = bytes, bytes }

// noteReply notes a finished reply of so many values and bytes. Commands that return a single element
// need not call Hold, so it may be the longest string.
func (h *holdings) noteReply(values, bytes int) {
	const ofElement = 4 // values at most, with its key and score
	if values <= ofElement {
		h.longest = max(h.longest, bytes)
	}
}

// holdReply checks the replies of a transaction after one more.
func (b *Budget) holdReply(values, bytes int) {
	b.Release()
	b.holds.noteReply(values, bytes)
	b.checkHeld(0)
}

// passToScript counts a reply that the running script gets, and may keep.
func (b *Budget) passToScript(v *resp.Value) {
	h := &b.holds
	values, bytes := SizeOf(v)
	h.noteReply(values, bytes)
	h.passed += bytes
	b.checkConcurrent(h.passed)
	if h.passed > h.longest+holdSlack && bytes > 0 {
		b.fit(b.Replied - b.values*resp.ElemCost + bytes)
	}
	b.credit.memory.loaded += bytes
}

// checkHeld ends a request that holds too much. The last string that it has taken has so many bytes.
func (b *Budget) checkHeld(last int) {
	h := &b.holds
	h.checked, h.longest = h.bytes, max(h.longest, last)
	if b.noteTaken(h.bytes); !b.Loads() {
		return
	}
	if b.interrupts(b.Meter.Spent()) { // a range is charged before it is loaded
		panic(Exceeded{Interrupted})
	}
	if b.MaxReply > 0 && h.bytes > b.MaxReply {
		panic(Exceeded{TooLarge})
	}
	b.checkConcurrent(h.bytes)
	if held := b.heldStrings(); held > 0 {
		b.fit(held)
	}
}

// fit ends a request unless so many bytes of strings and its script fit into its memory.
func (b *Budget) fit(held int) {
	if b.share.on {
		b.enforceShare(held)
		return
	}
	if b.InScript {
		b.credit.fold()
	}
	limit := b.MemoryLimit()
	if held+b.holds.passed > limit/KeptShare {
		limit = max(limit-b.keptReplies(), limit/KeptShare)
	}
	if held > limit || b.InScript && !b.scriptFits(limit-held, limit/16) {
		panic(Exceeded{b.errWorkMemory(limit)})
	}
}

// checkConcurrent ends a concurrent read that has taken more than its share of what such reads may hold together.
func (b *Budget) checkConcurrent(bytes int) {
	if b.Concurrent && bytes > HoldStep && b.Loads() && bytes > b.MemoryLimit()/2/max(b.Peers, 1) {
		panic(Exceeded{TooLarge})
	}
}

// heldStrings returns the bytes of strings in the replies so far and in the running command, or 0 if
// any request may hold that many.
func (b *Budget) heldStrings() int {
	if n := b.Replied - b.values*resp.ElemCost + b.holds.bytes; n > b.holds.longest+holdSlack {
		return n
	}
	return 0
}

// ChargeDropping is Charge for work that keeps no memory in proportion to its steps. That only counts
// if strings count as loaded, since a backlog must be removable whatever its size.
func (b *Budget) ChargeDropping(steps int) {
	if steps > CheckEvery && b.Loads() {
		b.dropping += steps
	}
	b.Charge(steps)
}

func (b *Budget) keptReplies() int {
	if h := &b.holds; !h.keptKnown {
		h.kept, h.keptKnown = b.data.KeptReplies(), true
	}
	return b.holds.kept
}

func (b *Budget) mayBeCold(data int) bool { return b.data.Settings().MayBeCold(int64(data)) }
