package value

import (
	"fmt"
	"slices"
	"sort"
)

// A Tree keeps values in the order of their keys: a B+ tree. Nodes of another epoch than
// that of a change are copied before it, so a copy of a Tree is a clone once the epoch
// has moved on. The zero Tree is empty. Other packages only read it. It does not count
// what is below a node, as a rankTree does to know ranks.
type Tree[K sortable[K], V any] struct {
	root *treeNode[K, V]
	n    int // keys
}

// A sortable is a key that knows its order. Its zero value comes first.
type sortable[K any] interface {
	comparable
	Less(K) bool
}

// A Name is a string as a key: that of a consumer group, or of a consumer.
type Name string

// Less is the order of bytes.
func (a Name) Less(b Name) bool { return a < b }

const (
	maxTreeKeys = 64 // of a leaf
	maxTreeKids = 32 // of an inner node
)

// A treeNode is a leaf, which has a value for each key, or an inner node, which has a
// kid for each. The key of a kid is no greater than those below it, and greater than
// those below the kids before it.
type treeNode[K sortable[K], V any] struct {
	epoch uint64
	keys  []K
	vals  []V
	kids  []*treeNode[K, V]
}

// own returns n, or a copy of it that may be changed in this epoch.
func (n *treeNode[K, V]) own(epoch uint64) *treeNode[K, V] {
	if n.epoch == epoch {
		return n
	}
	return &treeNode[K, V]{epoch, slices.Clone(n.keys), slices.Clone(n.vals), slices.Clone(n.kids)}
}

// place returns how many keys of a leaf are ahead of k.
func (n *treeNode[K, V]) place(k K) int {
	return sort.Search(len(n.keys), func(i int) bool { return !n.keys[i].Less(k) })
}

// branch returns the kid below which k is, or belongs.
func (n *treeNode[K, V]) branch(k K) int {
	return max(0, sort.Search(len(n.keys), func(i int) bool { return k.Less(n.keys[i]) })-1)
}

// Len returns the number of keys.
func (t *Tree[K, V]) Len() int { return t.n }

// Get returns the value of a key, or nil. It must not be changed.
func (t *Tree[K, V]) Get(k K) *V {
	n := t.root
	if n == nil {
		return nil
	}
	for n.kids != nil {
		n = n.kids[n.branch(k)]
	}
	if i := n.place(k); i < len(n.keys) && n.keys[i] == k {
		return &n.vals[i]
	}
	return nil
}

// edit returns the value of a key to be changed in place, or nil. The pointer is good
// until a key is put or removed.
func (t *Tree[K, V]) edit(k K, epoch uint64) *V {
	if t.Get(k) == nil {
		return nil
	}
	t.root = t.root.own(epoch)
	n := t.root
	for n.kids != nil {
		i := n.branch(k)
		n.kids[i] = n.kids[i].own(epoch)
		n = n.kids[i]
	}
	return &n.vals[n.place(k)]
}

// put sets the value of a key and reports whether the key is new.
func (t *Tree[K, V]) put(k K, v V, epoch uint64) bool {
	if t.root == nil {
		t.root = &treeNode[K, V]{epoch: epoch}
	}
	left, right, added := t.root.put(k, v, epoch, true)
	if t.root = left; right != nil {
		t.root = &treeNode[K, V]{
			epoch: epoch, keys: []K{left.keys[0], right.keys[0]}, kids: []*treeNode[K, V]{left, right},
		}
	}
	if added {
		t.n++
	}
	return added
}

// put returns the node that takes the place of n, and one to follow it where n was full.
// Edge says that n is the last of its level. That is split at its end, so that keys that
// only grow, as IDs do, leave full nodes behind.
func (n *treeNode[K, V]) put(k K, v V, epoch uint64, edge bool) (left, right *treeNode[K, V], added bool) {
	n = n.own(epoch)
	if n.kids == nil {
		i := n.place(k)
		if i < len(n.keys) && n.keys[i] == k {
			n.vals[i] = v
			return n, nil, false
		}
		edge = edge && i == len(n.keys)
		n.keys, n.vals = slices.Insert(n.keys, i, k), slices.Insert(n.vals, i, v)
		if len(n.keys) > maxTreeKeys {
			right = n.split(edge)
		}
		return n, right, true
	}
	i := n.branch(k)
	edge = edge && i == len(n.kids)-1
	if k.Less(n.keys[i]) {
		n.keys[i] = k
	}
	kid, more, added := n.kids[i].put(k, v, epoch, edge)
	if n.kids[i] = kid; more != nil {
		n.keys, n.kids = slices.Insert(n.keys, i+1, more.keys[0]), slices.Insert(n.kids, i+1, more)
		if len(n.kids) > maxTreeKids {
			right = n.split(edge)
		}
	}
	return n, right, added
}

// split takes the upper half of n away, or what came last.
func (n *treeNode[K, V]) split(edge bool) *treeNode[K, V] {
	at := len(n.keys) / 2
	if edge {
		at = len(n.keys) - 1
	}
	right := &treeNode[K, V]{epoch: n.epoch, keys: slices.Clone(n.keys[at:])}
	n.keys = slices.Delete(n.keys, at, len(n.keys))
	if n.kids != nil {
		right.kids = slices.Clone(n.kids[at:])
		n.kids = slices.Delete(n.kids, at, len(n.kids))
	} else {
		right.vals = slices.Clone(n.vals[at:])
		n.vals = slices.Delete(n.vals, at, len(n.vals))
	}
	return right
}

// remove deletes a key and reports whether it was there.
func (t *Tree[K, V]) remove(k K, epoch uint64) bool {
	if t.Get(k) == nil {
		return false
	}
	t.n--
	t.root = t.root.remove(k, epoch)
	for len(t.root.kids) == 1 {
		t.root = t.root.kids[0]
	}
	if len(t.root.keys) == 0 {
		t.root = nil
	}
	return true
}

// remove returns the node that takes the place of n, which may be empty then. The key
// must be there.
func (n *treeNode[K, V]) remove(k K, epoch uint64) *treeNode[K, V] {
	n = n.own(epoch)
	if n.kids == nil {
		i := n.place(k)
		n.keys, n.vals = without(n.keys, i), without(n.vals, i)
		return n
	}
	i := n.branch(k)
	n.kids[i] = n.kids[i].remove(k, epoch)
	if len(n.kids[i].keys) == 0 {
		n.keys, n.kids = slices.Delete(n.keys, i, i+1), slices.Delete(n.kids, i, i+1)
	}
	if !n.merge(i-1, epoch) {
		n.merge(i, epoch)
	}
	return n
}

// merge joins kids i and i+1 if they are small, and reports whether it did. Like those of
// a rankTree, they are at most half full together.
func (n *treeNode[K, V]) merge(i int, epoch uint64) bool {
	if i < 0 || i+1 >= len(n.kids) {
		return false
	}
	most := maxTreeKeys
	if n.kids[i].kids != nil {
		most = maxTreeKids
	}
	if len(n.kids[i].keys)+len(n.kids[i+1].keys) > most/2 {
		return false
	}
	left, right := n.kids[i].own(epoch), n.kids[i+1]
	left.keys = append(left.keys, right.keys...)
	left.vals = append(left.vals, right.vals...)
	left.kids = append(left.kids, right.kids...)
	n.kids[i] = left
	n.keys, n.kids = slices.Delete(n.keys, i+1, i+2), slices.Delete(n.kids, i+1, i+2)
	return true
}

// Each calls f in order with the keys that are not less than from, until it
// returns false. The values must not be changed.
func (t *Tree[K, V]) Each(from K, f func(k K, v *V) bool) {
	if t.root != nil {
		t.root.each(from, f)
	}
}

func (n *treeNode[K, V]) each(from K, f func(k K, v *V) bool) bool {
	if n.kids == nil {
		for i := n.place(from); i < len(n.keys); i++ {
			if !f(n.keys[i], &n.vals[i]) {
				return false
			}
		}
		return true
	}
	for _, kid := range n.kids[n.branch(from):] {
		if !kid.each(from, f) {
			return false
		}
	}
	return true
}

// Seek returns the first key that is not less than from, if there is one.
func (t *Tree[K, V]) Seek(from K) (k K, v *V, ok bool) {
	t.Each(from, func(key K, val *V) bool {
		k, v, ok = key, val, true
		return false
	})
	return k, v, ok
}

// before returns the last key that is less than k, if there is one.
func (t *Tree[K, V]) before(k K) (last K, ok bool) {
	if t.root == nil {
		return last, false
	}
	return t.root.before(k)
}

func (n *treeNode[K, V]) before(k K) (last K, ok bool) {
	if n.kids == nil {
		if i := n.place(k); i > 0 {
			return n.keys[i-1], true
		}
		return last, false
	}
	for i := n.branch(k); i >= 0 && !ok; i-- {
		last, ok = n.kids[i].before(k)
	}
	return last, ok
}

// Last returns the last key; there must be one.
func (t *Tree[K, V]) Last() K {
	n := t.root
	for n.kids != nil {
		n = n.kids[len(n.kids)-1]
	}
	return n.keys[len(n.keys)-1]
}

// check reports an invariant that does not hold.
func (t *Tree[K, V]) check(epoch uint64) error {
	n := 0
	var before K
	wrong := false
	var zero K
	t.Each(zero, func(k K, _ *V) bool {
		wrong = wrong || n > 0 && !before.Less(k)
		before = k
		n++
		return true
	})
	switch {
	case wrong:
		return fmt.Errorf("a tree is out of order")
	case n != t.n:
		return fmt.Errorf("a tree counts %d keys, and has %d", t.n, n)
	case t.root == nil:
		return nil
	case t.root.epoch > epoch:
		return fmt.Errorf("a tree is newer than its owner")
	}
	return t.root.check()
}

// check reports a node below n that is of a wrong size, newer than the one above, or out
// of order.
func (n *treeNode[K, V]) check() error {
	if len(n.keys) == 0 || n.kids == nil && len(n.vals) != len(n.keys) || n.kids != nil && len(n.kids) != len(n.keys) {
		return fmt.Errorf("a node has %d keys, %d values and %d kids", len(n.keys), len(n.vals), len(n.kids))
	}
	if n.kids == nil && len(n.keys) > maxTreeKeys || len(n.kids) > maxTreeKids {
		return fmt.Errorf("a node has %d keys", len(n.keys))
	}
	for i, kid := range n.kids {
		if kid.epoch > n.epoch || kid.keys[0].Less(n.keys[i]) {
			return fmt.Errorf("a node is newer than the one above, or under the wrong one")
		}
		if err := kid.check(); err != nil {
			return err
		}
	}
	return nil
}
