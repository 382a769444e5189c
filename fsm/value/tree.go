package value

import "sort"

// A Tree keeps values in the order of their keys: a B+ tree. Nodes of another epoch than
// that of a change are copied before it, so a copy of a Tree is a clone once the epoch
// has moved on. The zero Tree is empty. Other packages only read it. It does not count
// what is below a node, as a rankTree does to know ranks.
//
// Go compiles all methods of each kind of Tree again in every package that can reach one. So what only
// this package needs belongs to treeEditor, which no other package reaches.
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

// keyBefore returns the last key at or below n that is less than k, if there is one.
func keyBefore[K sortable[K], V any](n *treeNode[K, V], k K) (last K, ok bool) {
	if n == nil {
		return last, false
	}
	if n.kids == nil {
		if i := n.place(k); i > 0 {
			return n.keys[i-1], true
		}
		return last, false
	}
	for i := n.branch(k); i >= 0 && !ok; i-- {
		last, ok = keyBefore(n.kids[i], k)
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
