package value

import "slices"

// minSweep is how many items a sweep removes at least. Each takes 8 bytes meanwhile.
const minSweep = 16 << 10

// A swept item has the top of its hash in the upper half, and its rank in the lower one.
type swept uint64

func (s swept) rank() int { return int(uint32(s)) }

// sweep removes a range of ranks from a set that has a Past. It goes through the scores by hash. In any other order,
// each item would copy a leaf that the Past has just come to share again.
func (z *SortedSet) sweep(from, to int) {
	items := make([]swept, 0, to-from)
	z.order.each(from, to, false, func(it ranked) {
		items = append(items, swept(it.hash()>>(HashBits-32)<<32)|swept(from+len(items)))
	})
	slices.Sort(items)
	for i, s := range items {
		it := z.order.at(s.rank())
		z.count(it, -1)
		z.scores = z.scores.remove(z.epoch, HashBits, it.hash(), it)
		z.trail.sweeping = items[:i+1]
		z.note(z)
	}
	z.order.removeRanks(from, to, z.epoch)
	z.trail.sweeping = nil
	z.note(z)
}

// unsweep makes the base's order agree with its scores, if it was copied in the middle of a sweep.
func (t *trail) unsweep() {
	slices.SortFunc(t.swept, func(a, b swept) int { return b.rank() - a.rank() })
	for _, s := range t.swept {
		z := t.base.(*SortedSet)
		z.order.removeAt(s.rank(), z.epoch)
	}
}
