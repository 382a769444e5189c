package value

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/test/random"
)

// A plainSet is a sorted set as simple as can be.
type plainSet []Item

func (p plainSet) place(it Item) int {
	at := 0
	for at < len(p) && p[at].Before(it) {
		at++
	}
	return at
}

func (p plainSet) without(member string) plainSet {
	return slices.DeleteFunc(slices.Clone(p), func(it Item) bool { return it.Member == member })
}

func (p plainSet) with(it Item) plainSet {
	p = p.without(it.Member)
	return slices.Insert(p, p.place(it), it)
}

// same reports how a sorted set differs from a plain one.
func (p plainSet) same(z *SortedSet) error {
	if err := z.Check(); err != nil {
		return err
	}
	if got := itemsOf(z, 0, z.Size()); !slices.Equal(got, p) {
		return fmt.Errorf("got %v, want %v", got, p)
	}
	return nil
}

// TestSortedSetAgainstPlain changes a sorted set at random. Views that were
// taken on the way must stay as they were.
func TestSortedSetAgainstPlain(t *testing.T) {
	for _, size := range []int{5, 60, 140, 3000} {
		t.Run(fmt.Sprint(size), func(t *testing.T) { againstPlain(t, size) })
	}
}

func againstPlain(t *testing.T, size int) {
	g := random.New(t)
	type view struct {
		z *SortedSet
		p plainSet
	}
	var views []view
	z, p := NewSortedSet(1), plainSet{}
	steps, batch, walk := random.Size(600, 3000), max(1, size/30), 1+size/100
	for i := range steps {
		grow := 8 - 6*(i/(steps/4)%2) // by turns it grows and shrinks
		for range 1 + i%10/9*batch {
			member := fmt.Sprint("m", g.IntN(size))
			score, there := z.Score(member)
			if g.IntN(10) < grow {
				score = float64(g.IntN(size/4+2)) - 3
				z.Put(member, score)
				p = p.with(Item{score, member})
			} else if there {
				z.Remove(Item{score, member})
				p = p.without(member)
			}
		}
		if g.IntN(20) == 0 {
			views = append(views, view{z, p})
			z = z.Clone(z.epoch + 1).(*SortedSet)
		}
		if len(views) > 5 {
			views = views[1:]
		}
		if i%walk > 0 {
			continue
		}
		if err := p.same(z); err != nil {
			t.Fatalf("step %d: %v", i, err)
		}
		for _, v := range views {
			if err := v.p.same(v.z); err != nil {
				t.Fatalf("step %d: a view changed: %v", i, err)
			}
		}
	}
}

// TestRanks compares what finds places in the order with a plain set.
func TestRanks(t *testing.T) {
	g := random.New(t)
	for _, size := range []int{0, 1, 2, 63, 64, 65, 500, 5000} {
		z, p := NewSortedSet(1), plainSet{}
		for i := range size {
			it := Item{float64(g.IntN(size)), fmt.Sprint(i)}
			z.Put(it.Member, it.Score)
			p = append(p, it)
		}
		slices.SortFunc(p, ByOrder)
		for i, it := range p {
			if z.At(i) != it || z.Rank(it) != i {
				t.Fatalf("%d members: rank %d has %v, whose rank is %d", size, i, z.At(i), z.Rank(it))
			}
		}
		for range 200 {
			from, to := g.IntN(size+1), g.IntN(size+1)
			var forth, back, want []Item
			z.Each(from, to, false, func(it Item) { forth = append(forth, it) })
			z.Each(from, to, true, func(it Item) { back = append(back, it) })
			if from < to {
				want = p[from:to]
			}
			slices.Reverse(back)
			if !slices.Equal(forth, want) || !slices.Equal(back, want) {
				t.Fatalf("%d members, %d to %d: forth %v, back %v, want %v", size, from, to, forth, back, want)
			}
			low := ScoreBound{float64(g.IntN(size + 1)), g.IntN(2) == 0}
			high := ScoreBound{float64(g.IntN(size + 1)), g.IntN(2) == 0}
			want = slices.DeleteFunc(slices.Clone(p), func(it Item) bool {
				return it.Score < low.Score || low.Open && it.Score == low.Score ||
					it.Score > high.Score || high.Open && it.Score == high.Score
			})
			from, to = z.ScoreRange(low, high)
			if got := itemsOf(z, from, to); !slices.Equal(got, want) {
				t.Fatalf("%d members, %v to %v: got %v, want %v", size, low, high, got, want)
			}
		}
	}
}

// Equal contents are equal bytes, and ranges are the same, whatever the way.
func TestSortedSetForgetsItsPast(t *testing.T) {
	g := random.New(t)
	for _, size := range []int{1, 64, 65, 1000, 4000} {
		var sets []*SortedSet
		for range 3 {
			z := NewSortedSet(1)
			for _, i := range g.Perm(2 * size) {
				z.Put(fmt.Sprint(i), float64(g.IntN(10)))
				if g.IntN(10) == 0 {
					z = z.Clone(z.epoch + 1).(*SortedSet)
				}
			}
			for _, i := range g.Perm(2 * size) {
				score, _ := z.Score(fmt.Sprint(i))
				if i >= size {
					z.Remove(Item{score, fmt.Sprint(i)})
				} else {
					z.Put(fmt.Sprint(i), float64(i*7%10))
				}
			}
			sets = append(sets, z)
		}
		for i, z := range sets[1:] {
			if !bytes.Equal(bytesOfContainer(sets[0]), bytesOfContainer(z)) {
				t.Fatalf("size %d: set %d has other bytes", size, i+1)
			}
			for range 50 { // the scores differ, so these are of no use but to compare
				low, high := LexBound{Member: fmt.Sprint(g.IntN(size))}, LexBound{Member: fmt.Sprint(g.IntN(size))}
				from, to := sets[0].LexRange(low, high)
				if f, u := z.LexRange(low, high); f != from || u != to {
					t.Fatalf("size %d: set %d has the range %d to %d, not %d to %d", size, i+1, f, u, from, to)
				}
			}
		}
	}
}

// What grows at its end, as the times of delayed jobs do, fills its leaves.
func TestFullLeaves(t *testing.T) {
	z := NewSortedSet(1)
	const n = 64 * 500
	for i := range n {
		z.Put(fmt.Sprint(i), float64(i))
	}
	if err := z.Check(); err != nil {
		t.Fatal(err)
	}
	leaves := 0
	var count func(*rankNode)
	count = func(n *rankNode) {
		if n.kids == nil {
			leaves++
		}
		for _, k := range n.kids {
			count(k.node)
		}
	}
	count(z.order.root)
	if leaves != n/maxItems {
		t.Errorf("%d leaves", leaves)
	}
}

// A write after a freeze copies a few nodes, however large the set.
func TestFirstWriteCopiesLittle(t *testing.T) {
	z := NewSortedSet(1)
	for i := range 100_000 {
		z.Put(fmt.Sprint(i), float64(i*7919%100_000))
	}
	for i := range 100 {
		z = z.Clone(z.epoch + 1).(*SortedSet)
		z.Put(fmt.Sprint(i), float64(i*999))
		if n := newRankNodes(z.order.root, z.epoch) + newTries(z.scores, z.epoch); n > 20 {
			t.Fatalf("a write after a freeze made %d nodes", n)
		}
	}
}

// newRankNodes counts the nodes of an epoch.
func newRankNodes(n *rankNode, epoch uint64) (made int) {
	if n.epoch == epoch {
		made++
	}
	for _, k := range n.kids {
		made += newRankNodes(k.node, epoch)
	}
	return made
}

func newTries(n *trie[float64], epoch uint64) (made int) {
	if n.epoch == epoch {
		made++
	}
	if n.kids != nil {
		for _, kid := range n.kids {
			if kid != nil {
				made += newTries(kid, epoch)
			}
		}
	}
	return made
}

func TestDecodeDamagedSortedSet(t *testing.T) {
	encode := func(items ...Item) []byte {
		var b bytes.Buffer
		e := NewEncoder(&b)
		e.Uvarint(uint64(len(items)))
		for _, it := range items {
			e.Fixed64(math.Float64bits(it.Score))
			e.String(it.Member)
		}
		e.Flush()
		return b.Bytes()
	}
	for name, data := range map[string][]byte{
		"empty":            encode(),
		"unsorted":         encode(Item{2, "a"}, Item{1, "b"}),
		"unsorted members": encode(Item{1, "b"}, Item{1, "a"}),
		"twice":            encode(Item{1, "a"}, Item{1, "a"}),
		"two scores":       encode(Item{1, "a"}, Item{2, "a"}),
		"NaN":              encode(Item{math.NaN(), "a"}),
		"minus zero":       encode(Item{math.Copysign(0, -1), "a"}),
		"short":            encode(Item{1, "a"})[:5],
		"many":             append([]byte{0xff, 0xff, 0xff, 0xff, 0x0f}, encode(Item{1, "a"})[1:]...),
	} {
		r := readerOf(data)
		DecodeSortedSet(r, 1)
		if r.Err == nil {
			t.Errorf("%s: no error", name)
		}
	}
	items := []Item{{math.Inf(-1), "x"}, {0, ""}, {5e-324, "b"}, {math.Pi, "\xff\x00"}, {math.Inf(1), strings.Repeat("l", 1000)}}
	r := readerOf(encode(items...))
	z := DecodeSortedSet(r, 1).(*SortedSet)
	if err := plainSet(items).same(z); r.Err != nil || err != nil {
		t.Errorf("%v, %v", r.Err, err)
	}
	if !bytes.Equal(bytesOfContainer(z), encode(items...)) {
		t.Error("the bytes differ")
	}
}

func itemsOf(z *SortedSet, from, to int) (items []Item) {
	z.Each(from, to, false, func(it Item) { items = append(items, it) })
	return items
}

// RemoveRanks gives the same set whether it removes items or keeps the rest, and leaves clones alone.
func TestRemoveRanks(t *testing.T) {
	g := random.New(t)
	const size = 1000
	all, p := NewSortedSet(1), plainSet{}
	for i := range size {
		p = append(p, Item{float64(g.IntN(size)), fmt.Sprint(i)})
		all.Insert(p[i])
	}
	slices.SortFunc(p, ByOrder)
	for _, r := range [][2]int{{0, size}, {0, 900}, {100, size}, {30, 950}, {200, 700}, {200, 701}, {5, 6}} {
		z := all.Clone(2).(*SortedSet)
		z.RemoveRanks(r[0], r[1])
		if err := slices.Concat(p[:r[0]], p[r[1]:]).same(z); err != nil {
			t.Fatalf("ranks %v: %v", r, err)
		}
	}
	if err := p.same(all); err != nil {
		t.Fatalf("the original has changed: %v", err)
	}
}
