package value

import (
	"fmt"
	"slices"
	"sort"
)

// An Item is a member of a sorted set with its score.
type Item struct {
	Score  float64
	Member string
}

// Before is the order of a sorted set: by score, then by member.
func (a Item) Before(b Item) bool {
	if a.Score != b.Score {
		return a.Score < b.Score
	}
	return a.Member < b.Member
}

// ByOrder compares items of different members, to sort them.
func ByOrder(a, b Item) int {
	if a.Before(b) {
		return -1
	}
	return 1
}

// A ranked is an Item as a rankTree holds it: its member may be cold.
type ranked struct {
	score  float64
	member string
	cold   *coldString // instead of member
}

func (r ranked) text() string {
	if r.cold != nil {
		return r.cold.load()
	}
	return r.member
}

func (r ranked) item() Item { return Item{r.score, r.text()} }

func (r ranked) hash() uint64 {
	if r.cold != nil {
		return r.cold.hash
	}
	return HashOf(r.member)
}

// before is Item.Before. It loads members only if the scores are equal.
func (r ranked) before(b ranked) bool {
	if r.score != b.score {
		return r.score < b.score
	}
	return r.text() < b.text()
}

// A rankTree keeps scored members in order and knows their ranks: a B+ tree
// whose inner nodes count what is below them. Nodes of another epoch than that
// of a change are copied before it.
//
// Redis has a skip list. Its nodes point at their neighbours, so none could be copied
// alone. Here a change copies only the nodes on the way from the root.
type rankTree struct{ root *rankNode }

const (
	maxItems = 64 // of a leaf
	maxKids  = 32 // of an inner node
)

// A rankNode is a leaf, which has items, or an inner node, which has kids.
// Two neighbours below one parent have more than half of what fits into one node.
type rankNode struct {
	epoch uint64
	items []ranked
	kids  []rankKid
}

// A rankKid is a kid with what a search needs to know of it, so that it reads no kid but
// the right one.
type rankKid struct {
	node *rankNode
	low  ranked // the first item below
	n    int    // how many items are below
}

// kidOf counts what is below a node, whose own kids must be up to date.
func kidOf(n *rankNode) rankKid {
	if n.kids == nil {
		return rankKid{n, n.items[0], len(n.items)}
	}
	k := rankKid{node: n, low: n.kids[0].low}
	for i := range n.kids {
		k.n += n.kids[i].n
	}
	return k
}

// low returns the first item below a node.
func (n *rankNode) low() ranked {
	if n.kids == nil {
		return n.items[0]
	}
	return n.kids[0].low
}

// width returns how many items or kids a node has, and how many it may have.
func (n *rankNode) width() (have, most int) {
	if n.kids == nil {
		return len(n.items), maxItems
	}
	return len(n.kids), maxKids
}

// own returns n, or a copy of it that may be changed in this epoch.
func (n *rankNode) own(epoch uint64) *rankNode {
	if n.epoch == epoch {
		return n
	}
	c := &rankNode{epoch: epoch}
	if n.kids == nil {
		c.items = append(make([]ranked, 0, min(2*len(n.items), maxItems)), n.items...)
	} else {
		c.kids = append(make([]rankKid, 0, min(2*len(n.kids), maxKids+1)), n.kids...)
	}
	return c
}

// place returns the index in a leaf at which it is, or belongs.
func (n *rankNode) place(it ranked) int {
	return sort.Search(len(n.items), func(i int) bool { return !n.items[i].before(it) })
}

// branch returns the kid below which it is, or belongs.
func (n *rankNode) branch(it ranked) int {
	return max(0, sort.Search(len(n.kids), func(i int) bool { return it.before(n.kids[i].low) })-1)
}

// insert adds it, which must not be there. If the caller knows that it comes last, it is compared
// with no other item.
func (t *rankTree) insert(it ranked, known bool, epoch uint64) {
	if t.root == nil {
		t.root = &rankNode{epoch: epoch}
	}
	left, right := t.root.insert(it, known, epoch, true)
	if right != nil {
		left = &rankNode{epoch: epoch, kids: []rankKid{kidOf(left), kidOf(right)}}
	}
	t.root = left
}

// insert returns the node that takes the place of n, and one to follow it where n was
// full. Edge says that n is the last of its level. That is split at its end, so that
// scores that only grow, as times do, leave full nodes behind.
func (n *rankNode) insert(it ranked, known bool, epoch uint64, edge bool) (left, right *rankNode) {
	n = n.own(epoch)
	if n.kids == nil {
		return n.insertItem(it, known, edge)
	}
	i := len(n.kids) - 1
	if !known {
		i = n.branch(it)
	}
	last := i == len(n.kids)-1
	kid, more := n.kids[i].node.insert(it, known, epoch, edge && last)
	if more == nil {
		n.kids[i] = rankKid{kid, kid.low(), n.kids[i].n + 1}
		return n, nil
	}
	n.kids[i] = kidOf(kid)
	n.kids = slices.Insert(n.kids, i+1, kidOf(more))
	if len(n.kids) <= maxKids {
		return n, nil
	}
	at := maxKids / 2
	if edge && last {
		at = maxKids
	}
	right = &rankNode{epoch: epoch, kids: append(make([]rankKid, 0, maxKids+1), n.kids[at:]...)}
	n.kids = slices.Delete(n.kids, at, len(n.kids))
	return n, right
}

// insertItem is insert for a leaf, which may be changed in place.
func (n *rankNode) insertItem(it ranked, known, edge bool) (left, right *rankNode) {
	i := len(n.items)
	if !known {
		i = n.place(it)
	}
	if len(n.items) < maxItems {
		n.items = slices.Insert(n.items, i, it)
		return n, nil
	}
	at := maxItems / 2
	if edge && i == maxItems {
		at = maxItems
	}
	right = &rankNode{epoch: n.epoch, items: append(make([]ranked, 0, maxItems), n.items[at:]...)}
	n.items = slices.Delete(n.items, at, maxItems)
	if i < at {
		n.items = slices.Insert(n.items, i, it)
	} else {
		right.items = slices.Insert(right.items, i-at, it)
	}
	return n, right
}

// remove takes away it, which must be there, and returns it as the tree held it.
func (t *rankTree) remove(it ranked, epoch uint64) ranked {
	t.shrink(t.root.remove(&it, byItem, epoch))
	return it
}

// removeAt is remove for the item at a rank. It compares no members, so it loads none.
func (t *rankTree) removeAt(rank int, epoch uint64) (it ranked) {
	t.shrink(t.root.remove(&it, rank, epoch))
	return it
}

// removeRanks takes away the items from up to, not including, to. It copies only the leaves at the ends.
func (t *rankTree) removeRanks(from, to int, epoch uint64) {
	for from < to {
		if inner := from + maxItems; inner+maxItems <= to {
			items, _ := t.leaf(inner)
			to -= len(items)
			t.shrink(t.root.remove(nil, inner, epoch))
		} else {
			to--
			t.removeAt(to, epoch)
		}
	}
}

// shrink sets the root after a removal.
func (t *rankTree) shrink(root *rankNode) {
	t.root = root
	for len(t.root.kids) == 1 {
		t.root = t.root.kids[0].node
	}
	if t.root.kids == nil && len(t.root.items) == 0 {
		t.root = nil
	}
}

// byItem is the rank of an item that has to be searched for.
const byItem = -1

// remove stores the item at a rank in it, and returns the node that takes the place of n, which may be
// empty then. With nil for it, the item's whole leaf goes.
func (n *rankNode) remove(it *ranked, rank int, epoch uint64) *rankNode {
	if it == nil && n.kids == nil {
		return &rankNode{}
	}
	n = n.own(epoch)
	if n.kids == nil {
		if rank == byItem {
			rank = n.place(*it)
		}
		*it = n.items[rank]
		n.items = without(n.items, rank)
		return n
	}
	i := 0
	if rank == byItem {
		i = n.branch(*it)
	}
	for ; rank >= n.kids[i].n; i++ {
		rank -= n.kids[i].n
	}
	kid := n.kids[i].node.remove(it, rank, epoch)
	if have, _ := kid.width(); have == 0 {
		n.kids = slices.Delete(n.kids, i, i+1)
	} else if it == nil {
		n.kids[i] = kidOf(kid)
	} else {
		n.kids[i] = rankKid{kid, kid.low(), n.kids[i].n - 1}
	}
	if !n.merge(i-1, epoch) {
		n.merge(i, epoch)
	}
	return n
}

// merge joins kids i and i+1 if they are small, and reports whether it did. Small is half
// of what fits into one node, not all of it: else the next insertion would split them
// again.
func (n *rankNode) merge(i int, epoch uint64) bool {
	if i < 0 || i+1 >= len(n.kids) {
		return false
	}
	a, most := n.kids[i].node.width()
	b, _ := n.kids[i+1].node.width()
	if a+b > most/2 {
		return false
	}
	left, right := n.kids[i].node.own(epoch), n.kids[i+1].node
	left.items = append(left.items, right.items...)
	left.kids = append(left.kids, right.kids...)
	n.kids[i] = rankKid{left, n.kids[i].low, n.kids[i].n + n.kids[i+1].n}
	n.kids = slices.Delete(n.kids, i+1, i+2)
	return true
}

// len returns the number of items.
func (t *rankTree) len() int {
	switch {
	case t.root == nil:
		return 0
	case t.root.kids == nil:
		return len(t.root.items)
	}
	return kidOf(t.root).n
}

// count returns for how many items before is true. It must be true for those at the start
// of the order only. So one descent finds the rank of a member, of a score or of any
// other bound.
func (t *rankTree) count(before func(ranked) bool) int {
	n, rank := t.root, 0
	if n == nil {
		return 0
	}
	for n.kids != nil {
		i := max(0, sort.Search(len(n.kids), func(i int) bool { return !before(n.kids[i].low) })-1)
		for _, k := range n.kids[:i] {
			rank += k.n
		}
		n = n.kids[i].node
	}
	return rank + sort.Search(len(n.items), func(i int) bool { return !before(n.items[i]) })
}

// at returns the item of a rank, which must be there.
func (t *rankTree) at(rank int) ranked {
	items, i := t.leaf(rank)
	return items[i]
}

// replace puts an equal item in the place of the one at a rank.
func (t *rankTree) replace(rank int, it ranked, epoch uint64) {
	t.root = t.root.replace(rank, it, epoch)
}

func (n *rankNode) replace(rank int, it ranked, epoch uint64) *rankNode {
	n = n.own(epoch)
	if n.kids == nil {
		n.items[rank] = it
		return n
	}
	i := 0
	for ; rank >= n.kids[i].n; i++ {
		rank -= n.kids[i].n
	}
	kid := n.kids[i].node.replace(rank, it, epoch)
	n.kids[i].node, n.kids[i].low = kid, kid.low()
	return n
}

// leaf returns the items of the leaf that has a rank, and its place among them.
func (t *rankTree) leaf(rank int) ([]ranked, int) {
	n := t.root
	for n.kids != nil {
		i := 0
		for rank >= n.kids[i].n {
			rank -= n.kids[i].n
			i++
		}
		n = n.kids[i].node
	}
	return n.items, rank
}

// each calls do with the items of the ranks from up to, not including, to; the last one
// first where back is set.
func (t *rankTree) each(from, to int, back bool, do func(ranked)) {
	if t.root != nil && from < to {
		t.root.each(from, to, back, do)
	}
}

// each counts from and to from the first item below n. They may lie outside of n.
func (n *rankNode) each(from, to int, back bool, do func(ranked)) {
	if n.kids == nil {
		items := n.items[max(from, 0):min(to, len(n.items))]
		for i := range items {
			if back {
				i = len(items) - 1 - i
			}
			do(items[i])
		}
		return
	}
	if !back {
		for _, k := range n.kids {
			if from < k.n && to > 0 {
				k.node.each(from, to, back, do)
			}
			from, to = from-k.n, to-k.n
		}
		return
	}
	first := kidOf(n).n
	for i := len(n.kids) - 1; i >= 0; i-- {
		k := n.kids[i]
		first -= k.n
		if from < first+k.n && to > first {
			k.node.each(from-first, to-first, back, do)
		}
	}
}

// check reports what is wrong with the tree, for tests.
func (t *rankTree) check(epoch uint64) error {
	if t.root == nil {
		return nil
	}
	if len(t.root.kids) == 1 {
		return fmt.Errorf("a root of one kid")
	}
	_, err := t.root.check(epoch)
	if err != nil {
		return err
	}
	var last *ranked
	t.each(0, t.len(), false, func(it ranked) {
		if last != nil && !last.before(it) || wrongScore(it.score) {
			err = fmt.Errorf("member %q is out of order", it.member)
		}
		last = &it
	})
	return err
}

// check returns the height of the node.
func (n *rankNode) check(epoch uint64) (height int, err error) {
	have, most := n.width()
	switch {
	case n.epoch > epoch: // of the node above
		return 0, fmt.Errorf("a node of the future")
	case have == 0 || have > most || n.kids != nil && n.items != nil:
		return 0, fmt.Errorf("a node of %d items and %d kids", len(n.items), len(n.kids))
	}
	for i, k := range n.kids {
		h, err := k.node.check(n.epoch)
		if err != nil {
			return 0, err
		}
		if is := kidOf(k.node); is != k {
			return 0, fmt.Errorf("a node from %v of %d items is taken for one from %v of %d", is.low, is.n, k.low, k.n)
		}
		if i == 0 {
			height = h
			continue
		}
		left, _ := n.kids[i-1].node.width()
		right, most := k.node.width()
		if h != height || left+right <= most/2 {
			return 0, fmt.Errorf("neighbours of heights %d and %d, widths %d and %d", height, h, left, right)
		}
	}
	return height + 1, nil
}
