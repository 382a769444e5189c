package pressure

// A Heap is the memory of a process. Its methods may be called concurrently.
type Heap interface {
	// Live returns the bytes that survived the last collection, and how many collections there were. It is cheap.
	Live() (bytes int64, collections uint64)
	// Used returns the bytes that the kernel cannot reclaim from the process, garbage included.
	Used() int64
	// Collect collects all garbage, and returns its memory to the kernel.
	Collect()
}

// A Level says how much of its memory a node's live heap takes. Each includes the measures of those below.
type Level int

// The levels.
const (
	Normal   Level = iota
	Tight          // everything is evicted
	Short          // entries wait for that, caches shrink, snapshots hurry, and digests are cancelled
	Critical       // backups and full syncs are cancelled, and entries wait for a snapshot
)

// thresholds are the 32nds of the memory above which a level begins. Data at the pinned limit stay below the
// first. The last leaves room for fragmentation, and for what is allocated until the next collection.
var thresholds = [...]int64{Tight: 20, Short: 22, Critical: 24}

func (l Level) String() string { return [...]string{"normal", "tight", "short", "critical"}[l] }

// A Gauge compares a heap with the memory that it may take. Its methods may be called concurrently. The zero
// value measures nothing, and is always Normal.
type Gauge struct {
	Heap   Heap
	Memory int64 // bytes
	// Ceiling is the Heap.Used at which the kernel kills the process; 0 if that is not known.
	Ceiling int64
	// Gaps returns the bytes between objects that the heap cannot give back. It may be nil.
	Gaps func() int64
}

// A Reading is what the last collection has found.
type Reading struct {
	Level       Level
	Live        int64 // bytes
	Collections uint64
}

// Read is cheap enough for each log entry.
func (g Gauge) Read() (r Reading) {
	if g.Heap == nil {
		return r
	}
	r.Live, r.Collections = g.Heap.Live()
	r.Level = g.LevelOf(r.Live)
	return r
}

// LevelOf returns the level of a live heap of so many bytes.
func (g Gauge) LevelOf(live int64) (l Level) {
	for g.Heap != nil && l < Critical && live > g.Memory/32*thresholds[l+1] {
		l++
	}
	return l
}

// Level returns that of the last collection. Data near their limits can keep it high for good, so never wait
// for it to fall.
func (g Gauge) Level() Level { return g.Read().Level }

// A low is the smallest live heap since some moment.
type low struct {
	bytes int64
	since uint64 // collections
}

// newLow starts with an upper bound if the heap is tight, since it may have grown since the last collection.
func (g Gauge) newLow() low {
	now := g.Read()
	if now.Level >= Tight {
		now.Live = g.Heap.Used()
	}
	return low{now.Live, now.Collections}
}

// rise takes in a reading, and returns how far it is above the low.
func (l *low) rise(r Reading) int64 {
	if r.Collections == l.since {
		return 0
	}
	l.bytes = min(l.bytes, r.Live)
	return r.Live - l.bytes
}
