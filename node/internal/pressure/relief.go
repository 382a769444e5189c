package pressure

import (
	"fmt"
	"time"
)

const (
	// burdenShare is the part of the memory by which the heap must have grown while a view was open. A view
	// of data that do not change keeps nothing, and a full cluster must be able to take a backup.
	burdenShare = 32
	// releaseTime limits the wait for a cancelled view, whose own reads may have asked for the memory.
	releaseTime = 5 * time.Second
	// collectPerSecond is the heap that a collection gets through on a slow and busy machine, in bytes.
	collectPerSecond = 32 << 20
	// recheckPeriod is the time between two collections while MakeRoom waits.
	recheckPeriod = 2 * time.Second
)

// A Relief frees memory for a caller that allocates nothing meanwhile. Its methods may be called concurrently.
type Relief struct {
	*Views
	Stop <-chan struct{}     // ends all waiting
	Busy func(time.Duration) // is told how long the next step may take
}

// Shed cancels the views that the heap's level asks for, waits for a snapshot likewise, and stops as soon as that
// has helped. The runtime's own collections count what was allocated meanwhile as live, so it first runs one itself.
func (r Relief) Shed() {
	measured := false
	for kind := range snapshot + 1 {
		found := r.burdens(kind)
		if found != nil && !measured {
			r.collect(r.expectCollection)
			found, measured = r.burdens(kind), true
		}
		if found != nil {
			r.end(found)
			r.collect(r.expectCollection)
		}
	}
}

// Vacate ends all views, and collects what they kept. It is for a caller that has dropped the data in order to load
// others. Shed would be too late: loading can fill the memory before a collection has shown that.
func (r Relief) Vacate() {
	r.end(r.find(func(*view) bool { return true }))
	if r.Gauge.Heap != nil {
		r.collect(r.expectCollection)
	}
}

// burdens returns the views of a kind that have to end.
func (r Relief) burdens(kind Kind) []*view {
	now, from := r.Gauge.Read(), Critical
	if kind <= Digest {
		from = Short
	}
	return r.find(func(held *view) bool {
		if held.kind != kind {
			return false
		}
		// A view that began at a peak keeps the replies and pops of that moment, although the heap does not rise.
		keeps := held.low.rise(now) >= r.Gauge.Memory/burdenShare || kind == Digest && now.Level == Critical
		return keeps && (held.cancel != nil || kind == snapshot) && (now.Level >= from || r.NearCeiling())
	})
}

// NearCeiling reports whether the process is within an eighth of its ceiling. The live heap may be far smaller: objects
// never move, so a few of them can keep many pages.
func (r Relief) NearCeiling() bool {
	return r.Gauge.Ceiling > 0 && r.Gauge.Heap.Used() > r.Gauge.Ceiling/8*7
}

// end cancels views, and waits until they are released.
func (r Relief) end(views []*view) {
	r.cancel(views, Memory)
	for _, held := range views {
		var timeout <-chan time.Time // a snapshot reports its own progress
		if held.kind == snapshot {
			held.abandon()
		} else {
			r.Busy(releaseTime)
			timeout = time.After(releaseTime)
		}
		select {
		case <-held.released:
		case <-timeout:
		case <-r.Stop:
		}
	}
}

// Fits reports whether the process can take so many more bytes and leave an eighth of its memory. It collects
// garbage before it says no.
func (r Relief) Fits(bytes int64) bool {
	return r.Gauge.Heap == nil || r.fits(bytes, r.Gauge.Memory/8*7, r.expectCollection)
}

// Prepare collects garbage if one large allocation would bring the process close to being killed. Pace would be
// too late for that, and the garbage may have been live at its last look.
func (r Relief) Prepare(bytes int64) {
	if ceiling := r.Gauge.Ceiling; ceiling > 0 && bytes >= ceiling/32 {
		r.fits(bytes, ceiling/16*15, r.expectCollection)
	}
}

// PaceWork is Views.Pace for a long entry or read, whose garbage is not in proportion to any bytes.
func (r Relief) PaceWork() { r.pace(paceBytes, r.expectCollection) }

func (r Relief) expectCollection() {
	r.Busy(time.Duration(1+r.Gauge.Read().Live/collectPerSecond) * time.Second)
}

// Exhausted is the error of a node that the kernel is about to kill.
type Exhausted struct{ Used, Ceiling int64 }

func (e Exhausted) Error() string {
	return fmt.Sprintf("out of memory: this node uses %d of its %d MiB, and can free no more", e.Used>>20, e.Ceiling>>20)
}

// MakeRoom is the last resort. If the process is about to be killed, it collects garbage, then ends all views, and
// then waits up to patience for others to free memory. If none of that helps, it returns an Exhausted.
func (r Relief) MakeRoom(patience time.Duration) error {
	g := r.Gauge
	margin := max(16<<20, g.Ceiling/128)
	if g.Ceiling == 0 || g.Heap.Used() < g.Ceiling-margin {
		return nil
	}
	fits := func() bool { // with enough to spare to get some work done before the next collection
		r.collect(r.expectCollection)
		return g.Heap.Used() < g.Ceiling-margin*5/4
	}
	for deadline := time.Now().Add(patience); !fits(); {
		open := r.find(func(*view) bool { return true })
		if r.end(open); open != nil && fits() {
			break
		}
		if !time.Now().Before(deadline) {
			return Exhausted{g.Heap.Used(), g.Ceiling}
		}
		r.Busy(recheckPeriod)
		select {
		case <-time.After(recheckPeriod):
		case <-r.Stop:
			return nil
		}
	}
	return nil
}
