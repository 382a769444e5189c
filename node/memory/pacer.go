package memory

import (
	"context"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

// With Go's default, GOGC=100, a small node collects many times a second, and a large one takes
// twice the memory of its data even when it is nearly idle.
const (
	targetGarbage = 48 << 20 // bytes allocated between two collections
	minGarbage    = 32 << 20 // the least that gapShare leaves
	minGOGC       = 25
	busyGOGC      = 100 // the most that load alone asks for
	maxGOGC       = 400
	// garbagePerScanned limits what load asks for by the part of the heap that has pointers. The rest costs a
	// collection next to nothing.
	garbagePerScanned = 2
	// targetCPU is the fraction of a core that collections may use before GOGC is raised.
	targetCPU = 0.05
	// keepPeak is how long the heap may keep a size that it needed. It outlasts the time between two
	// evictions of a busy queue.
	keepPeak = 10 * time.Second
	// gapShare is the part of a limited memory that may be allocated between two collections. Data that arrive meanwhile
	// lie among that garbage, which leaves gaps that no large request can use, since objects never move.
	gapShare = 12
)

// nextGOGC returns GOGC for a heap with live bytes in use, of which so many have to be scanned, given that
// collections used the fraction cpu of a core under the previous value.
func nextGOGC(live, scanned uint64, previous int, cpu float64) int {
	forLoad := int(min(float64(previous)*cpu/targetCPU, busyGOGC, 100*garbagePerScanned*float64(scanned)/float64(max(live, 1))))
	return max(int(min(100*targetGarbage/max(live, 1), maxGOGC)), minGOGC, forLoad)
}

// A peak is the largest heap that was recently allowed. The live heap rises and falls with each
// eviction. If the allowance followed it, the runtime would release pages only to fault them in again.
type peak struct {
	bytes uint64
	at    time.Time
}

// raise notes the heap that gogc allows, and returns a GOGC that allows as much as the peak.
func (p *peak) raise(now time.Time, live uint64, gogc int) int {
	if allowed := live + live*uint64(gogc)/100; allowed >= p.bytes || now.Sub(p.at) > keepPeak {
		*p = peak{allowed, now}
		return gogc
	}
	return max(gogc, int(min(100*(p.bytes-live)/max(live, 1), maxGOGC)))
}

// startPacer sets GOGC now, and again after each collection until ctx ends. It does nothing if
// the environment sets GOGC. Allowed is the memory of the process.
func startPacer(ctx context.Context, allowed int64) {
	if os.Getenv("GOGC") == "" {
		(&pacer{garbage: max(uint64(allowed)/gapShare, minGarbage)}).pace(ctx)
	}
}

// A pacer holds the measurements taken after the last collection.
type pacer struct {
	at         time.Time
	cpuSeconds float64 // used by all collections so far
	gogc       int
	peak       peak
	garbage    uint64 // the most bytes between two collections; 0 for any number
}

func (p *pacer) pace(ctx context.Context) {
	if ctx.Err() != nil {
		return
	}
	samples := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/cpu/classes/gc/total:cpu-seconds"}, {Name: "/gc/scan/heap:bytes"}}
	metrics.Read(samples)
	next := p.next(time.Now(), samples[0].Value.Uint64(), samples[2].Value.Uint64(), samples[1].Value.Float64())
	debug.SetGCPercent(next.gogc)
	// The object is unreachable from the start, so its cleanup runs after the next collection.
	runtime.AddCleanup(new(*byte), next.pace, ctx)
}

// next returns the pacer for the collection that has just ended.
func (p *pacer) next(now time.Time, live, scanned uint64, cpuSeconds float64) *pacer {
	cpu := (cpuSeconds - p.cpuSeconds) / max(now.Sub(p.at), time.Millisecond).Seconds()
	next := &pacer{at: now, cpuSeconds: cpuSeconds, peak: p.peak, garbage: p.garbage}
	next.gogc = next.peak.raise(now, live, nextGOGC(live, scanned, p.gogc, cpu))
	if p.garbage > 0 && p.garbage < live*maxGOGC/100 {
		next.gogc = min(next.gogc, max(int(100*p.garbage/live), 1))
	}
	return next
}
