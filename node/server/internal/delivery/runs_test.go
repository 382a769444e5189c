package delivery

import (
	"slices"
	"testing"

	"github.com/trivetdb/trivet/test/random"
)

// A run that covered one number too many would lose a job whose reply never arrives.
func TestRunsHaveExactlyTheNumbers(t *testing.T) {
	rng := random.New(t)
	for range 1000 {
		var numbers, got []uint64
		for range rng.IntN(12) {
			for n, left := 1+rng.Uint64N(60), rng.IntN(6); left >= 0; n, left = n+1, left-1 {
				numbers = append(numbers, n)
			}
		}
		ends := runsOf(numbers)
		for run := range slices.Chunk(ends, 2) {
			for n := run[0]; n <= run[1]; n++ {
				got = append(got, n)
			}
		}
		if !slices.Equal(got, slices.Compact(slices.Sorted(slices.Values(numbers)))) {
			t.Fatalf("%v have the runs %v", numbers, ends)
		}
	}
}
