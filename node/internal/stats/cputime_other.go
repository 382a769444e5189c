//go:build !unix

package stats

import "time"

// CPUTime is not known here.
func CPUTime(bool) (system, user time.Duration) { return 0, 0 }
