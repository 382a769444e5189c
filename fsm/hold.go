package fsm

import (
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// Strings that a command takes from resident data are shared, and cost no memory. Cold ones have to be
// loaded. Nodes differ in what is cold, so once the data are too large for the smallest member, all
// strings count as loaded, on all nodes alike. Other numbers need a new level.

const (
	// holdStep is how many more bytes a command may hold between two checks.
	holdStep = 64 << 10
	// holdSlack is what a request may hold besides its longest string, whatever the limit. So a job of
	// any size can be taken.
	holdSlack = 1 << 20
	// keptShare says how far the replies that the state keeps can lower the limit: to a quarter.
	keptShare = 4
)

// holdings are the strings that a request has taken from the state, apart from its finished replies.
type holdings struct {
	bytes   int // that the running command holds
	checked int // bytes at the last check
	passed  int // bytes of all replies to the commands of scripts
	longest int // of all strings of the request

	kept      int // see keptReplies
	keptKnown bool
}

// loads reports whether strings count as loaded.
func (tx *Tx) loads() bool {
	if !tx.meter.Renews() {
		return false
	}
	if tx.write {
		return tx.st.mayBeCold(tx.st.bytesBefore)
	}
	return tx.st.mayBeCold(int(tx.st.Bytes()))
}

// hold counts a string or a value of so many bytes that the command keeps until it ends or calls
// release. If that is too much, it panics with an overrun. Like charges, the calls must not depend on how
// this node stores the data.
func (tx *Tx) hold(bytes int) {
	h := &tx.budget.holds
	if h.bytes += bytes; h.bytes > h.checked+holdStep {
		tx.checkHeld(bytes)
	}
}

// holdMany is hold for many strings at once, none of which counts as the longest.
func (tx *Tx) holdMany(bytes int) {
	tx.budget.holds.bytes += bytes
	tx.checkHeld(0)
}

// holdWhole is hold for a container that the command keeps, if that is one that is loaded as a whole.
func (tx *Tx) holdWhole(c value.Container) {
	if c.Bytes() <= keyspace.MaxWhole {
		tx.hold(c.Bytes() + keyspace.ElementHeap*c.Size())
	}
}

// glance is hold for a string that the command drops before it takes the next one.
func (tx *Tx) glance(bytes int) {
	if bytes > holdStep {
		before := tx.budget.holds.bytes
		tx.hold(bytes)
		tx.releaseTo(before)
	}
}

// release says that what the command holds is gone, or is about to be counted again.
func (tx *Tx) release() { tx.releaseTo(0) }

func (tx *Tx) releaseTo(bytes int) { tx.budget.holds.bytes, tx.budget.holds.checked = bytes, bytes }

// noteReply notes a finished reply of so many values and bytes. Commands that return a single element
// need not call hold, so it may be the longest string.
func (h *holdings) noteReply(values, bytes int) {
	const ofElement = 4 // values at most, with its key and score
	if values <= ofElement {
		h.longest = max(h.longest, bytes)
	}
}

// holdReply checks the replies of a transaction after one more.
func (tx *Tx) holdReply(values, bytes int) {
	tx.release()
	tx.budget.holds.noteReply(values, bytes)
	tx.checkHeld(0)
}

// passToScript counts a reply that the running script gets, and may keep.
func (tx *Tx) passToScript(v *resp.Value) {
	h := &tx.budget.holds
	values, bytes := sizeOf(v)
	h.noteReply(values, bytes)
	h.passed += bytes
	tx.checkShare(h.passed)
	if h.passed > h.longest+holdSlack && bytes > 0 {
		tx.fit(tx.replied - tx.budget.values*resp.ElemCost + bytes)
	}
	tx.budget.script.memory.loaded += bytes
}

// checkHeld ends a request that holds too much. The last string that it has taken has so many bytes.
func (tx *Tx) checkHeld(last int) {
	h := &tx.budget.holds
	h.checked, h.longest = h.bytes, max(h.longest, last)
	if !tx.loads() {
		return
	}
	if tx.light > 0 && h.bytes > tx.light {
		panic(overrun{TooLarge})
	}
	tx.checkShare(h.bytes)
	if held := tx.heldStrings(); held > 0 {
		tx.fit(held)
	}
}

// fit ends a request unless so many bytes of strings and its script fit into its memory.
func (tx *Tx) fit(held int) {
	if tx.script {
		tx.budget.script.fold()
	}
	limit := tx.memoryLimit()
	if held+tx.budget.holds.passed > limit/keptShare {
		limit = max(limit-tx.keptReplies(), limit/keptShare)
	}
	if held > limit || tx.script && !tx.scriptFits(limit-held, limit/16) {
		panic(overrun{errWorkMemory(limit)})
	}
}

// checkShare ends a modest read that has taken more than its share of what such reads may hold together.
func (tx *Tx) checkShare(bytes int) {
	if tx.modest && bytes > holdStep && tx.loads() && bytes > tx.memoryLimit()/2/max(tx.peers, 1) {
		panic(overrun{TooLarge})
	}
}

// heldStrings returns the bytes of strings in the replies so far and in the running command, or 0 if
// any request may hold that many.
func (tx *Tx) heldStrings() int {
	b := &tx.budget
	if n := tx.replied - b.values*resp.ElemCost + b.holds.bytes; n > b.holds.longest+holdSlack {
		return n
	}
	return 0
}

// keptReplies returns the bytes of strings in the replies that the state keeps for each node's last
// batch. A write leaves out its own node's, which it replaces.
func (tx *Tx) keptReplies() int {
	h := &tx.budget.holds
	if !h.keptKnown {
		for id, o := range tx.st.origins {
			if tx.batch == nil || id != tx.batch.Origin.ID {
				h.kept += bulkBytes(o.replies)
			}
		}
		h.keptKnown = true
	}
	return h.kept
}

func bulkBytes(values []resp.Value) (n int) {
	for i := range values {
		if v := &values[i]; v.Kind == resp.Bulk {
			n += len(v.Str)
		} else {
			n += bulkBytes(v.Elems)
		}
	}
	return n
}

// chargeDropping is charge for work that keeps no memory in proportion to its steps. That only counts
// if strings count as loaded, since a backlog must be removable whatever its size.
func (tx *Tx) chargeDropping(steps int) {
	if steps > checkEvery && tx.loads() {
		tx.budget.dropping += steps
	}
	tx.Charge(steps)
}
