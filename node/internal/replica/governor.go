package replica

import (
	"context"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/node/internal/pressure"
	"github.com/trivetdb/trivet/node/internal/task"
)

const (
	// checkBytes is how much cold data or snapshot is decoded between two looks at the heap. It may take 30 times
	// as much memory.
	checkBytes = 128 << 10
	// patience is how long the node waits for memory before it stops. By then a client that does not read its
	// reply is disconnected.
	patience = 35 * time.Second
)

// A governor keeps the real heap within the node's memory. It runs wherever the machine is about to allocate:
// before an entry, in a long one, and while a snapshot is decoded. It implements cold.Observer.
type governor struct {
	m      *machine
	relief pressure.Relief

	seen    atomic.Uint64 // the last collection that was acted on
	short   atomic.Bool   // it found the heap at pressure.Short or above
	least   atomic.Int64  // the pressure.Level that the size of the process asked for then
	decoded atomic.Int64  // bytes since the last look
}

// measure acts once on each collection, so that a heap that stays full causes no more passes than collections.
func (g *governor) measure() pressure.Level {
	now := g.relief.Gauge.Read()
	if g.seen.Swap(now.Collections) == now.Collections {
		return max(now.Level, pressure.Level(g.least.Load()))
	}
	var least pressure.Level
	if g.relief.NearCeiling() { // evicting everything frees whole pages
		least = pressure.Tight
	}
	g.least.Store(int64(least))
	now.Level = max(now.Level, least)
	if now.Level >= pressure.Short {
		g.m.events.ShortOfMemory()
	}
	if g.m.cold != nil {
		g.short.Store(now.Level >= pressure.Short)
		g.m.cold.SizeCache(g.cacheBytes(now.Level))
		g.m.evictor.squeeze(least == pressure.Tight || now.Level >= pressure.Tight && !g.relief.Inflated(now))
		if g.m.evictor.gaps.observe(g.relief.Gauge, now.Live) {
			task.Signal(g.m.evictor.due)
		}
	}
	return now.Level
}

// cacheBytes returns the size of the cache of cold data: its own share, or what the resident data leave of theirs.
func (g *governor) cacheBytes(level pressure.Level) int64 {
	own := int64(cost.CacheShare.Of(int(g.m.memory)))
	switch {
	case level >= pressure.Short:
		return own / 4
	case level >= pressure.Tight:
		return own
	}
	return max(own, g.m.memory/fsm.ResidentShare-g.m.footprint().Resident)
}

// free does all that eviction cannot.
func (g *governor) free(patience time.Duration) error {
	g.relief.Shed()
	return g.relief.MakeRoom(patience)
}

// vacate frees data that the state has dropped to make room for a restore or a snapshot.
func (g *governor) vacate() { g.relief.Vacate() }

// hasRoom reports whether an entry may keep so many more bytes for external replicas.
func (g *governor) hasRoom(bytes int) bool {
	fits := g.relief.Fits(int64(bytes))
	if !fits {
		g.m.log.Warn("this node has no memory to pass a large request on to external replicas; those that follow it may need a full sync")
	}
	return fits
}

// tend covers a node that applies nothing.
func (g *governor) tend(context.Context) {
	if g.measure() >= pressure.Tight && !g.m.activity.busy() {
		g.relief.Shed()
	}
}

// beforeEntry holds an entry back while memory is being freed. An entry that ran out of it in the last process
// starts with everything evicted, since no pass can run during it.
func (g *governor) beforeEntry(index uint64) {
	m, level := g.m, g.measure()
	if m.cold != nil && m.inProgress != nil && m.inProgress.Died(index) {
		g.short.Store(true)
		m.evictor.squeeze(true)
	}
	m.evictor.catchUp()
	if level >= pressure.Tight && m.abandoned.Load() == nil {
		g.relief.PaceWork()
		if err := g.free(patience); err != nil {
			m.abandon(advise(err, m.footprint().Pinned, 0))
		}
	}
}

// beforeSlice holds a pass back likewise. It copies blocks of keys, and a view may keep the old ones.
func (g *governor) beforeSlice() {
	g.m.views.Pace(evictionSlice)
	if g.measure() >= pressure.Tight {
		g.relief.Shed()
	}
}

// inEntry is called while an entry runs, and panics if that has to end.
func (g *governor) inEntry() {
	m := g.m
	g.relief.PaceWork()
	if g.measure() >= pressure.Tight && m.abandoned.Load() == nil {
		if err := g.free(patience); err != nil {
			m.abandon(advise(err, 0, m.footprint().Cold))
		}
	}
	m.endIfAbandoned()
}

// Waiting implements cold.Observer.
func (g *governor) Waiting(bytes int) { g.m.activity.reportIO(bytes) }

// Allocating implements cold.Observer.
func (g *governor) Allocating(bytes int) { g.relief.Prepare(int64(bytes)) }

// Loading implements cold.Observer. The goroutine is usually that of the entry, but may write an RDB file.
func (g *governor) Loading(bytes int) {
	m := g.m
	if !m.running.Load() {
		m.views.Pace(bytes)
		return
	}
	m.endIfAbandoned()
	if d, _ := m.activity.advancing(); d >= LongEntry && m.inProgress != nil {
		m.inProgress.Long()
	}
	if g.due(bytes) {
		g.inEntry()
	}
}

func (g *governor) due(bytes int) bool {
	return g.decoded.Add(int64(bytes)) >= checkBytes && g.decoded.Swap(0) > 0
}

// advise adds to a pressure.Exhausted how much memory would do. The node needs at least so many bytes, and may
// need more for cold data.
func advise(err error, needs, cold int64) error {
	const step = 256 << 20
	enough := func(bytes int64) int64 { return (bytes*3/2 + step - 1) / step * step >> 20 }
	exhausted := err.(pressure.Exhausted)
	needs = max(needs, exhausted.Used)
	advice := fmt.Sprintf("it needs about %d MiB or more. Nothing is lost: start it with a memory limit of %d MiB", max(needs, exhausted.Ceiling/16*17)>>20, enough(needs))
	if enough(needs+cold) > enough(needs) {
		advice += fmt.Sprintf(", or %d MiB if the entry loads all cold data", enough(needs+cold))
	}
	return fmt.Errorf("%w; %s, and the other nodes too if they stop here", err, advice)
}

// A governedReader reads a snapshot, and fails before its data would exhaust the memory.
type governedReader struct {
	g        *governor
	from     io.Reader
	patience time.Duration
	read     int64
}

// Read implements io.Reader.
func (r *governedReader) Read(b []byte) (int, error) {
	n, err := r.from.Read(b[:min(len(b), checkBytes)])
	r.Loaded(n)
	return n, err
}

// Loaded counts bytes of the snapshot. fsm.Eviction.Decode calls it for those that are in segments.
func (r *governedReader) Loaded(bytes int) {
	if r.read += int64(bytes); !r.g.due(bytes) || r.g.measure() < pressure.Tight {
		return
	}
	if short := r.g.free(r.patience); short != nil {
		rest, _ := io.Copy(io.Discard, r.from) // it only serves the estimate
		needs := float64(short.(pressure.Exhausted).Used) * float64(r.read+rest) / float64(r.read)
		r.g.m.abandon(fmt.Errorf("load the snapshot: %w", advise(short, int64(needs), 0)))
		panic(value.StorageFault{Err: *r.g.m.abandoned.Load()})
	}
}
