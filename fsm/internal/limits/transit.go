package limits

import (
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// MinTransit is the size from which a batch of jobs is in transit. The headroom covers smaller ones.
const MinTransit = minDiskHeadroom / 8

// A Transit is the largest batch of jobs that a script has handed to a client, less what workers have pushed since.
// huey's scheduler takes all due jobs at once, and pushes them back one by one. They still count as being on
// the disk, or producers would take their space. The zero value is none.
//
// It may change only together with keys: a failed request that has changed none is not rolled back.
type Transit struct {
	Bytes int64
	Until int64 // when the scheduler is taken for dead, in milliseconds since 1970
	DB    int
}

// Take notes the reply of a script that has only removed jobs.
func (t *Transit) Take(reply *resp.Value, db int, now int64) {
	var bytes int64
	for i := range reply.Elems {
		bytes += int64(len(reply.Elems[i].Str))
	}
	if bytes >= max(MinTransit, t.Bytes) {
		*t = Transit{bytes, now + RecentTake, db}
	}
}

// Push notes a worker's command that has returned a count above 0.
func (t *Transit) Push(c *spec.Row, args [][]byte, db int) {
	if c.Pushes || c.Role == spec.AddsScored {
		for _, arg := range args[2:] {
			t.Return(int64(len(arg)), db)
		}
	}
}

// Return notes that jobs of so many bytes are back in a database.
func (t *Transit) Return(bytes int64, db int) {
	if db != t.DB {
		return
	}
	if t.Bytes -= bytes; t.Bytes <= 0 {
		*t = Transit{}
	}
}

// Expire ends a transit whose time is over.
func (t *Transit) Expire(now int64) {
	if now >= t.Until {
		*t = Transit{}
	}
}

// Encode writes a transit that is not zero.
func (t *Transit) Encode(e *value.Encoder) {
	e.Fixed64(uint64(t.Bytes))
	e.Fixed64(uint64(t.Until))
	e.Byte(byte(t.DB))
}

// Decode reads what Encode wrote, for a state at a level.
func (t *Transit) Decode(d *value.Decoder, at uint64) {
	again := t.Bytes != 0
	*t = Transit{int64(d.Fixed64()), int64(d.Fixed64()), int(d.Byte())}
	if again || t.Bytes <= 0 || t.Bytes > MaxAllowance || !level.WaitingPushes.On(at) {
		d.Fail("invalid record of jobs in transit")
	}
}
