package memory

import (
	"context"
	"log/slog"
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"sync/atomic"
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

// CollectAfterSnapshot runs a collection after a snapshot has released its frozen view of the
// state. The view may have kept a lot of garbage alive, and an idle node allocates too little to
// trigger a collection. It does nothing unless the process has called [TuneGC].
func CollectAfterSnapshot() {
	if tuned.Load() {
		runtime.GC()
	}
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
