package value

import (
	"cmp"
	"slices"
)

// How many items a sweep removes. Each takes 40 bytes meanwhile.
const minSweep, maxSweep = 16 << 10, 256 << 10

// A swept item has left a sorted set's order, and not yet its scores.
type swept struct {
	ranked
	sum uint64 // its hash
}

// sweep removes a range of ranks from a set that has a Past. It goes through the scores by hash. In any other order,
// each item would copy a leaf that the Past has just come to share again.
func (z *SortedSet) sweep(from, to int) {
	items := make([]swept, 0, to-from)
	for rank := to - 1; rank >= from; rank-- {
		it := z.order.removeAt(rank, z.epoch)
		items = append(items, swept{it, it.hash()})
	}
	slices.SortFunc(items, func(a, b swept) int { return cmp.Compare(a.sum, b.sum) })
	for i, it := range items {
		z.count(it.ranked, -1)
		z.scores = z.scores.remove(z.epoch, HashBits, it.sum, it.ranked)
		z.trail.sweeping = items[i+1:]
		z.note(z)
	}
	z.trail.sweeping = nil
}

// unsweep makes the base whole, if it was copied in the middle of a sweep.
func (t *trail) unsweep() {
	for _, it := range t.swept {
		z := t.base.(*SortedSet)
		z.order.insert(it.ranked, false, z.epoch)
	}
}
