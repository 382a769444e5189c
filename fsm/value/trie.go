package value

import (
	"fmt"
	"slices"

	"github.com/cespare/xxhash/v2"
)

// HashBits is how many bits of a hash are used. They are SCAN's cursor, which stays below
// 2^53, as JavaScript's numbers are not exact past that.
const HashBits = 48

// HashOf returns the place of a key in the order of SCAN. It is the same on every node
// and in every version.
func HashOf(key string) uint64 { return xxhash.Sum64String(key) >> (64 - HashBits) }

// A trie keeps entries by hash, then key. An inner node has a child for each
// value of the next bits of the hash, a leaf a few entries in order. Nodes are
// shared with frozen views and copied on the way down to a change, so a clone
// is the root's address.
//
// The bits are used from the highest on, so the order of the trie is that of the hashes,
// whatever its shape. The shape depends on the history: a leaf is split past maxLeaf
// entries, and comes back only below minNode, so that a size that goes up and down does
// not cost a rebuild each time.
type trie[V any] struct {
	kids    *[fan]*trie[V] // of an inner node, else nil
	entries []Entry[V]     // of a leaf
	crowd   *crowd[V]      // instead of entries, where many have one hash
	n       int            // entries below
	epoch   uint64
}

const (
	fanBits = 4
	fan     = 1 << fanBits
	maxLeaf = 48          // a leaf with more becomes an inner node
	minNode = maxLeaf / 2 // an inner node with fewer becomes a leaf
)

// own returns t if it is of this epoch, else a copy.
func (t *trie[V]) own(epoch uint64) *trie[V] {
	if t.epoch == epoch {
		return t
	}
	c := &trie[V]{n: t.n, epoch: epoch}
	if t.kids != nil {
		kids := *t.kids
		c.kids = &kids
	} else if t.crowd != nil {
		crowd := *t.crowd
		c.crowd = &crowd
	} else {
		c.entries = append(slices.Grow(c.entries, len(t.entries)+1), t.entries...) // or the next insertion would double it
	}
	return c
}

// kid returns which child a hash belongs to, below a node that has used all
// but shift bits of it.
func kid(hash uint64, shift int) uint64 { return hash >> (shift - fanBits) & (fan - 1) }

// find returns the place of a key in a leaf, and whether it is there.
func (t *trie[V]) find(hash uint64, key string) (int, bool) {
	low, high := 0, len(t.entries)
	for low < high {
		mid := (low + high) / 2
		if t.entries[mid].before(hash, key) {
			low = mid + 1
		} else {
			high = mid
		}
	}
	return low, low < len(t.entries) && t.entries[low].hash == hash && t.entries[low].key() == key
}

// get returns the entry of a key, or nil.
func (t *trie[V]) get(hash uint64, key string) *Entry[V] {
	for shift := HashBits; t != nil && t.kids != nil; shift -= fanBits {
		t = t.kids[kid(hash, shift)]
	}
	if t == nil {
		return nil
	}
	if t.crowd != nil {
		return t.crowd.byKey.Get(Name(key))
	}
	if i, ok := t.find(hash, key); ok {
		return &t.entries[i]
	}
	return nil
}

// place is find for an entry. It loads a cold key only if the leaf has the same hash.
func (t *trie[V]) place(e *Entry[V]) (int, bool) {
	i, found := t.find(e.hash, e.Key)
	if e.coldKey() && i < len(t.entries) && t.entries[i].hash == e.hash {
		return t.find(e.hash, e.key())
	}
	return i, found
}

// ownLeaf returns the leaf of a hash that is there, no longer shared. The root t must not be shared.
func (t *trie[V]) ownLeaf(hash uint64) *trie[V] {
	for shift := HashBits; t.kids != nil; shift -= fanBits {
		child := &t.kids[kid(hash, shift)]
		*child = (*child).own(t.epoch)
		t = *child
	}
	return t
}

// put returns the node with e in it. If its key is not new, the entry that it replaces
// is stored in old, which may be nil. Shift is how many bits of the hash the nodes
// above have not used.
func (t *trie[V]) put(epoch uint64, shift int, e Entry[V], old *Entry[V]) *trie[V] {
	t = t.own(epoch)
	if t.crowd != nil {
		t.crowd.put(e, epoch, old)
		t.n = t.crowd.byKey.n
		return t
	}
	if t.kids == nil {
		i, found := t.place(&e)
		if found {
			t.entries[i].replace(&e, old)
			return t
		}
		t.entries = slices.Insert(t.entries, i, e)
		t.n++
		if t.n > maxLeaf && shift > 0 {
			t.split(shift)
		} else if t.n > maxLeaf {
			t.crowded()
		}
		return t
	}
	child := &t.kids[kid(e.hash, shift)]
	if *child == nil {
		*child = &trie[V]{epoch: epoch}
	}
	n := (*child).n
	*child = (*child).put(epoch, shift-fanBits, e, old)
	t.n += (*child).n - n
	return t
}

// replace gives e the value of another entry with the same key. It first copies e to old, unless
// that is nil.
func (e *Entry[V]) replace(with, old *Entry[V]) {
	if old != nil {
		*old = *e
	}
	if e.Val = with.Val; e.text() != nil {
		e.cold = with.cold
	}
}

// split makes an inner node of a leaf.
func (t *trie[V]) split(shift int) {
	entries := t.entries
	t.entries, t.kids = nil, new([fan]*trie[V])
	for len(entries) > 0 {
		at, n := kid(entries[0].hash, shift), 1
		for n < len(entries) && kid(entries[n].hash, shift) == at {
			n++
		}
		child := &trie[V]{entries: slices.Clone(entries[:n]), n: n, epoch: t.epoch}
		if n > maxLeaf && shift > fanBits {
			child.split(shift - fanBits)
		}
		t.kids[at] = child
		entries = entries[n:]
	}
}

// placeOf returns the place of a key in its leaf. A cold key is loaded only if the leaf lacks its stub.
func (t *trie[V]) placeOf(hash uint64, key ranked) int {
	if key.cold != nil {
		for i := range t.entries {
			if t.entries[i].cold == key.cold {
				return i
			}
		}
	}
	i, _ := t.find(hash, key.text())
	return i
}

// remove returns the node without the key, which must be there.
func (t *trie[V]) remove(epoch uint64, shift int, hash uint64, key ranked) *trie[V] {
	t = t.own(epoch)
	t.n--
	if t.crowd != nil {
		if t.crowd.remove(key.text(), epoch); t.n < minNode {
			t.scattered()
		}
		return t
	}
	if t.kids == nil {
		i := t.placeOf(hash, key)
		t.entries = without(t.entries, i)
		return t
	}
	child := &t.kids[kid(hash, shift)]
	*child = (*child).remove(epoch, shift-fanBits, hash, key)
	if (*child).n == 0 {
		*child = nil
	}
	if t.n < minNode {
		entries := make([]Entry[V], 0, t.n)
		t.each(0, shift, func(e *Entry[V]) bool {
			entries = append(entries, *e)
			return true
		})
		t.entries, t.kids = entries, nil
	}
	return t
}

// at returns the entry at a place in the order of each; there must be one.
func (t *trie[V]) at(place int) *Entry[V] {
	for t.kids != nil {
		for _, child := range t.kids {
			if child == nil {
				continue
			}
			if place < child.n {
				t = child
				break
			}
			place -= child.n
		}
	}
	if t.crowd != nil {
		return t.crowd.at(place)
	}
	return &t.entries[place]
}

// each calls f in order with the entries whose hashes, as far as the nodes
// above have not used them, are from or more. It returns false once f does.
func (t *trie[V]) each(from uint64, shift int, f func(e *Entry[V]) bool) bool {
	if t.crowd != nil {
		done := true
		t.crowd.byKey.Each("", func(_ Name, e *Entry[V]) bool {
			done = f(e)
			return done
		})
		return done
	}
	if t.kids == nil {
		rest := uint64(1)<<shift - 1
		for i := range t.entries {
			if t.entries[i].hash&rest >= from && !f(&t.entries[i]) {
				return false
			}
		}
		return true
	}
	shift -= fanBits
	first := from >> shift
	for at := first; at < fan; at++ {
		low := uint64(0)
		if at == first {
			low = from & (1<<shift - 1)
		}
		if child := t.kids[at]; child != nil && !child.each(low, shift, f) {
			return false
		}
	}
	return true
}

// check reports an invariant that does not hold. Shift is that of put.
func (t *trie[V]) check(shift int) error {
	if t.crowd != nil {
		if shift != 0 || t.kids != nil || t.entries != nil || t.n < minNode || t.crowd.order.len() != t.n || t.crowd.byKey.n != t.n {
			return fmt.Errorf("a crowd of %d entries has %d", t.n, t.crowd.byKey.n)
		}
		return editor(&t.crowd.byKey, t.epoch).check()
	}
	if t.kids == nil {
		if t.n != len(t.entries) || t.n > maxLeaf+1 || t.n > maxLeaf && shift > 0 { // a split may leave one more
			return fmt.Errorf("a leaf counts %d entries, and has %d", t.n, len(t.entries))
		}
		return nil
	}
	n := 0
	for at, child := range t.kids {
		if child == nil {
			continue
		}
		if child.n == 0 || child.epoch > t.epoch {
			return fmt.Errorf("a node is empty or newer than the one above")
		}
		wrong := false
		child.each(0, shift-fanBits, func(e *Entry[V]) bool {
			wrong = wrong || child.kids == nil && kid(e.hash, shift) != uint64(at)
			return child.kids == nil
		})
		if wrong {
			return fmt.Errorf("an entry is under the wrong node")
		}
		n += child.n
		if err := child.check(shift - fanBits); err != nil {
			return err
		}
	}
	if n != t.n || n < minNode {
		return fmt.Errorf("a node counts %d entries, and has %d", t.n, n)
	}
	return nil
}

// A crowd is the entries of one hash, where these are many. That never happens by
// chance, but the hash is public, and keys that share one are easy to compute. They
// are kept by key, so that each costs as little as any other.
type crowd[V any] struct {
	byKey Tree[Name, Entry[V]]
	order rankTree // the keys, to find one by its place
}

// crowded makes a crowd of a leaf, whose entries have one hash.
func (t *trie[V]) crowded() {
	t.crowd = &crowd[V]{}
	for _, e := range t.entries {
		t.crowd.put(e, t.epoch, nil)
	}
	t.entries = nil
}

// scattered undoes crowded.
func (t *trie[V]) scattered() {
	t.crowd.byKey.Each("", func(_ Name, e *Entry[V]) bool {
		t.entries = append(t.entries, *e)
		return true
	})
	t.crowd = nil
}

// put is that of trie. The keys of a crowd are resident.
func (c *crowd[V]) put(e Entry[V], epoch uint64, old *Entry[V]) {
	if e.coldKey() {
		e = *e.thawed()
	}
	if before := editor(&c.byKey, epoch).edit(Name(e.Key)); before != nil {
		before.replace(&e, old)
		return
	}
	c.order.insert(ranked{member: e.Key}, false, epoch)
	editor(&c.byKey, epoch).put(Name(e.Key), e)
}

// remove takes out a key, which must be there.
func (c *crowd[V]) remove(key string, epoch uint64) {
	editor(&c.byKey, epoch).remove(Name(key))
	c.order.remove(ranked{member: key}, epoch)
}

func (c *crowd[V]) at(place int) *Entry[V] { return c.byKey.Get(Name(c.order.at(place).member)) }
