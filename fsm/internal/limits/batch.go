package limits

import (
	"math"

	"github.com/trivetdb/trivet/fsm/internal/level"
)

// A worker asks for as many jobs as its configuration says, whatever their size. If that failed at the limit, it would
// fail again at each attempt. So a command that hands out up to so many jobs stops early instead.

// batchShare divides the memory that a request has. Another number needs a new level.
const batchShare = 4

// BatchBytes returns the size at which the running command should stop handing out jobs.
func (b *Budget) BatchBytes() int {
	if !b.Has(level.ShortBatches) {
		return math.MaxInt
	}
	return max(b.room()/batchShare-b.Replied, 0)
}

// BatchIsFull reports whether a reply of so many bytes has reached BatchBytes.
func (b *Budget) BatchIsFull(bytes int) bool {
	return b.Replied+bytes > HoldStep && bytes >= b.BatchBytes()
}
