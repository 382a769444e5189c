package memory

import (
	"context"
	"log/slog"
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

// The runtime's soft memory limit, as a percentage of the cgroup's limit. The rest is for garbage that a
// collection has not caught up with, and for the page cache of the log.
const (
	heapLimitPercent    = 80
	maxHeapLimitPercent = 94
)

// softLimit returns the runtime's limit for a process that needs so many of the allowed bytes. The shares of
// package cost allow more than the usual limit, where the runtime would collect all the time, and then give up.
func softLimit(allowed, needed int64) int64 {
	return min(max(allowed/100*heapLimitPercent, needed+allowed/16), allowed/100*maxHeapLimitPercent)
}

// followHeap sets the runtime's limit now, and again after each collection.
func followHeap(allowed int64) {
	samples := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	for _, class := range []string{"total", "heap/released", "heap/free", "heap/unused", "heap/objects"} {
		samples = append(samples, metrics.Sample{Name: "/memory/classes/" + class + ":bytes"})
	}
	metrics.Read(samples)
	needed := samples[0].Value.Uint64() + samples[1].Value.Uint64() // the live heap, and all that is no heap
	for _, heap := range samples[2:] {
		needed -= heap.Value.Uint64()
	}
	// The runtime counts the gaps between objects against its limit. Large gaps are left by garbage, and fill again.
	needed += min(samples[4].Value.Uint64(), uint64(allowed/8))
	debug.SetMemoryLimit(softLimit(allowed, int64(needed)))
	runtime.AddCleanup(new(*byte), followHeap, allowed)
}

// TuneGC tunes the garbage collector for a process that runs one node. It derives the runtime's
// memory limit from the cgroup's.
//
// Call TuneGC and start before opening the node, so that loading its snapshot leaves few gaps in
// the heap. Until its context ends, start adjusts GOGC to the heap size and load, and returns free
// memory to the operating system when the process is idle.
//
// GOMEMLIMIT and GOGC in the environment take precedence.
func TuneGC(log *slog.Logger) (start func(context.Context)) {
	limitHeap(log)
	return func(ctx context.Context) {
		startPacer(ctx, Allowed("/"))
		go newScavenger().run(ctx)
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
	followHeap(allowed)
	log.Info("the cgroup limits memory", "bytes", allowed, "heap", softLimit(allowed, 0))
}
