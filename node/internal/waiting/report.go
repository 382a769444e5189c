package waiting

import (
	"context"
	"errors"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/codec"
	"github.com/trivetdb/trivet/node/internal/task"
)

// A follower of f45931dc reports its blocked clients to the leader, and has them try only when that says so. During a rolling
// upgrade this version says so at once, and again after each attempt in vain, so these clients poll.

// pollPause is the time between two attempts of such clients, unless new ones come.
const pollPause = 50 * time.Millisecond

// Parts of that version's messages.
const (
	waiterCame     = 'm'
	waiterLeft     = 'l'
	accepted       = 't'
	hasDestination = 0x80
)

// AnswerReport answers such a report.
func AnswerReport(ctx context.Context, report []byte) ([]byte, error) {
	d := codec.Decoder{Rest: report}
	skipNumbers(&d, 2) // the origin
	d.Bytes()          // its address
	skipNumbers(&d, 4) // what keeps the two sides in step
	var wakeups []byte
	count, came := uint64(0), false
	for changes := d.Uvarint(); changes > 0 && !d.Bad; changes-- {
		kind, id, wakeup := d.Byte(), d.Uvarint(), d.Uvarint()
		first := uint64(0) // 1 for an attempt that fails at a key of another type
		if kind == waiterCame {
			came, first = true, 1
			skipWait(&d)
		}
		if kind != waiterLeft {
			count++
			wakeups = codec.AppendUvarints(wakeups, id, wakeup+1, 0, first)
		}
	}
	if d.Bad {
		return nil, errors.New("malformed report of blocked clients")
	}
	if count > 0 && !came {
		_ = task.Sleep(ctx, pollPause) // a caller that has gone reads no answer
	}
	answer := codec.AppendUvarints([]byte{accepted}, 0, count)
	return append(append(answer, wakeups...), 0), nil
}

func skipWait(d *codec.Decoder) {
	skipNumbers(d, 3)
	d.Byte() // the database
	kind := d.Byte()
	if kind&hasDestination != 0 {
		d.Bytes()
	}
	for keys := d.Uvarint(); keys > 0 && !d.Bad; keys-- {
		d.Bytes()
	}
	if fsm.WaitKind(kind) == fsm.WaitGroup {
		d.Bytes()
		d.Uvarint()
	}
}

func skipNumbers(d *codec.Decoder, n int) {
	for range n {
		d.Uvarint()
	}
}
