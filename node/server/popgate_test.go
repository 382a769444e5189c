package server

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/test/random"
)

// Jobs that put back as much as they took, as a retry or a successor does, keep running, even if the disk seems to have
// no space for the results of all that may be running.
func TestJobsThatAddNothingKeepRunning(t *testing.T) {
	const jobs, headroom = 1500, 56 << 20
	r := random.New(t)
	for range random.Size(40, 1000) {
		size, workers, results := int64(minResult<<r.IntN(7)), 1+r.IntN(20), 0.02+r.Float64()
		borrowed, seed := r.Int64N(16<<20), r.Uint64()
		name := fmt.Sprintf("%d workers with jobs of %d KiB, %.2f of them results, after a loan of %d MiB", workers, size>>10, results, borrowed>>20)
		synctest.Test(t, func(t *testing.T) {
			var grown, taken atomic.Int64
			g := &popGate{log: slog.New(slog.DiscardHandler), hold: func() fsm.Hold {
				return fsm.Hold{DiskFull: true, DiskGrown: grown.Load(), DiskLeft: headroom - grown.Load()}
			}}
			grown.Store(borrowed)
			var all sync.WaitGroup
			deadline := time.Now().Add(15 * time.Minute)
			for i := range workers {
				r := rand.New(rand.NewPCG(seed, uint64(i)))
				all.Go(func() {
					for taken.Load() < jobs && time.Now().Before(deadline) {
						if !g.admits(func() bool { return true }) {
							time.Sleep(popGatePoll)
							continue
						}
						taken.Add(1)
						grown.Add(-size)
						time.Sleep(time.Duration(1 + r.Int64N(int64(50*time.Millisecond))))
						g.results.noteStore(int(size), r.Float64() < results)
						grown.Add(size + 200)
					}
				})
			}
			if all.Wait(); taken.Load() < jobs {
				t.Errorf("%s: only %d have run", name, taken.Load())
			}
		})
	}
}

// The first jobs to finish have taken little of the headroom. Their workers must not add to those that are still running.
func TestFirstResultsStopTheWorkers(t *testing.T) {
	const headroom = 56 << 20
	r := random.New(t)
	for range random.Size(40, 1000) {
		workers, seed := 8+r.Int64N(20), r.Uint64()
		size := headroom / 8 * 7 / workers / 2 // of a result, which a chain also passes on
		synctest.Test(t, func(t *testing.T) {
			var grown atomic.Int64
			g := &popGate{log: slog.New(slog.DiscardHandler), hold: func() fsm.Hold {
				n := grown.Load()
				return fsm.Hold{DiskFull: true, DiskGrown: n, DiskLeft: headroom - n, Excess: max(n-headroom/7*5, 0), Stops: n > headroom/7*6}
			}}
			var all sync.WaitGroup
			deadline := time.Now().Add(time.Minute)
			for i := range workers {
				r := rand.New(rand.NewPCG(seed, uint64(i)))
				all.Go(func() {
					for time.Now().Before(deadline) {
						if !g.admits(func() bool { return true }) {
							time.Sleep(popGatePoll)
							continue
						}
						time.Sleep(time.Duration(1 + r.Int64N(int64(time.Second))))
						for _, result := range []bool{true, false} {
							g.results.noteStore(int(size), result)
							grown.Add(size)
						}
					}
				})
			}
			if all.Wait(); grown.Load() > headroom {
				t.Errorf("%d workers have stored %d MiB", workers, grown.Load()>>20)
			}
		})
	}
}
