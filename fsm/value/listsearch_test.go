package value

import (
	"strconv"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/test/random"
)

// The matches and the steps of a search depend on the elements alone, however they are laid out.
func TestSearch(t *testing.T) {
	t.Parallel()
	g := random.New(t)
	element := func() string { return strings.Repeat(strconv.Itoa(g.IntN(300)), 9*g.IntN(3)) }
	l := NewList(1)
	for range 40 {
		for range 1000 {
			l.Insert(g.IntN(l.n+1), element())
		}
		all := l.contents()
		for range 10 {
			s, limit, back := element(), 1+g.IntN(1<<g.IntN(12)), g.IntN(2) == 0
			var want Matches
			wantSteps, steps := 0, 0
			for i := 0; i < len(all) && want.Count < limit; i++ {
				at := i
				if back {
					at = len(all) - 1 - i
				}
				if wantSteps++; len(all[at]) == len(s) {
					wantSteps += cost.Read(len(s))
				}
				if all[at] == s {
					if want.Count++; want.Count == 1 {
						want.First = at
					}
					want.Last = at
				}
			}
			if got := l.Search(s, limit, back, func(n int) { steps += n }); got != want || steps != wantSteps {
				t.Fatalf("%d of %q, back %v: got %v in %d steps, want %v in %d", limit, s, back, got, steps, want, wantSteps)
			}
		}
	}
}

// BenchmarkSearch looks through a million job IDs, as Bull does for each job with a priority.
func BenchmarkSearch(b *testing.B) {
	l := NewList(1)
	for i := range 1_000_000 {
		l.PushBack(strconv.Itoa(1_000_000 + i))
	}
	for b.Loop() {
		l.Search("2000000", 1, false, func(int) {})
	}
}
