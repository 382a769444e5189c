package main

import (
	"os"
	"strconv"
	"syscall"
	"time"
)

// timerSlack is by how much the kernel may prolong a sleep of this process; see
// PR_SET_TIMERSLACK in prctl(2). Go's own timers are no finer than a millisecond.
const timerSlack = 500 * time.Microsecond

// relaxTimers keeps Go's runtime from waking its threads every 70 µs while there is work, as it
// does to watch system calls and to look for goroutines. Data that arrive wake a thread as
// quickly as before. Where the system does not allow it, the node only takes more processor time.
func relaxTimers() {
	if _, _, errno := syscall.AllThreadsSyscall(syscall.SYS_PRCTL, syscall.PR_SET_TIMERSLACK, uintptr(timerSlack), 0); errno != syscall.ENOTSUP {
		return
	}
	// A build with cgo, unlike the releases, has only this way, which needs CAP_SYS_NICE.
	threads, _ := os.ReadDir("/proc/self/task")
	for _, t := range threads {
		_ = os.WriteFile("/proc/"+t.Name()+"/timerslack_ns", strconv.AppendInt(nil, int64(timerSlack), 10), 0)
	}
}
