package replica

import (
	"sync/atomic"
	"time"
)

const (
	// LongEntry is how long an entry must take to be logged, counted and shown in the status.
	LongEntry = time.Second
	// slowStep is the time that a step of work may take on a slow and busy machine. It is more than
	// ten times the usual.
	slowStep = 200 * time.Nanosecond
	// reportSlack is added to the time in which the next report of progress is due.
	reportSlack = time.Second
	// A slow disk may take slowAccess for a read, write or sync, and slowByte for each byte.
	slowAccess = 4 * time.Second
	slowByte   = 200 * time.Nanosecond
)

// An activity tells a long entry from a hang. Commands report their progress, and so do the reads,
// cold I/O and snapshots that an entry may have to wait for. Its methods may be called concurrently.
type activity struct {
	base  time.Time    // the times below are nanoseconds since then
	began atomic.Int64 // of the entry that is being applied; 0 for none
	due   atomic.Int64 // of the next report
}

func (a *activity) now() int64 { return max(1, int64(time.Since(a.base))) }

// begin records that the machine has been given an entry.
func (a *activity) begin() {
	now := a.now()
	a.postpone(now + int64(reportSlack))
	a.began.Store(now)
}

// end returns how long the entry took.
func (a *activity) end() time.Duration { return time.Duration(a.now() - a.began.Swap(0)) }

// report records progress, and how many steps may pass until the next report.
func (a *activity) report(steps int) { a.expect(time.Duration(steps) * slowStep) }

// reportIO records progress before the disk is accessed for so many bytes.
func (a *activity) reportIO(bytes int) { a.expect(slowAccess + time.Duration(bytes)*slowByte) }

// expect records progress, and how much time may pass until the next report.
func (a *activity) expect(d time.Duration) { a.postpone(a.now() + int64(reportSlack+d)) }

// busy reports whether the machine has been given an entry.
func (a *activity) busy() bool { return a.began.Load() != 0 }

func (a *activity) postpone(to int64) {
	for due := a.due.Load(); to > due && !a.due.CompareAndSwap(due, to); {
		due = a.due.Load()
	}
}

// advancing returns how long the current entry has taken so far. Ok is false if there is none, or
// if it has stopped reporting progress.
func (a *activity) advancing() (d time.Duration, ok bool) {
	began, now := a.began.Load(), a.now()
	if began == 0 || now > a.due.Load() {
		return 0, false
	}
	return time.Duration(now - began), true
}
