package value

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/trivetdb/trivet/test/random"
)

// contents returns the elements of a list.
func (l *List) contents() []string {
	all := make([]string, 0, l.n)
	l.Each(0, func(_ int, s string) bool {
		all = append(all, s)
		return true
	})
	return all
}

// A frozenList is a list as it was when a clone took its place.
type frozenList struct {
	l    *List
	want []string
}

// changeList makes one random change to l and the same to its model.
func changeList(g *rand.Rand, l *List, model []string, grow bool) []string {
	s := fmt.Sprint(g.IntN(30))
	front := g.IntN(2) == 0
	op := g.IntN(12)
	switch {
	case op < 5 && grow || op < 3: // runs of pushes fill chunks and pages
		for range g.IntN(300) {
			s := fmt.Sprint(g.IntN(30))
			if l.Push(s, front); front {
				model = slices.Insert(model, 0, s)
			} else {
				model = append(model, s)
			}
		}
	case op < 6:
		for range min(g.IntN(300), len(model)) {
			if front {
				l.popFront()
				model = model[1:]
			} else {
				l.PopBack()
				model = model[:len(model)-1]
			}
		}
	case len(model) == 0:
	case op < 8:
		for range g.IntN(200) {
			i := g.IntN(len(model) + 1)
			l.Insert(i, s)
			model = slices.Insert(model, i, s)
		}
	case op < 9:
		i := g.IntN(len(model))
		l.Set(i, s)
		model[i] = s
	case op < 11:
		model = removeEqual(g, l, model, s, front)
	default:
		from := g.IntN(len(model)/8 + 1)
		to := len(model) - g.IntN(len(model)/8+1)
		l.Trim(from, to)
		if from >= to {
			return nil
		}
		model = model[from:to]
	}
	return model
}

func removeEqual(g *rand.Rand, l *List, model []string, s string, back bool) []string {
	limit := 1 + g.IntN(len(model)/10+2)
	if m := l.Search(s, limit, back, func(int) {}); m.Count > 0 {
		l.RemoveEqualFrom(s, m.First, m.Count, back)
	}
	drop := func(v string) bool {
		if v != s || limit == 0 {
			return false
		}
		limit--
		return true
	}
	if back {
		slices.Reverse(model)
	}
	model = slices.DeleteFunc(model, drop)
	if back {
		slices.Reverse(model)
	}
	return model
}

// A list does what a slice does, and its clones stay as they were.
func TestListIsASlice(t *testing.T) {
	t.Parallel()
	g := random.New(t)
	rounds := random.Size(400, 4000)
	cycle := min(rounds, 1000) // it grows, then shrinks
	epoch := uint64(1)
	l := NewList(epoch)
	var model []string
	var old []frozenList
	for i := range rounds {
		model = changeList(g, l, model, i%cycle < cycle*3/5)
		if err := l.Check(); err != nil {
			t.Fatalf("round %d: %v", i, err)
		}
		if !slices.Equal(l.contents(), model) {
			t.Fatalf("round %d: the list differs from its model", i)
		}
		if n := len(model); n > 0 {
			at := g.IntN(n)
			if l.At(at) != model[at] {
				t.Fatalf("round %d: element %d is %q, want %q", i, at, l.At(at), model[at])
			}
			next := at
			l.EachBack(at, func(i int, s string) bool {
				if i != next || s != model[i] {
					t.Fatalf("walking back, element %d is %q at %d", next, s, i)
				}
				next--
				return true
			})
			if next != -1 {
				t.Fatalf("walking back ended at %d", next)
			}
		}
		if g.IntN(5) == 0 {
			old = append(old, frozenList{l, slices.Clone(model)})
			epoch++
			l = l.Clone(epoch).(*List)
		}
		if len(old) > 8 {
			f := old[0]
			old = old[1:]
			if err := f.l.Check(); err != nil || !slices.Equal(f.l.contents(), f.want) {
				t.Fatalf("round %d: a clone changed: %v", i, err)
			}
		}
	}
}

// However a list came to be, it does not become all structure.
func TestListStaysDense(t *testing.T) {
	const n = 200_000
	l := NewList(1)
	for i := range n {
		l.PushBack(fmt.Sprint(i % 100))
	}
	for i := 1; i < 100; i++ {
		s, back := fmt.Sprint(i), i%2 == 0
		lrem(l, s, l.n, back)
	}
	chunks := 0
	for _, pg := range l.pages {
		chunks += len(pg.chunks)
	}
	if l.n != n/100 || chunks > l.n/8 || len(l.pages) > 4 {
		t.Errorf("%d elements in %d chunks and %d pages", l.n, chunks, len(l.pages))
	}
	if err := l.Check(); err != nil {
		t.Fatal(err)
	}
	// A queue that holds little keeps little.
	q := NewList(1)
	for i := range n {
		q.PushFront("job")
		if i > 2 {
			q.PopBack()
		}
	}
	if len(q.pages) != 1 || len(q.pages[0].chunks) != 1 || len(q.pages[0].chunks[0].buf) > 16 {
		t.Errorf("a queue of %d takes %d pages", q.n, len(q.pages))
	}
}

// lrem removes up to limit elements that equal s, as LREM does.
func lrem(l *List, s string, limit int, back bool) int {
	first := l.Search(s, 1, back, func(int) {})
	if first.Count == 0 || limit <= 0 {
		return 0
	}
	return l.RemoveEqualFrom(s, first.First, limit, back)
}
