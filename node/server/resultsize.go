package server

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/fsm"
)

const (
	// minResult is the size from which results are noted, and resultMemory how long the largest is remembered.
	minResult    = 16 << 10
	resultMemory = 3 * longestTrialPause
	// The jobs without a result so far are taken to be running, up to mostRunning, and so are unseenJobs that other nodes gave out.
	mostRunning = 256
	unseenJobs  = 32
	// settleTime is how long after one of the first results those jobs are waited for. They may have ended without one.
	settleTime = 2 * time.Second
)

// A resultSize estimates how much of a full disk the running jobs will take. Its methods may be called concurrently.
type resultSize struct {
	stores atomic.Int64

	mu      sync.Mutex
	largest int64     // result of late
	stored  time.Time // when
	running int64     // jobs since the disk became full, less results
	results int64     // since then

	// These begin anew when the disk becomes full, and when space is made.
	base, peak int64 // of fsm.Hold.DiskGrown
	jobs       int64 // including those that were running then
}

// noteStore hears of a large write by a job: its result, or else a push.
func (r *resultSize) noteStore(bytes int, result bool) {
	if r.stores.Add(1); !result {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.results++
	if r.running = max(r.running-1, 0); int64(bytes) >= r.largest/2 || time.Since(r.stored) > resultMemory {
		r.largest, r.stored = int64(bytes), time.Now()
	}
}

// noteJobs counts a job, or with -1 takes back a pop that has found none.
func (r *resultSize) noteJobs(n int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.jobs, r.running = max(r.jobs+n, 0), min(max(r.running+n, 0), mostRunning)
}

// estimate returns the bytes for one job, and for all that are running. It goes by the growth so far, which is small if
// clients delete the results. A job takes at most twice the largest result, which a chain passes on: the rest is other clients' doing.
func (r *resultSize) estimate(hold fsm.Hold) (one, all int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	grown := hold.DiskGrown - r.base
	if r.peak = max(r.peak, hold.DiskGrown); !hold.DiskFull || 2*grown < r.peak-r.base {
		r.base, r.peak, r.jobs, grown = hold.DiskGrown, hold.DiskGrown, r.running, 0
	}
	if !hold.DiskFull {
		r.running, r.jobs, r.results = 0, 0, 0
	}
	if grown == 0 || time.Since(r.stored) > resultMemory {
		return 0, 0
	}
	one = 2 * min(r.largest, grown/max(r.jobs, 1)) // half of the jobs may still be running
	return one, one * (unseenJobs + r.running)
}

// unsettled reports whether one more job could overfill the headroom, while too few have ended for the estimate to tell.
func (r *resultSize) unsettled(hold fsm.Hold) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	first := hold.DiskFull && hold.DiskGrown > r.base && r.results < unseenJobs && time.Since(r.stored) < settleTime
	return first && 2*r.largest*(r.running+1) > hold.DiskLeft
}
