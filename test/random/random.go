// Package random makes randomized tests repeatable and sizes them: every random choice
// comes from the flag -seed, and the build tag long turns a small round into a long search.
package random

import (
	"flag"
	"math/rand/v2"
	"testing"
)

// Seed is the value of the flag -seed.
var Seed = flag.Uint64("seed", 1, "the seed of random tests")

// New returns a generator that is seeded with -seed, and logs the seed.
func New(t testing.TB) *rand.Rand {
	t.Helper()
	t.Logf("random choices come from -seed %d", *Seed)
	return rand.New(rand.NewPCG(*Seed, 0))
}

// Fork returns a generator of its own for another goroutine, seeded from r. Call it before
// that goroutine starts: a generator is not safe for concurrent use.
func Fork(r *rand.Rand) *rand.Rand {
	return rand.New(rand.NewPCG(r.Uint64(), r.Uint64()))
}

// Size returns how much a test does: usual in `go test ./...`, long with `-tags long`.
func Size[T any](usual, long T) T {
	if Long {
		return long
	}
	return usual
}
