package waiting

import (
	"slices"
	"testing"

	"github.com/trivetdb/trivet/test/random"
)

// Links come and go in any order, some with the same time, and the line stays sorted.
func TestSortedLine(t *testing.T) {
	rng := random.New(t)
	var l sortedLine
	var want []*link
	for order := range uint64(3000) {
		if len(want) > rng.IntN(60) {
			i := rng.IntN(len(want))
			l.remove(want[i])
			want = slices.Delete(want, i, i+1)
		} else {
			k := &link{ticket: &ticket{since: rng.Int64N(40), order: order}}
			l.insert(k)
			i := 0
			for i < len(want) && want[i].ticket.since <= k.ticket.since {
				i++
			}
			want = slices.Insert(want, i, k)
		}
		var got []*link
		for k := l.first(); k != nil; k = l.after(k) {
			got = append(got, k)
		}
		if !slices.Equal(got, want) {
			t.Fatalf("step %d: the line is out of order, or has %d links instead of %d", order, len(got), len(want))
		}
	}
}
