package replica

import (
	"math"
	"sync/atomic"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/store"
	"github.com/trivetdb/trivet/node/internal/task"
)

// A diskBudget divides a node's free disk space; see node/internal/cold/DESIGN.md.
//
// The load is what the data take of the disk, or will: the segments, and the resident data, which go into a
// segment or into the next snapshot. Eviction leaves it as it is, entries raise it, and compaction lowers it.
type diskBudget struct {
	machine *machine
	dir     *store.Dir
	least   int64 // Config.SnapshotBytes

	mu      task.Mutex // guards what follows
	ceiling int64      // of the load; MaxInt64 while there are no segments
	copying copying

	measured atomic.Bool
	safeLoad atomic.Int64 // up to which there is room, as last measured
	room     atomic.Int64 // likewise
	next     atomic.Int64 // the demand beyond which entries have to measure again
}

// A copying is a round of compaction whose old segments still exist. Its copies come out of the reserve, and
// are no load.
type copying struct{ from, bytes int64 } // from is cold.Store.Written at its start

func newDiskBudget(m *machine, dir *store.Dir, least int64) *diskBudget {
	return &diskBudget{machine: m, dir: dir, least: least, mu: task.NewMutex(), ceiling: math.MaxInt64}
}

// slack is how far the load may rise beyond the free space. So much stays in memory.
func (b *diskBudget) slack() int64 { return min(b.machine.memory/8, b.dir.LogRoom()) }

func (b *diskBudget) load() int64 { return b.machine.footprint().Resident + b.dir.Cold().DiskBytes() }

// demand is the load, and what is passing through the state.
func (b *diskBudget) demand() int64 { return b.load() + b.machine.footprint().Passing }

// step is how far the demand may rise between two measures. The log takes from the same free space, and the
// ballast has to keep up with both.
func (b *diskBudget) step() int64 { return b.slack() / 8 }

// fits reports cheaply whether the last measure still holds, and the load is below the ceiling.
func (b *diskBudget) fits() bool {
	return b.dir.Cold().DiskBytes() == 0 || b.load() <= b.safeLoad.Load() && b.demand() <= b.next.Load()
}

// measure adjusts the reserve, and returns how far the load may still rise. That may be negative.
func (b *diskBudget) measure() (room int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.next.Store(b.demand() + b.step())
	segments, reserve := b.dir.Cold(), b.reserve()
	copied := min(segments.Written()-b.copying.from, b.copying.bytes)
	load, surplus := b.load()-copied, b.available()+copied-reserve-segments.Pending()
	if segments.DiskBytes() == 0 {
		b.ceiling, room = math.MaxInt64, max(surplus, 0)+b.slack()
		b.safeLoad.Store(0)
	} else {
		// If something else has taken the space, the data still get their slack, but only once.
		b.ceiling = min(b.ceiling, load+b.slack())
		if !segments.Stalled() { // a quota does not show in the free space
			b.ceiling = max(b.ceiling, load+surplus+b.slack())
		}
		room = b.ceiling - load
		b.safeLoad.Store(b.ceiling + copied)
	}
	b.room.Store(room)
	b.measured.Store(true)
	return room
}

// estimate returns what measure would, without a look at the disk. Known is false before the first measure.
func (b *diskBudget) estimate() (room int64, known bool) {
	if safe := b.safeLoad.Load(); safe > 0 {
		return safe - b.load(), true
	}
	return b.room.Load(), b.room.Load() > 0
}

// reserve has the ballast keep the space that it takes to free more, and returns its size. The disk counts as
// full while it also has headroom for the log and for the eighth that workers may add to the data, and space for jobs in transit.
func (b *diskBudget) reserve() int64 {
	log, size := b.dir.LogRoom(), b.snapshotSize()
	cold := b.machine.footprint().Cold
	if b.littleCold() || !b.images() {
		if b.images() {
			size += cold // it may be changed, or compacted
		}
		snapshot := size + size/8 + log/64
		least := min(snapshot, log)
		// What the next snapshot does not give back must not be missing for the one after it. The headroom gets into both.
		growth, headroom := max(size-b.dir.NewestSnapshot().Size, 0), 2*min(b.headroom(), size)
		if !fsm.FeatureDiskAllowance.On(b.machine.Level()) { // a large snapshot has to find its own space
			snapshot, growth, headroom = least, 0, 0
		} else if b.available() >= snapshot { // otherwise deletions have to shrink it first, and they need the log
			least = snapshot
		}
		b.dir.Ballast().Keep(snapshot+growth, least)
		b.dir.Reserve(snapshot + growth + headroom + log/16 + b.machine.inTransit())
		return snapshot
	}
	compaction := min(max(4*b.dir.Cold().SegmentSize(), cold/16), b.round())
	reserve := b.snapshotSpace() + log + max(compaction, b.slack()+2*b.step()+b.usual()*17/8)
	reserve += max(min(size, b.machine.footprint().Pinned)-b.dir.NewestSnapshot().Size, 0) // which the next snapshot does not give back
	b.dir.Ballast().Keep(reserve, b.keptFromLog())
	b.dir.Reserve(reserve + b.least + b.headroom() + b.machine.inTransit())
	return reserve
}

// littleCold reports whether the cold data is too little to need a reserve of its own. A drained backlog
// leaves such a rest: the keys that were evicted with it, and have not been written since.
func (b *diskBudget) littleCold() bool {
	return b.machine.footprint().Cold <= b.dir.Cold().SegmentSize()/2
}

// evictionMargin is for the records that eviction makes until it finds no space.
const evictionMargin = 2 * evictionSlice

// snapshotSpace is snapshotSize with margins.
func (b *diskBudget) snapshotSpace() int64 {
	size := b.snapshotSize()
	return size + size/8 + b.dir.LogRoom()/64 + evictionMargin
}

// owed returns what a snapshot would have to write now. The log and compaction must leave so much, since only a
// snapshot gives their space back.
func (b *diskBudget) owed() int64 { return b.snapshotSpace() + b.dir.Cold().Pending() }

// keptFromLog returns what is owed once the data have used up their slack, and compaction has made its copies.
// The caller holds mu.
func (b *diskBudget) keptFromLog() int64 {
	slack := min(max(b.ceiling-b.load(), 0), b.slack())
	more := slack + b.step() + b.uncopied()
	if !b.dir.Cuttable() { // without another segment, no entry could free anything
		more = min(more, max(b.available()-b.owed()-b.dir.LogRoom()-b.step(), 0))
	}
	return b.owed() + more
}

// forCopies returns how many bytes compaction may take. It may use the evictionMargin, since it knows how much it copies.
func (b *diskBudget) forCopies() int64 { return b.available() - b.owed() + evictionMargin - b.step() }

// mayCopy reports whether compaction may go on for another slice.
func (b *diskBudget) mayCopy() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.forCopies() >= min(b.uncopied(), evictionMargin)
}

// uncopied returns the bytes that compaction has still to copy. The caller holds mu.
func (b *diskBudget) uncopied() int64 {
	return max(b.copying.from+b.copying.bytes-b.dir.Cold().Written(), 0)
}

// headroom returns the space that workers get once the disk is full.
func (b *diskBudget) headroom() int64 { return max(b.machine.bytes.Load()/8, b.dir.LogRoom()) }

// round returns the most bytes that compaction copies at once. A round takes a pass over all keys, and holds
// up snapshots.
func (b *diskBudget) round() int64 { return max(256<<20, 4*b.snapshotSize()) }

// copies says that compaction begins to copy so many bytes, or with 0 that its old segments are gone.
func (b *diskBudget) copies(bytes int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.copying = copying{b.dir.Cold().Written(), bytes}
}

// available returns the free bytes, including the ballast.
func (b *diskBudget) available() int64 {
	held, free := b.dir.Ballast().Space()
	return held + free
}

// afterSnapshot returns how many bytes would be available after a snapshot. It may be negative.
func (b *diskBudget) afterSnapshot() int64 { return b.available() - b.snapshotSize() }

// usual is the size up to which the reserve covers the parts of a large write.
func (b *diskBudget) usual() int64 { return b.dir.LogRoom() / 3 }

// takes reports whether there is space for the parts of a large write. They may get into two snapshots, and the
// first is deleted only after the second is written. Only an entry can free them, so they must leave the reserve
// to the log, on this node and on a majority.
func (b *diskBudget) takes(bytes int, majority allowance) bool {
	if int64(bytes) <= b.usual() {
		return true
	}
	space := b.afterSnapshot() - b.dir.Cold().Pending()
	if b.dir.Cold().DiskBytes() > 0 {
		space = min(space, b.measure()-b.slack()/2)
	}
	if majority.holds {
		space = min(space, majority.left)
	}
	return 2*int64(bytes) <= space
}

// images reports whether snapshots leave cold data where they are.
func (b *diskBudget) images() bool { return fsm.FeatureColdSnapshots.On(b.machine.Level()) }

// snapshotSize estimates the bytes of the next snapshot.
func (b *diskBudget) snapshotSize() int64 {
	bytes, f := b.machine.bytes.Load(), b.machine.footprint()
	if f.Cold > 0 && b.images() || fsm.FeatureDiskAllowance.On(b.machine.Level()) {
		bytes = min(bytes, f.Resident)
	}
	return bytes + f.Passing
}

// lastSnapshotCost returns the bytes that were written for the last snapshot.
func (b *diskBudget) lastSnapshotCost() int64 {
	return b.dir.NewestSnapshot().Size + b.machine.evictor.stored.Load()
}
