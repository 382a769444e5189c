package str

import (
	"fmt"
	"math"
	"testing"

	"github.com/trivetdb/trivet/test/random"
)

func TestEstimates(t *testing.T) {
	h := HyperLogLog{B: NewHLL()}
	next := 1
	for n := 1; n <= 300_000; n++ {
		if _, ok := h.Raise(HllPlace(fmt.Append(nil, "element ", n))); !ok {
			t.Fatal("the encoding is damaged")
		}
		if n < next {
			continue
		}
		next = n * 5 / 4
		var r Registers
		if !r.Merge(string(h.B)) {
			t.Fatalf("%d elements: the encoding is damaged", n)
		}
		if got := r.Estimate(); math.Abs(float64(got-int64(n))) > 0.03*float64(n)+1 {
			t.Errorf("%d elements are estimated as %d", n, got)
		}
	}
	if h.B[4] != HllDense {
		t.Error("the encoding is still sparse")
	}
}

// Registers raised one by one, in any order, hold what an array holds.
func TestSparseRegisters(t *testing.T) {
	g := random.New(t)
	for range 30 {
		h := HyperLogLog{B: NewHLL()}
		var want Registers
		width := 1 + g.IntN(HllRegisters)
		for range 4000 {
			i, rank := g.IntN(width), uint8(1+g.IntN(1+g.IntN(10)))
			if g.IntN(3000) == 0 {
				rank = uint8(30 + g.IntN(20))
			}
			grew, ok := h.Raise(i, rank)
			if !ok || grew != (rank > want[i]) {
				t.Fatalf("register %d of %d raised to %d: %v, %v", i, want[i], rank, grew, ok)
			}
			want[i] = max(want[i], rank)
		}
		var got Registers
		if !got.Merge(string(h.B)) || got != want {
			t.Fatal("the registers differ")
		}
		if h.B[4] == HllSparse && len(h.B) > MaxSparse {
			t.Fatalf("%d bytes of sparse encoding", len(h.B))
		}
	}
}
