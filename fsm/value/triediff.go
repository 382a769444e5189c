package value

import "slices"

// A difference leads back from one trie to another: remove what was added, then put what is gone.
type difference[V any] struct {
	added []Entry[V]
	gone  []Entry[V] // or was replaced
}

// differences compares two versions of a trie. It skips the nodes that they share, and loads nothing.
func differences[V any](old, now *trie[V]) difference[V] {
	d := difference[V]{make([]Entry[V], 0, max(now.n-old.n, 0)), make([]Entry[V], 0, max(old.n-now.n, 0))}
	d.walk(old, now, HashBits)
	return difference[V]{fitted(d.added), fitted(d.gone)}
}

// fitted returns a slice without spare capacity.
func fitted[E any](all []E) []E {
	if len(all) < cap(all) {
		return slices.Clone(all)
	}
	return all
}

func (d *difference[V]) walk(old, now *trie[V], shift int) {
	switch {
	case old == now:
	case old != nil && now != nil && old.kids != nil && now.kids != nil:
		for i := range fan {
			d.walk(old.kids[i], now.kids[i], shift-fanBits)
		}
	default:
		d.merge(old.all(shift), now.all(shift))
	}
}

// merge compares entries in the order of their hashes. One that has only moved to or from the disk counts as changed.
func (d *difference[V]) merge(old, now []Entry[V]) {
	for len(old) > 0 && len(now) > 0 {
		switch a, b := &old[0], &now[0]; {
		case a.hash > b.hash:
			d.added, now = append(d.added, *b), now[1:]
		case a.hash < b.hash || a.Key != b.Key || a.cold != b.cold && a.text() == nil:
			d.gone, old = append(d.gone, *a), old[1:]
		default:
			if a.cold != b.cold || any(a.Val) != any(b.Val) {
				d.gone = append(d.gone, *a)
			}
			old, now = old[1:], now[1:]
		}
	}
	d.gone, d.added = append(d.gone, old...), append(d.added, now...)
}

// all returns the entries below t, which may be nil. They must not be changed.
func (t *trie[V]) all(shift int) (entries []Entry[V]) {
	if t == nil {
		return nil
	}
	if t.kids == nil && t.crowd == nil {
		return t.entries
	}
	entries = make([]Entry[V], 0, t.n)
	t.each(0, shift, func(e *Entry[V]) bool {
		entries = append(entries, *e)
		return true
	})
	return entries
}
