package replica

import (
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/pressure"
)

const (
	// gapShare is the part of the memory that new gaps in the heap must take to be worth a pass. Garbage alone leaves fewer.
	gapShare = 8
	// defragmentRest is how many times as long as a pass has worked the next one waits.
	defragmentRest = 4
)

// A defragmenter is the part of the evictor that closes the gaps which scattered deletions leave among pinned data.
type defragmenter struct {
	due    atomic.Bool
	stayed atomic.Int64 // the least gaps since the last pass began, which passes may be unable to close

	// The machine's lock guards these.
	pass   *fsm.Pass // nil for none
	worked time.Duration
	rested time.Time
}

// observe is called after each collection, and reports whether there is work.
func (d *defragmenter) observe(g pressure.Gauge, live int64) bool {
	if g.Gaps == nil {
		return false
	}
	gaps := g.Gaps()
	stayed := min(d.stayed.Load(), gaps)
	if gaps >= stayed+g.Memory/gapShare && g.LevelOf(live+gaps) >= pressure.Tight {
		d.due.Store(true)
		stayed = gaps
	}
	d.stayed.Store(stayed)
	return d.due.Load()
}

// step does a slice of the work, and reports whether it has. Viewed says that a frozen view would keep the originals.
func (d *defragmenter) step(s *fsm.State, viewed bool) bool {
	began := time.Now()
	if !d.due.Load() || viewed || began.Before(d.rested) {
		return false
	}
	if d.pass == nil {
		d.pass, d.worked = fsm.NewDefragmentingPass(), 0
	}
	done := s.Evict(d.pass, evictionSlice)
	d.worked += time.Since(began)
	if done {
		d.pass, d.rested = nil, time.Now().Add(defragmentRest*d.worked)
		d.due.Store(false)
	}
	return true
}
