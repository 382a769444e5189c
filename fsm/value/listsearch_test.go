package value

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/test/random"
)

// The matches and the charges of a search depend on the elements alone, however they are laid out.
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
			wantSteps, steps := []int{0}, []int{}
			for i := 0; i < len(all) && want.Count < limit; i++ {
				at := i
				if back {
					at = len(all) - 1 - i
				}
				block := &wantSteps[len(wantSteps)-1]
				if *block++; len(all[at]) == len(s) {
					*block += cost.Read(len(s))
				}
				if (i+1)%searchBlock == 0 {
					wantSteps = append(wantSteps, 0)
				}
				if all[at] == s {
					if want.Count++; want.Count == 1 {
						want.First = at
					}
					want.Last = at
				}
			}
			if got := l.Search(s, limit, back, func(n int) { steps = append(steps, n) }); got != want || !slices.Equal(steps, wantSteps) {
				t.Fatalf("%d of %q, back %v: got %v in %v steps, want %v in %v", limit, s, back, got, steps, want, wantSteps)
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
