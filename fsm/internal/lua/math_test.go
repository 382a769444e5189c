package lua

import (
	"math"
	"testing"

	"github.com/trivetdb/trivet/test/random"
)

func TestRemainderIsMod(t *testing.T) {
	rng := random.New(t)
	numbers := []float64{0, math.Copysign(0, -1), 1, -1, 2, -4, 0.5, 1<<53 - 1, 1 << 53, -1 << 63, math.Inf(1), math.NaN()}
	for range 200 {
		n := float64(rng.Int64() >> rng.IntN(63))
		numbers = append(numbers, n, -n, n/4)
	}
	for _, a := range numbers {
		for _, b := range numbers {
			if got, want := remainder(a, b), math.Mod(a, b); math.Float64bits(got) != math.Float64bits(want) {
				t.Fatalf("%v %% %v: got %v, want %v", a, b, got, want)
			}
		}
	}
}
