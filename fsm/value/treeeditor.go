package value

import (
	"fmt"
	"slices"
)

// A treeEditor changes a Tree in one epoch.
type treeEditor[K sortable[K], V any] struct {
	tree  *Tree[K, V]
	epoch uint64
}

func editor[K sortable[K], V any](tree *Tree[K, V], epoch uint64) treeEditor[K, V] {
	return treeEditor[K, V]{tree, epoch}
}

// own returns n, or a copy of it that may be changed in this epoch.
func (e treeEditor[K, V]) own(n *treeNode[K, V]) *treeNode[K, V] {
	if n.epoch == e.epoch {
		return n
	}
	return &treeNode[K, V]{e.epoch, slices.Clone(n.keys), slices.Clone(n.vals), slices.Clone(n.kids)}
}

// edit returns the value of a key to be changed in place, or nil. The pointer is good
// until a key is put or removed.
func (e treeEditor[K, V]) edit(k K) *V {
	if e.tree.Get(k) == nil {
		return nil
	}
	e.tree.root = e.own(e.tree.root)
	n := e.tree.root
	for n.kids != nil {
		i := n.branch(k)
		n.kids[i] = e.own(n.kids[i])
		n = n.kids[i]
	}
	return &n.vals[n.place(k)]
}

// put sets the value of a key and reports whether the key is new.
func (e treeEditor[K, V]) put(k K, v V) bool {
	if e.tree.root == nil {
		e.tree.root = &treeNode[K, V]{epoch: e.epoch}
	}
	left, right, added := e.insert(e.tree.root, k, v, true)
	if e.tree.root = left; right != nil {
		e.tree.root = &treeNode[K, V]{
			epoch: e.epoch, keys: []K{left.keys[0], right.keys[0]}, kids: []*treeNode[K, V]{left, right},
		}
	}
	if added {
		e.tree.n++
	}
	return added
}

// insert returns the node that takes the place of n, and one to follow it where n was full.
// Edge says that n is the last of its level. That is split at its end, so that keys that
// only grow, as IDs do, leave full nodes behind.
func (e treeEditor[K, V]) insert(n *treeNode[K, V], k K, v V, edge bool) (left, right *treeNode[K, V], added bool) {
	n = e.own(n)
	if n.kids == nil {
		i := n.place(k)
		if i < len(n.keys) && n.keys[i] == k {
			n.vals[i] = v
			return n, nil, false
		}
		edge = edge && i == len(n.keys)
		n.keys, n.vals = slices.Insert(n.keys, i, k), slices.Insert(n.vals, i, v)
		if len(n.keys) > maxTreeKeys {
			right = e.split(n, edge)
		}
		return n, right, true
	}
	i := n.branch(k)
	edge = edge && i == len(n.kids)-1
	if k.Less(n.keys[i]) {
		n.keys[i] = k
	}
	kid, more, added := e.insert(n.kids[i], k, v, edge)
	if n.kids[i] = kid; more != nil {
		n.keys, n.kids = slices.Insert(n.keys, i+1, more.keys[0]), slices.Insert(n.kids, i+1, more)
		if len(n.kids) > maxTreeKids {
			right = e.split(n, edge)
		}
	}
	return n, right, added
}

// split takes the upper half of n away, or what came last.
func (e treeEditor[K, V]) split(n *treeNode[K, V], edge bool) *treeNode[K, V] {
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
func (e treeEditor[K, V]) remove(k K) bool {
	if e.tree.Get(k) == nil {
		return false
	}
	e.tree.n--
	e.tree.root = e.cut(e.tree.root, k)
	for len(e.tree.root.kids) == 1 {
		e.tree.root = e.tree.root.kids[0]
	}
	if len(e.tree.root.keys) == 0 {
		e.tree.root = nil
	}
	return true
}

// cut returns the node that takes the place of n, which may be empty then. The key
// must be there.
func (e treeEditor[K, V]) cut(n *treeNode[K, V], k K) *treeNode[K, V] {
	n = e.own(n)
	if n.kids == nil {
		i := n.place(k)
		n.keys, n.vals = without(n.keys, i), without(n.vals, i)
		return n
	}
	i := n.branch(k)
	n.kids[i] = e.cut(n.kids[i], k)
	if len(n.kids[i].keys) == 0 {
		n.keys, n.kids = slices.Delete(n.keys, i, i+1), slices.Delete(n.kids, i, i+1)
	}
	if !e.merge(n, i-1) {
		e.merge(n, i)
	}
	return n
}

// merge joins kids i and i+1 if they are small, and reports whether it did. Like those of
// a rankTree, they are at most half full together.
func (e treeEditor[K, V]) merge(n *treeNode[K, V], i int) bool {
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
	left, right := e.own(n.kids[i]), n.kids[i+1]
	left.keys = append(left.keys, right.keys...)
	left.vals = append(left.vals, right.vals...)
	left.kids = append(left.kids, right.kids...)
	n.kids[i] = left
	n.keys, n.kids = slices.Delete(n.keys, i+1, i+2), slices.Delete(n.kids, i+1, i+2)
	return true
}

// check reports an invariant that does not hold.
func (e treeEditor[K, V]) check() error {
	n := 0
	var before K
	wrong := false
	var zero K
	e.tree.Each(zero, func(k K, _ *V) bool {
		wrong = wrong || n > 0 && !before.Less(k)
		before = k
		n++
		return true
	})
	switch {
	case wrong:
		return fmt.Errorf("a tree is out of order")
	case n != e.tree.n:
		return fmt.Errorf("a tree counts %d keys, and has %d", e.tree.n, n)
	case e.tree.root == nil:
		return nil
	case e.tree.root.epoch > e.epoch:
		return fmt.Errorf("a tree is newer than its owner")
	}
	return e.checkNode(e.tree.root)
}

// checkNode reports a node below n that is of a wrong size, newer than the one above, or out
// of order.
func (e treeEditor[K, V]) checkNode(n *treeNode[K, V]) error {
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
		if err := e.checkNode(kid); err != nil {
			return err
		}
	}
	return nil
}
