package exec

import (
	"math"

	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/value"
)

// MaxSetback limits Setback.Total, so that sums cannot overflow.
const MaxSetback = 1 << 60

// A Setback says how far the cluster's time was set back, in milliseconds. The zero value is never.
//
// Entries and reads carry the log's time, which never goes back. The cluster's time, by which commands
// run, is that less Total. So a time that a reader was told stays valid across a step back.
type Setback struct {
	Total int64 // of all steps
	Last  int64 // the size of the last step
	At    int64 // when that was, in the log's time
}

// ClusterTime converts a time of the log.
func (b Setback) ClusterTime(logTime int64) int64 { return max(logTime, b.Total) - b.Total }

// LogTime converts a time of the cluster.
func (b Setback) LogTime(clusterTime int64) int64 {
	return min(clusterTime, math.MaxInt64-b.Total) + b.Total
}

// Encode writes a setback that is not zero.
func (b Setback) Encode(e *value.Encoder) {
	e.Uvarint(uint64(b.Total))
	e.Uvarint(uint64(b.Last))
	e.Uvarint(uint64(b.At))
}

// Decode reads what Encode wrote, for a state at a level.
func (b *Setback) Decode(d *value.Decoder, at uint64) {
	again := b.Total != 0
	*b = Setback{int64(d.Uvarint()), int64(d.Uvarint()), int64(d.Uvarint())}
	if again || b.Last <= 0 || b.Last > b.Total || b.Total > MaxSetback || b.At < b.Total || !level.TimeResets.On(at) {
		d.Fail("invalid record of the time's steps back")
	}
}
