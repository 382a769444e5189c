package value

import "fmt"

// In a hash the long values can be cold, and in a sorted set the long members. Each is a record of its
// own, because these containers are changed at random places: a whole leaf would be loaded and
// written again for each insertion.

// text returns the entry's value if that is a string, else nil.
func (e *Entry[V]) text() *string {
	s, _ := any(&e.Val).(*string)
	return s
}

// coldKey reports whether the entry is a cold member of a sorted set.
func (e *Entry[V]) coldKey() bool { return e.cold != nil && e.text() == nil }

func (e *Entry[V]) key() string {
	if e.coldKey() {
		return e.cold.load()
	}
	return e.Key
}

// announce calls the before of List.Walk if the entry is large.
func (e *Entry[V]) announce(before func(bytes int)) {
	if n := e.weight(); n > maxRun && before != nil {
		before(n)
	}
}

// loaded returns e, or a resident copy of it. It accepts nil.
func (e *Entry[V]) loaded() *Entry[V] {
	if e == nil || e.cold == nil {
		return e
	}
	return e.thawed()
}

func (e *Entry[V]) thawed() *Entry[V] {
	c := &Entry[V]{Val: e.Val, Key: e.key(), hash: e.hash}
	if s := c.text(); s != nil {
		*s = e.cold.load()
	}
	return c
}

// count adds an entry to the sums, or with sign -1 subtracts it.
func (d *Dict[V]) count(e *Entry[V], sign int) {
	d.taken += sign * e.weight()
	if s := e.text(); s != nil {
		n := sign * movable(lengthOf(*s, e.cold))
		if d.movable += n; e.cold != nil {
			d.cold += n
		}
	}
}

func (d *Dict[V]) memory() Memory {
	return Memory{Pinned: d.taken + dictHeap*d.Size() - d.movable, Movable: d.movable, Cold: d.cold, Flat: d.flat.heap(d.taken, 0)}
}

// spill implements spillable. The cursor is a hash; a small dict needs none.
func (h *Hash) spill(w *Spiller, cursor uint64) (next uint64, done bool) {
	if h.root == nil {
		for i := range h.small {
			if e := &h.small[i]; w.wantsString(e.Val, e.cold) {
				if h.spillValue(w, e); w.Left <= 0 {
					return 0, false
				}
			}
		}
		return 0, true
	}
	var wanted []Entry[string]
	left := w.Left
	done = h.root.each(cursor, HashBits, func(e *Entry[string]) bool {
		if left <= 0 && e.hash > cursor {
			next = e.hash
			return false
		}
		w.Left -= VisitWork / 4
		if left -= VisitWork / 4; w.wantsString(e.Val, e.cold) {
			wanted = append(wanted, *e)
			left -= e.weight()
		}
		return true
	})
	for _, e := range wanted {
		h.spillValue(w, &e)
		h.root = h.root.put(h.epoch, HashBits, e, nil)
	}
	return next, done
}

// spillValue gives an entry a new stub.
func (h *Hash) spillValue(w *Spiller, e *Entry[string]) {
	if e.cold != nil {
		e.cold = &coldString{Stub: w.Move(e.cold.Stub)}
		return
	}
	h.cold += movable(len(e.Val))
	e.Val, e.cold = "", w.putString(e.Val, 0)
}

func (h *Hash) eachStub(f func(Stub)) {
	h.each(func(e *Entry[string]) bool {
		if e.cold != nil {
			f(e.cold.Stub)
		}
		return true
	})
}

// spill implements spillable. The cursor is a rank.
func (z *SortedSet) spill(w *Spiller, cursor uint64) (next uint64, done bool) {
	for rank := int(cursor); rank < z.Size() && !z.isFlat(); {
		items, at := z.order.leaf(rank)
		w.Left -= VisitWork / 4 * len(items)
		for _, it := range items[at:] {
			if w.wantsString(it.member, it.cold) {
				z.order.replace(rank, z.spillMember(w, it), z.epoch)
				if w.Left <= 0 {
					return uint64(rank + 1), false
				}
			}
			rank++
		}
		if w.Left <= 0 {
			return uint64(rank), false
		}
	}
	return 0, true
}

// spillMember gives a member a new stub in scores, and returns the item for the order. An entry of
// scores has either the stub of its item or the member itself, so only the order is searched for stubs.
func (z *SortedSet) spillMember(w *Spiller, it ranked) ranked {
	cold := ranked{score: it.score}
	if it.cold != nil {
		cold.cold = &coldString{w.Move(it.cold.Stub), it.cold.hash}
	} else {
		cold.cold = w.putString(it.member, HashOf(it.member))
		z.cold += movable(len(it.member))
	}
	z.repoint(it, cold)
	return cold
}

// repoint has the entry of an item in scores refer to another copy of its member.
func (z *SortedSet) repoint(it, to ranked) {
	z.scores = z.scores.own(z.epoch)
	entries := z.scores.ownLeaf(to.hash()).entries
	for i := range entries {
		if e := &entries[i]; e.cold == it.cold && e.Key == it.member {
			e.Key, e.cold = to.member, to.cold
		}
	}
}

func (z *SortedSet) eachStub(f func(Stub)) {
	z.order.each(0, z.Size(), false, func(it ranked) {
		if it.cold != nil {
			f(it.cold.Stub)
		}
	})
}

// checkCold compares the sums of a container with those of its parts.
func checkCold(m Memory, movable, cold int) error {
	if m.Movable != movable || m.Cold != cold {
		return fmt.Errorf("%d movable and %d cold bytes count for %d and %d", movable, cold, m.Movable, m.Cold)
	}
	return nil
}
