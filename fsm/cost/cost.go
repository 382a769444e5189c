// Package cost counts the work of what is replicated, before it is done.
//
// All nodes run what Apply runs, and again at each start. So every command, and every library
// function of scripts, charges for its work in steps before it takes memory or begins a loop. A
// command that runs out of steps ends there without effect, at the same place on every node.
//
// The invariant: steps depend only on the state and the request, never on a clock, a cache or what
// the process has done before.
package cost

import (
	"math"
	"math/bits"
)

// A step is about an instruction of a script, 10 to 20 ns of a core. The steps of other work were
// measured on values of half a million elements, which no cache holds.
const (
	// Limit is how many steps any command, script or transaction may take, some 0.3 s. One that
	// handles much data gets more from its [Source].
	Limit = 20_000_000
	// Element is the visit of an element of a hash or a set in order.
	Element = 2
	// Push is the push or pop of an element of a list.
	Push = 5
	// Lookup is the lookup of a key, a member or a field, or of an element by its index.
	Lookup = 20
	// Insert is the insertion or removal of an element of a set or a hash.
	Insert = 50
	// Rank is the insertion or removal of a member of a sorted set.
	Rank = 120

	readPerStep = 16 // bytes read, compared, hashed or counted
	madePerStep = 8  // bytes of memory allocated and filled
)

// Read returns the steps of reading n bytes.
func Read(n int) int { return n / readPerStep }

// Made returns the steps of making n new bytes.
func Made(n int) int { return n / madePerStep }

// Sort returns the steps of sorting n strings with size bytes altogether.
func Sort(n, size int) int { return Times(bits.Len(uint(max(n, 0))), max(n, 0)+Read(size)/2) }

// Times returns n times steps. Instead of an overflow it returns a number that no limit allows.
func Times(n, steps int) int {
	if n <= 0 || steps <= 0 {
		return 0
	}
	if n > math.MaxInt/2/steps {
		return math.MaxInt / 2
	}
	return n * steps
}
