package keyspace

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/trivetdb/trivet/test/random"
)

func TestSortDue(t *testing.T) {
	g := random.New(t)
	for range 200 {
		var b block
		latest := int64(math.MaxInt64) >> g.IntN(20)
		for range 1 + g.IntN(300) {
			b.add(0, &record{name: fmt.Append(nil, g.Uint64()), at: latest - g.Int64N(latest)>>g.IntN(64)})
		}
		want := slices.SortedFunc(slices.Values(b.due), b.compareDue)
		if b.sortDue(b.due); !slices.Equal(b.due, want) {
			t.Fatalf("with deadlines up to %d: %v, want %v", latest, b.due, want)
		}
	}
}
