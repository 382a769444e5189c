package memory

import (
	"context"
	"log/slog"
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"
	"time"
)

// heapLimitPercent is the runtime's soft memory limit, as a percentage of the cgroup's limit. The
// rest is for stacks, uncollected garbage, and the page cache of the log.
const heapLimitPercent = 80

// tuned is set once the process has called TuneGC.
var tuned atomic.Bool

// TuneGC tunes the garbage collector for a process that runs one node. It derives the runtime's
// memory limit from the cgroup's, and enables [CollectAfterSnapshot].
//
// Call TuneGC before opening the node, and start once the node is open. Until its context ends,
// start adjusts GOGC to the heap size and load, and returns free memory to the operating system
// when the process is idle. Neither helps while a snapshot loads, which creates no garbage.
//
// GOMEMLIMIT and GOGC in the environment take precedence.
func TuneGC(log *slog.Logger) (start func(context.Context)) {
	tuned.Store(true)
	limitHeap(log)
	return func(ctx context.Context) {
		startPacer(ctx)
		go newScavenger().run(ctx)
	}
}

// collectWithin is how long CollectAfterSnapshot waits for the runtime to collect by itself.
const collectWithin = 2 * time.Second

// CollectAfterSnapshot sees to a collection soon after a snapshot has released its frozen view of the
// state. The view may have kept a lot of garbage alive, and an idle node allocates too little to
// trigger a collection. A busy node is left alone: after a forced collection the runtime would release
// pages that it needs again at once. It does nothing unless the process has called [TuneGC].
func CollectAfterSnapshot() {
	if !tuned.Load() {
		return
	}
	enough := collections() + 2 // the first may have begun already, and have marked the view
	time.AfterFunc(collectWithin, func() {
		if collections() < enough {
			runtime.GC()
		}
	})
}

// collections returns how many collections have finished.
func collections() uint64 {
	cycles := []metrics.Sample{{Name: "/gc/cycles/total:gc-cycles"}}
	metrics.Read(cycles)
	return cycles[0].Value.Uint64()
}

// limitHeap makes the garbage collector work harder as the process nears its cgroup's memory
// limit. Without it, the kernel kills the process while half of its memory is garbage.
func limitHeap(log *slog.Logger) {
	if os.Getenv("GOMEMLIMIT") != "" {
		return
	}
	allowed := Allowed("/")
	if allowed == math.MaxInt64 {
		return
	}
	limit := allowed / 100 * heapLimitPercent
	debug.SetMemoryLimit(limit)
	log.Info("the cgroup limits memory", "bytes", allowed, "heap", limit)
}
