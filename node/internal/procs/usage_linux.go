package procs

import (
	"syscall"
	"time"
)

func used() usage {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // without counts, the process seems idle and keeps all cores
	return usage{time.Now(), time.Duration(u.Utime.Nano() + u.Stime.Nano()), int64(u.Nvcsw)}
}
