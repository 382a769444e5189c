package main

import (
	"context"
	"log/slog"
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/trivetdb/trivet/node/memory"
)

// heapShare is the garbage collector's goal, in percent of the memory that this process may
// use. The rest is for stacks, for garbage that is not collected yet, and for the kernel's
// cache of the log.
const heapShare = 80

// limitHeap makes the garbage collector work harder as the process gets near the memory
// limit of its control group. Otherwise it is killed while half of that memory is garbage.
// GOMEMLIMIT in the environment takes precedence.
func limitHeap(log *slog.Logger) {
	if os.Getenv("GOMEMLIMIT") != "" {
		return
	}
	allowed := memory.Allowed("/")
	if allowed == math.MaxInt64 {
		return
	}
	limit := allowed / 100 * heapShare
	debug.SetMemoryLimit(limit)
	log.Info("the control group bounds the memory", "bytes", allowed, "heap", limit)
}

// The room for garbage beside the data. Go's own rule, as much as there are data, makes a small
// node collect many times a second, and a large one take twice the memory however little it does.
const (
	usualGarbage = 48 << 20 // bytes
	leastGarbage = 25       // percent of the data
	busyGarbage  = 100
	mostGarbage  = 400
	// collectorShare is how much of a core collections may take before they get more room.
	collectorShare = 0.05
)

// garbagePercent returns GOGC for a heap of which so many bytes are in use, and whose collections
// have taken a share of a core with the GOGC before.
func garbagePercent(live uint64, before int, share float64) int {
	needed := int(min(float64(before)*share/collectorShare, busyGarbage))
	return max(int(min(100*usualGarbage/max(live, 1), mostGarbage)), leastGarbage, needed)
}

// paceCollections sets the room for garbage now, and after each collection until ctx ends. GOGC
// in the environment takes precedence.
func paceCollections(ctx context.Context) {
	if os.Getenv("GOGC") == "" {
		new(collections).pace(ctx)
	}
}

// collections is what was known after the last one.
type collections struct {
	at      time.Time
	spent   float64 // seconds of processor time, for all
	percent int
}

func (c *collections) pace(ctx context.Context) {
	if ctx.Err() != nil {
		return
	}
	samples := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/cpu/classes/gc/total:cpu-seconds"}}
	metrics.Read(samples)
	live, spent := samples[0].Value.Uint64(), samples[1].Value.Float64()
	share := (spent - c.spent) / max(time.Since(c.at), time.Millisecond).Seconds()
	next := &collections{time.Now(), spent, garbagePercent(live, c.percent, share)}
	debug.SetGCPercent(next.percent)
	runtime.AddCleanup(new(*byte), next.pace, ctx) // garbage from the start
}
