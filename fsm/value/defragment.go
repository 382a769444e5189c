package value

import "strings"

// Go never moves an object. So after scattered deletions each remaining string keeps a page of the heap, which
// only strings of its length can use. Copies go into the gaps of a few such pages, and free the others.

const (
	// ownPages is the size from which a string shares no page with others.
	ownPages = 32 << 10
	// DefragmentWork is the most work for an element besides its bytes, in the unit of Spiller.Left. It may copy a leaf.
	DefragmentWork = 4 * VisitWork
	// secondPart is set in the cursor for the second of a container's parts.
	secondPart = 1 << 63
)

// CanDefragment reports whether v is a hash, a set or a sorted set. Other values can be evicted whole or in chunks.
func CanDefragment(v any) bool { return partsOf(v)[0] != nil }

// Defragment copies the strings of such a container, and is called like Spill.
func (w *Spiller) Defragment(c Container, cursor uint64) (next uint64, done bool) {
	parts := partsOf(c)
	if cursor&secondPart == 0 {
		if next, done = w.defragmentPart(parts[0], cursor); !done {
			return next, false
		}
		cursor = secondPart
	}
	next, done = w.defragmentPart(parts[1], cursor&^secondPart)
	return next | secondPart, done
}

func (w *Spiller) defragmentPart(p part, cursor uint64) (next uint64, done bool) {
	switch p := p.(type) {
	case *Dict[string]:
		return defragmentDict(w, p, cursor)
	case *Dict[struct{}]:
		return defragmentDict(w, p, cursor)
	case *SortedSet:
		return p.defragment(w, cursor)
	}
	return 0, true
}

func (w *Spiller) copyOf(s string) string {
	if len(s) >= ownPages {
		return s
	}
	w.Left -= len(s)
	return strings.Clone(s)
}

// defragmentDict goes leaf by leaf. The cursor is a hash.
func defragmentDict[V any](w *Spiller, d *Dict[V], cursor uint64) (next uint64, done bool) {
	seek := func(e *Entry[V]) bool {
		cursor = e.hash
		return false
	}
	for w.Left > 0 {
		if d.root == nil || cursor >= 1<<HashBits || d.root.each(cursor, HashBits, seek) {
			return 0, true
		}
		d.root = d.root.own(d.epoch)
		entries := d.root.ownLeaf(cursor).entries
		for i := range entries {
			e := &entries[i]
			e.Key = w.copyOf(e.Key)
			if text := e.text(); text != nil {
				*text = w.copyOf(*text)
			}
			cursor = e.hash
		}
		w.Left -= VisitWork * max(len(entries), 1)
		cursor++
	}
	return cursor, false
}

// defragment gives the order and the scores the same copy of each member. The cursor is a rank.
func (z *SortedSet) defragment(w *Spiller, cursor uint64) (next uint64, done bool) {
	for rank := int(cursor); rank < z.Size() && !z.isFlat(); rank++ {
		if w.Left <= 0 {
			return uint64(rank), false
		}
		w.Left -= DefragmentWork
		if it := z.order.at(rank); it.cold == nil {
			moved := ranked{score: it.score, member: w.copyOf(it.member)}
			z.repoint(it, moved)
			z.order.replace(rank, moved, z.epoch)
		}
	}
	return 0, true
}
