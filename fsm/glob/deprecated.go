package glob

import "math"

// Match reports whether s matches a glob-style pattern of Redis.
//
// Deprecated: Use [Count], which limits the work.
func Match(pattern, s string) bool {
	ok, _ := Count(pattern, s, math.MaxInt)
	return ok
}
