package value

import (
	"encoding/binary"
	"fmt"
	"math"
	"strings"

	"github.com/trivetdb/trivet/resp"
)

// maxFlatBytes is the size up to which a sorted set of short members is flat. Finding a member reads a byte for each.
const maxFlatBytes = 64 << 10

// isFlat reports whether the items are in z.flat. Their scores are the values there.
func (z *SortedSet) isFlat() bool { return z.scores == nil }

// staysFlat reports whether a flat set can take one more item.
func (z *SortedSet) staysFlat(it ranked) bool {
	return it.cold == nil && len(it.member) <= MaxFlatString && z.taken+Overhead+len(it.member) <= maxFlatBytes
}

func flatScore(val string) float64 {
	return math.Float64frombits(binary.LittleEndian.Uint64([]byte(val)))
}

func flatItem(key, val string) ranked { return ranked{score: flatScore(val), member: key} }

func scoreBytes(score float64) (b [8]byte) {
	binary.LittleEndian.PutUint64(b[:], math.Float64bits(score))
	return b
}

// insertFlat adds an item whose member is new.
func (z *SortedSet) insertFlat(it ranked) {
	rank, score := z.flat.len(), scoreBytes(it.score)
	if rank > 0 && it.before(z.at(rank-1)) { // scores that only grow, as times do, need no search
		rank = z.countBefore(func(other ranked) bool { return other.before(it) })
	}
	if z.flat == nil {
		z.flat = &flat{}
	}
	z.flat.insert(rank, it.member, string(score[:]))
}

// setFlat stores the items of a set, which are in order and counted.
func (z *SortedSet) setFlat(items []ranked) {
	var score [8]byte
	z.flat = new(flatOf(len(items), func(i int) (key, val string) {
		score = scoreBytes(items[i].score)
		return items[i].member, resp.Shared(score[:]) // it is copied before the next call
	}))
}

// flatten makes a small set flat, if its members allow that.
func (z *SortedSet) flatten() {
	if z.isFlat() || z.unfit || z.taken > maxFlatBytes || z.movable > 0 {
		return
	}
	items := make([]ranked, 0, z.Size())
	z.each(0, z.Size(), false, func(it ranked) {
		items, z.unfit = append(items, it), z.unfit || len(it.member) > MaxFlatString
	})
	if !z.unfit {
		z.order, z.scores = rankTree{}, nil
		z.setFlat(items)
	}
}

// spread moves the items of a flat set to the trees.
func (z *SortedSet) spread() {
	items := z.flat
	*z = SortedSet{epoch: z.epoch, unfit: true, scores: &trie[float64]{epoch: z.epoch}, tracked: tracked{puts: z.puts}}
	items.each(0, items.len(), false, func(key, val string) bool {
		z.append(flatItem(strings.Clone(key), val))
		return true
	})
}

// The following work on both forms. Their members may be parts of a leaf; see kept.

// kept returns an item that may be kept.
func (z *SortedSet) kept(it ranked) Item {
	if z.isFlat() {
		return Item{it.score, strings.Clone(it.member)}
	}
	return it.item()
}

func (z *SortedSet) countBefore(before func(ranked) bool) int {
	if z.isFlat() {
		return z.flat.count(func(key, val string) bool { return before(flatItem(key, val)) })
	}
	return z.order.count(before)
}

func (z *SortedSet) at(rank int) ranked {
	if z.isFlat() {
		return flatItem(z.flat.at(rank))
	}
	return z.order.at(rank)
}

func (z *SortedSet) each(from, to int, back bool, do func(ranked)) {
	z.order.each(from, to, back, do)
	z.flat.each(from, to, back, func(key, val string) bool {
		do(flatItem(key, val))
		return true
	})
}

func (z *SortedSet) checkFlat() error {
	err := z.flat.check()
	for rank := range z.flat.len() {
		if it := z.at(rank); wrongScore(it.score) || rank > 0 && !z.at(rank-1).before(it) {
			return fmt.Errorf("member %q is out of order", it.member)
		}
	}
	return err
}
