package clock

import (
	"maps"
	"slices"
	"time"
)

// SetBack records by how many milliseconds in all the log has set the cluster's time back.
func (c *Clock) SetBack(total int64) { c.setback.Store(total) }

// ClusterTime converts a time of the log to Unix milliseconds.
func (c *Clock) ClusterTime(logTime int64) int64 { return logTime - c.setback.Load() }

// Ahead returns by how many milliseconds the cluster's time is ahead of the clocks of a majority, or
// 0, given the log's time in the state. It also returns the setback that this is based on.
//
// Each of the last polls must say so, with the answers of that poll alone. So neither a minority
// nor a clock that was wrong for a moment makes the time seem to be ahead.
func (c *Clock) Ahead(state int64) (by, setback int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	setback = c.setback.Load()
	if len(c.highs) < keptSamples {
		return 0, setback
	}
	clocks := micro(slices.Max(c.highs)+c.elapsed()) + milli(setback)
	return max(c.time(state)-clocks, 0).milli(), setback
}

// noteHigh keeps the offset that a majority does not exceed, if so many have answered. The caller holds mu.
func (c *Clock) noteHigh(offsets map[string]time.Duration, majority int) {
	if len(offsets) < majority {
		return
	}
	c.highs = append(c.highs, slices.Sorted(maps.Values(offsets))[majority-1])
	c.highs = c.highs[max(0, len(c.highs)-keptSamples):]
}
