package limits

import (
	"math"

	"github.com/trivetdb/trivet/fsm/internal/level"
)

// A worker asks for as many jobs as its configuration says, whatever their size. If that failed at the limit, it would
// fail again at each attempt. So a command that hands out jobs stops early instead. Other numbers need a new level.

const (
	// batchShare divides the memory that a request has.
	batchShare = 4
	// coldBatch is the most that a poll gets from a backlog on disk, since all clients wait while that is read.
	coldBatch = 8 << 20
)

// A Batch is a kind of command that hands out jobs.
type Batch int

const (
	// Poll is one that clients repeat until it finds nothing.
	Poll Batch = iota
	// Recovery is one that they may send only once, such as for all their pending entries.
	Recovery
)

// BatchBytes returns the size at which the running command should stop handing out jobs.
func (b *Budget) BatchBytes(kind Batch) int {
	if !b.Has(level.ShortBatches) {
		return math.MaxInt
	}
	bytes := b.room()/batchShare - b.Replied
	if kind == Poll && b.Loads() {
		bytes = min(bytes, coldBatch)
	}
	return max(bytes, 0)
}

// BatchIsFull reports whether a reply of so many bytes has reached BatchBytes.
func (b *Budget) BatchIsFull(kind Batch, bytes int) bool {
	return b.Replied+bytes > HoldStep && bytes >= b.BatchBytes(kind)
}
