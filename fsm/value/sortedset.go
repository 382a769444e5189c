package value

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"math/bits"
	"slices"
	"sort"
	"strings"

	"github.com/trivetdb/trivet/fsm/cost"
)

// A SortedSet has members in the order of their scores, and the score of each. Unless it is
// flat, each member is in two trees: order finds it by score and rank, scores
// by its name. Only insert, Put and Remove change them, always both.
type SortedSet struct {
	epoch  uint64
	flat   *flat // nil until it has entries; a pointer, so that the type stays comparable
	order  rankTree
	scores *trie[float64]
	taken  int // bytes, as Container.Bytes has them

	movable, cold int  // see Memory
	unfit         bool // it is not to be flat again, since changing its form takes long
	tracked
}

// NewSortedSet returns an empty sorted set.
func NewSortedSet(epoch uint64) *SortedSet {
	return &SortedSet{epoch: epoch, scores: &trie[float64]{epoch: epoch}}
}

// Clone shares both trees. Their nodes carry the epoch in which they were made.
func (z *SortedSet) Clone(epoch uint64) Container { return new(z.copy(epoch)) }

func (z *SortedSet) copy(epoch uint64) SortedSet {
	clone := *z
	if clone.epoch, clone.trail = epoch, nil; z.flat != nil {
		clone.flat = new(z.flat.clone())
	}
	return clone
}

func (z *SortedSet) Size() int {
	if z.isFlat() {
		return z.flat.len()
	}
	return z.scores.n
}

func (z *SortedSet) Bytes() int { return z.taken }

// Score returns the score of a member.
func (z *SortedSet) Score(member string) (score float64, ok bool) {
	if z.isFlat() {
		if _, val, ok := z.flat.find(member); ok {
			return flatScore(val), true
		}
	} else if e := z.scores.get(HashOf(member), member); e != nil {
		return e.Val, true
	}
	return 0, false
}

// Find returns the item of a member. A long member is the set's own string, or the one that was loaded to compare it.
func (z *SortedSet) Find(member string) (it Item, ok bool) {
	if z.isFlat() {
		it.Score, ok = z.Score(member)
		return Item{it.Score, strings.Clone(member)}, ok
	}
	if e := z.scores.get(HashOf(member), member); e != nil {
		return Item{e.Val, e.key()}, true
	}
	return it, false
}

// Put gives a member a score.
func (z *SortedSet) Put(member string, score float64) {
	hash := HashOf(member)
	it := ranked{member: member}
	if z.isFlat() {
		z.Remove(Item{Member: member})
	} else if e := z.scores.get(hash, member); e != nil {
		it = z.order.remove(ranked{score: e.Val, member: member}, z.epoch) // so that the member is kept once
		z.count(it, -1)
	}
	it.score = score
	z.insert(it, hash, false)
	z.puts++
	z.note(z)
}

// Insert adds an item whose member is new.
func (z *SortedSet) Insert(it Item) {
	z.insert(ranked{score: it.Score, member: it.Member}, HashOf(it.Member), false)
	z.puts++
	z.note(z)
}

// insert adds an item that is not in the order; last says that it is known to come last. Zeros lose
// their sign, as in Redis's small sorted sets: no order tells them apart.
func (z *SortedSet) insert(it ranked, hash uint64, last bool) {
	it.score += 0 // makes 0 of -0
	if z.isFlat() && !z.staysFlat(it) {
		z.spread()
	}
	if z.count(it, 1); z.isFlat() {
		z.insertFlat(it)
		return
	}
	z.order.insert(it, last, z.epoch)
	z.scores = z.scores.put(z.epoch, HashBits, Entry[float64]{it.score, it.member, hash, it.cold}, nil)
}

// append adds an item whose member is new, and that comes last.
func (z *SortedSet) append(it ranked) { z.insert(it, it.hash(), true) }

// count adds an item to the sums, or with sign -1 subtracts it.
func (z *SortedSet) count(it ranked, sign int) {
	n := lengthOf(it.member, it.cold)
	z.taken += sign * (Overhead + n)
	if z.movable += sign * movable(n); it.cold != nil {
		z.cold += sign * movable(n)
	}
}

// Remove takes away an item, which must be there.
func (z *SortedSet) Remove(it Item) {
	if z.isFlat() {
		if rank, _, ok := z.flat.find(it.Member); ok {
			z.taken -= Overhead + len(it.Member)
			z.flat.remove(rank, 1)
		}
		return
	}
	z.count(z.order.remove(ranked{score: it.Score, member: it.Member}, z.epoch), -1)
	z.scores = z.scores.remove(z.epoch, HashBits, HashOf(it.Member), ranked{member: it.Member})
	z.note(z)
}

// RemoveRanks takes away the items of the ranks from up to, not including, to, without loading them. If
// nearly all of the set goes, as when a scheduler takes all that is due, it is faster to build a set of the rest.
func (z *SortedSet) RemoveRanks(from, to int) {
	if z.isFlat() {
		z.taken -= z.RangeBytes(from, to)
		z.flat.remove(from, max(to-from, 0))
		return
	}
	if to-from <= max(z.Size()/8*7, maxItems) {
		if z.trail != nil && z.trail.changed != nil && to-from >= minSweep && uint64(to) <= math.MaxUint32 {
			z.sweep(from, to)
			return
		}
		for rank := to - 1; rank >= from; rank-- {
			it := z.order.removeAt(rank, z.epoch)
			z.count(it, -1)
			z.scores = z.scores.remove(z.epoch, HashBits, it.hash(), it)
			z.note(z)
		}
		return
	}
	rest := NewSortedSet(z.epoch)
	z.each(0, from, false, rest.append)
	z.each(to, z.Size(), false, rest.append)
	*z = *rest
}

// RangeBytes returns what the items of a range of ranks count for in Bytes, without loading them.
func (z *SortedSet) RangeBytes(from, to int) (n int) {
	z.each(from, to, false, func(it ranked) { n += Overhead + lengthOf(it.member, it.cold) })
	return n
}

// Rank returns the rank of an item, which must be there.
func (z *SortedSet) Rank(it Item) int {
	return z.countBefore(func(other ranked) bool { return other.before(ranked{score: it.Score, member: it.Member}) })
}

// At returns the item at a rank, which must be there.
func (z *SortedSet) At(rank int) Item { return z.kept(z.at(rank)) }

// Count returns for how many items before is true. It must be true for those at the
// start of the order only, and must not keep them.
func (z *SortedSet) Count(before func(Item) bool) int {
	return z.countBefore(func(it ranked) bool { return before(it.item()) })
}

// Each calls do with the items of the ranks from up to, not including, to; the last one
// first where back is set.
func (z *SortedSet) Each(from, to int, back bool, do func(Item)) { z.Walk(from, to, back, nil, do) }

// Walk is Each with the before of List.Walk.
func (z *SortedSet) Walk(from, to int, back bool, before func(bytes int), do func(Item)) {
	z.each(from, to, back, func(it ranked) {
		if n := lengthOf(it.member, it.cold); n > maxRun && before != nil {
			before(n)
		}
		do(z.kept(it))
	})
}

// Lengths is Walk with only the length of each member. It loads nothing.
func (z *SortedSet) Lengths(from, to int, back bool, before, do func(bytes int)) {
	z.each(from, to, back, func(it ranked) {
		n := lengthOf(it.member, it.cold)
		if n > maxRun {
			before(n)
		}
		do(n)
	})
}

// ByHash calls do with the items in the order of their members' hashes, until it returns
// false.
func (z *SortedSet) ByHash(do func(Item) bool) { z.WalkByHash(nil, do) }

// WalkByHash is ByHash with the before of List.Walk.
func (z *SortedSet) WalkByHash(before func(bytes int), do func(Item) bool) {
	z.dict().byHash(0, func(e *Entry[float64]) bool {
		e.announce(before)
		return do(Item{e.Val, e.key()})
	})
}

// dict returns the scores by member, only for reading.
func (z *SortedSet) dict() *Dict[float64] {
	if z.flat != nil {
		return &Dict[float64]{flat: *z.flat}
	}
	return &Dict[float64]{root: z.scores}
}

// MemberBytes returns the number of bytes of all members.
func (z *SortedSet) MemberBytes() int { return z.taken - z.Size()*Overhead }

// Sizes calls f with the sizes of the first n members; val is 0.
func (z *SortedSet) Sizes(n int, f func(key, val int)) {
	z.each(0, min(n, z.Size()), false, func(it ranked) { f(lengthOf(it.member, it.cold), 0) })
}

// Scan calls show with a page of members, as Dict.Scan does.
func (z *SortedSet) Scan(cursor uint64, count int, before func(bytes int), show func(Item)) (next uint64) {
	return z.dict().Scan(cursor, count, before, func(e *Entry[float64]) bool {
		show(Item{e.Val, e.Key})
		return true
	})
}

// A ScoreBound is an end of a range of scores.
type ScoreBound struct {
	Score float64
	Open  bool // the score itself is not in the range
}

// A LexBound is an end of a range of members.
type LexBound struct {
	End    int // -1 before all members, 1 after all of them, 0 at member
	Member string
	Open   bool // the member itself is not in the range
}

// above reports whether the bound lies after a member. Equal says what to
// report of the member that the bound names.
func (b LexBound) above(member string, equal bool) bool {
	if b.End != 0 {
		return b.End > 0
	}
	return member < b.Member || equal && member == b.Member
}

// ScoreRange returns the ranks of the scores from low to high.
func (z *SortedSet) ScoreRange(low, high ScoreBound) (from, to int) {
	from = z.countBefore(func(it ranked) bool {
		return it.score < low.Score || low.Open && it.score == low.Score
	})
	to = z.countBefore(func(it ranked) bool {
		return it.score < high.Score || !high.Open && it.score == high.Score
	})
	return from, max(from, to)
}

// LexRange returns the ranks of the members from low to high. All members must
// have one score; if not, the range is of no use, as in Redis, but the same on
// all nodes: it depends on what is at a rank, never on the shape of the tree.
func (z *SortedSet) LexRange(low, high LexBound) (from, to int) {
	n := z.Size()
	from = sort.Search(n, func(i int) bool { return !low.above(z.at(i).text(), low.Open) })
	to = sort.Search(n, func(i int) bool { return !high.above(z.at(i).text(), !high.Open) })
	return from, max(from, to)
}

// SearchLex returns the steps of LexRange, whose bounds have n bytes.
func (z *SortedSet) SearchLex(n int) int {
	return cost.Times(bits.Len(uint(z.Size())), 2*cost.Lookup+cost.Read(n))
}

// Encode writes n(v) { score(8) member(s) } in order.
func (z *SortedSet) Encode(e *Encoder) {
	e.Uvarint(uint64(z.Size()))
	z.each(0, z.Size(), false, func(it ranked) {
		e.Fixed64(math.Float64bits(it.score))
		if e.maybeCold(it.member, it.cold); it.cold != nil && e.Image() {
			e.Fixed64(it.cold.hash)
		}
	})
}

// DecodeSortedSet reads what Encode wrote.
func DecodeSortedSet(d *Decoder, epoch uint64) Container {
	z := NewSortedSet(epoch)
	if d.Compacts {
		z.scores = nil
	}
	n := d.Uvarint()
	if n == 0 {
		d.Fail("empty sorted set")
	}
	var last ranked
	var w *Spiller
	var first []ranked // are counted, and not yet in the set
	for i := uint64(0); i < n && d.Err == nil; i++ {
		it := ranked{score: math.Float64frombits(d.Fixed64())}
		if it.member, it.cold = d.maybeCold(); it.cold != nil {
			it.cold.hash = d.Fixed64()
		}
		// Images and records are a node's own and have checksums. To compare an image's members would load them.
		own := d.Image() || d.record != nil
		if !own {
			if _, twice := z.Score(it.member); twice || wrongScore(it.score) || i > 0 && !last.before(it) {
				d.Fail("sorted set out of order")
			}
		}
		if d.Err != nil {
			break
		}
		if last = it; w != nil && len(it.member) >= MinColdString {
			it.member, it.cold = "", w.putString(it.member, HashOf(it.member))
		}
		if own && z.isFlat() && z.staysFlat(it) {
			first = append(slices.Grow(first, int(min(n-i, maxFlatBytes/Overhead-i))), it)
			z.count(it, 1)
			continue
		}
		if first != nil {
			z.setFlat(first)
			first = nil
		}
		z.append(it)
		w = cmp.Or(d.grown(z, Overhead+lengthOf(it.member, it.cold)), w)
	}
	if first != nil {
		z.setFlat(first)
	}
	return z
}

// wrongScore reports whether a score is one that no set has: NaN, or -0.
func wrongScore(score float64) bool {
	return math.IsNaN(score) || score == 0 && math.Signbit(score)
}

func (z *SortedSet) Check() error {
	if z.isFlat() {
		return errors.Join(z.checkFlat(), checkBytes(z.taken, z.Size(), z.Sizes))
	}
	if err := z.order.check(z.epoch); err != nil {
		return err
	}
	if err := z.scores.check(HashBits); err != nil {
		return err
	}
	if z.scores.epoch > z.epoch {
		return fmt.Errorf("scores of the future")
	}
	if n := z.order.len(); n != z.Size() {
		return fmt.Errorf("%d members in order, %d with a score", n, z.Size())
	}
	var err error
	var sums SortedSet
	z.each(0, z.Size(), false, func(r ranked) {
		sums.count(r, 1)
		it := r.item()
		if e := z.scores.get(HashOf(it.Member), it.Member); e != nil && e.cold != nil && e.cold != r.cold {
			err = fmt.Errorf("member %q has two stubs", it.Member)
		}
		score, ok := z.Score(it.Member)
		if !ok || math.Float64bits(score) != math.Float64bits(it.Score) {
			err = fmt.Errorf("member %q is at score %v, its score is %v", it.Member, it.Score, score)
		}
	})
	if err != nil {
		return err
	}
	return errors.Join(checkBytes(z.taken, z.Size(), z.Sizes), checkCold(MemoryOf(z), sums.movable, sums.cold))
}
