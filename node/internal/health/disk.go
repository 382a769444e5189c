package health

import (
	"log/slog"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/memory"
)

// syncMemory is the time after which the weight of a sync in the average has fallen to 1/e.
const syncMemory = 5 * time.Second

// A Disk holds what is known about the disk of the data directory. Only a Monitor touches the disk
// for it, so one that hangs does not block its readers. Its methods may be called concurrently.
type Disk struct {
	space func() (size, free uint64, err error)
	log   *slog.Logger
	full  atomic.Bool
	usage atomic.Pointer[backend.Usage]

	// Only measureUsage uses these.
	forecast    forecast
	memoryLimit int64
	limitRead   time.Time

	mu        sync.Mutex // guards what follows
	syncMean  float64    // in nanoseconds
	syncedAt  time.Time
	slowSyncs int // that took SlowSync, since syncMean was last below that
}

// NewDisk returns a Disk whose file system is measured by space.
func NewDisk(space func() (size, free uint64, err error), log *slog.Logger) *Disk {
	return &Disk{space: space, log: log}
}

// ObserveSync records how long a sync of the log took.
func (d *Disk) ObserveSync(took time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	// A sync is weighted by the time since the last one, so many quick ones do not outweigh a slow one.
	now := time.Now()
	old := math.Exp(-float64(max(now.Sub(d.syncedAt), took)) / float64(syncMemory))
	d.syncMean, d.syncedAt = d.syncMean*old+float64(took)*(1-old), now
	switch {
	case d.syncMean < float64(SlowSync):
		d.slowSyncs = 0
	case took >= SlowSync:
		d.slowSyncs++
	}
}

// slow reports whether syncs take SlowSync on average. A single sync does not count, however long it
// took: the process may have been paused.
func (d *Disk) slow() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.slowSyncs > 1
}

// SyncTime returns the moving average of how long a sync takes.
func (d *Disk) SyncTime() time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	return time.Duration(d.syncMean)
}

// Full reports whether the disk counted as full at the last check.
func (d *Disk) Full() bool { return d.full.Load() }

func (d *Disk) setFull(full bool) {
	switch was := d.full.Swap(full); {
	case full && !was:
		d.log.Error("the disk is full, except for space reserved for workers, snapshots and the log; drain queues, free some space or enlarge the volume")
	case was && !full:
		d.log.Info("the disk has free space again")
	}
}

// Free measures the free bytes now. It returns math.MaxInt64 if the system cannot tell.
func (d *Disk) Free() int64 {
	_, free, err := d.space()
	if err != nil {
		return math.MaxInt64
	}
	return int64(free)
}

// Usage returns what the node had and used of its machine at the last check.
func (d *Disk) Usage() backend.Usage {
	if u := d.usage.Load(); u != nil {
		return *u
	}
	return backend.Usage{}
}

// limitPeriod is how often the memory limit is read, which takes a dozen files.
const limitPeriod = 30 * time.Second

// measureUsage is called from one goroutine only.
func (d *Disk) measureUsage(store Store, withMemory bool) {
	var u backend.Usage
	u.Disk, u.DiskFree, _ = d.space() // zeros if it is not known
	if u.Disk > 0 {
		usable := int64(u.DiskFree) - store.Reserved() // the disk counts as full at 0
		d.forecast.observe(time.Now(), usable+store.LogBytes(), store.Snapshotting())
		u.SecondsToFull = d.forecast.secondsLeft(usable)
	}
	if withMemory {
		u.Memory = memory.Resident()
		if time.Since(d.limitRead) >= limitPeriod {
			d.memoryLimit, d.limitRead = min(memory.Allowed("/"), memory.Machine("/")), time.Now()
		}
		if d.memoryLimit < math.MaxInt64 {
			u.MemoryLimit = uint64(d.memoryLimit)
		}
	}
	d.usage.Store(&u)
}
