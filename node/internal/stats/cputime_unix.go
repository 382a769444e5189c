//go:build unix

package stats

import (
	"syscall"
	"time"
)

// CPUTime returns the processor time that this process has used, or its children.
func CPUTime(children bool) (system, user time.Duration) {
	var u syscall.Rusage
	who := syscall.RUSAGE_SELF
	if children {
		who = syscall.RUSAGE_CHILDREN
	}
	if syscall.Getrusage(who, &u) != nil {
		return 0, 0
	}
	return time.Duration(u.Stime.Nano()), time.Duration(u.Utime.Nano())
}
