package str

import (
	"fmt"
	"math"
	"testing"

	"github.com/trivetdb/trivet/test/random"
)

func TestEstimates(t *testing.T) {
	h := hyperLogLog{b: newHLL()}
	next := 1
	for n := 1; n <= 300_000; n++ {
		if _, ok := h.raise(hllPlace(fmt.Append(nil, "element ", n))); !ok {
			t.Fatal("the encoding is damaged")
		}
		if n < next {
			continue
		}
		next = n * 5 / 4
		var r registers
		if !r.merge(string(h.b)) {
			t.Fatalf("%d elements: the encoding is damaged", n)
		}
		if got := r.estimate(); math.Abs(float64(got-int64(n))) > 0.03*float64(n)+1 {
			t.Errorf("%d elements are estimated as %d", n, got)
		}
	}
	if h.b[4] != hllDense {
		t.Error("the encoding is still sparse")
	}
}

// Registers raised one by one, in any order, hold what an array holds.
func TestSparseRegisters(t *testing.T) {
	g := random.New(t)
	for range 30 {
		h := hyperLogLog{b: newHLL()}
		var want registers
		width := 1 + g.IntN(hllRegisters)
		for range 4000 {
			i, rank := g.IntN(width), uint8(1+g.IntN(1+g.IntN(10)))
			if g.IntN(3000) == 0 {
				rank = uint8(30 + g.IntN(20))
			}
			grew, ok := h.raise(i, rank)
			if !ok || grew != (rank > want[i]) {
				t.Fatalf("register %d of %d raised to %d: %v, %v", i, want[i], rank, grew, ok)
			}
			want[i] = max(want[i], rank)
		}
		var got registers
		if !got.merge(string(h.b)) || got != want {
			t.Fatal("the registers differ")
		}
		if h.b[4] == hllSparse && len(h.b) > maxSparse {
			t.Fatalf("%d bytes of sparse encoding", len(h.b))
		}
	}
}

func TestDenseRegistersInBulk(t *testing.T) {
	rng := random.New(t)
	var merged, want registers
	for range 4 {
		var r registers
		for i := range r {
			r[i] = uint8(rng.IntN(64))
			want[i] = max(want[i], r[i])
		}
		packed := make([]byte, hllDenseSize)
		r.pack(packed)
		for i := range r {
			if got := denseAt(packed, i); got != r[i] {
				t.Fatalf("register %d is packed as %d, want %d", i, got, r[i])
			}
		}
		if merged.mergeDense(string(packed)); merged != want {
			t.Fatal("the merged registers are not the highest of each")
		}
	}
}

func TestCountsAgreesWithRaise(t *testing.T) {
	rng, h := random.New(t), hyperLogLog{b: newHLL()}
	for n := 1; n <= 6000; n++ { // until it is dense
		element := fmt.Append(nil, rng.IntN(2*n))
		counted := counts(string(h.b), element)
		if grew, _ := h.raise(hllPlace(element)); grew == counted {
			t.Fatalf("element %d: counted is %v, and grew is %v", n, counted, grew)
		}
	}
	if h.b[4] != hllDense {
		t.Error("the dense encoding was not reached")
	}
}
