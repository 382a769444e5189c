package link

import (
	"bytes"
	"cmp"
	"fmt"

	"github.com/trivetdb/trivet/fsm/internal/replication"
	"github.com/trivetdb/trivet/fsm/num"
)

// A Block describes a command or transaction of a trivet's stream.
type Block struct {
	Size  int
	Time  int64  // if it marks one, in milliseconds since 1970. All before the first mark of a second is older.
	Event string // describes a flush or a purge; it has users' text
	Flush bool   // the event concerns a whole database
	// Changes is false if the block only marks the time.
	Changes bool
}

// manyKeys is how many one request deletes for that to be an event. RQ, BullMQ and asynq purge so.
const manyKeys = 100

// A BlockReader reads whole blocks. The zero value is ready.
type BlockReader struct {
	// Each may be set, and is given the commands that a standby would run. It must not keep them.
	Each func(db int, args [][]byte)

	args    [][]byte
	db      int
	skipped int64 // commands to come that a note has replaced
}

// visit passes a command on to Each.
func (r *BlockReader) visit(args [][]byte) {
	const skippedAt, commandAt = 4, 9 // in a note
	switch name := string(args[0]); {
	case name == "SELECT":
		db, _ := num.Parse(args[len(args)-1])
		r.db = int(db)
	case r.Each == nil, name == "MULTI", name == "EXEC":
	case r.skipped > 0:
		r.skipped--
	case carries(args, replication.TryScript):
		r.Each(r.db, args[len(replication.TryWords):])
	case !carries(args, replication.NoteScript):
		r.Each(r.db, args)
	case len(args) > skippedAt+1 && !isMark(args):
		if r.skipped, _ = num.Parse(args[skippedAt]); len(args) > commandAt {
			r.Each(r.db, args[commandAt:])
		}
	}
}

// isMark reports whether a command marks the time.
func isMark(args [][]byte) bool {
	return len(args) >= 5 && carries(args, replication.NoteScript) && string(args[3]) == replication.NoteTime
}

// isFraming reports whether a command only says how others are to be run.
func isFraming(args [][]byte) bool {
	name := string(args[0])
	return name == "SELECT" || name == "MULTI" || name == "EXEC"
}

// Next describes the block at the start of b.
func (r *BlockReader) Next(b []byte) (block Block, err error) {
	deletions, first := 0, []byte(nil)
	for inMulti := false; block.Size == 0 || inMulti; {
		var size int
		if r.args, size, err = readCommand(r.args[:0], b[block.Size:]); size == 0 {
			return block, cmp.Or(err, errStreamCut)
		}
		block.Size += size
		r.visit(r.args)
		block.Changes = block.Changes || !isMark(r.args) && !isFraming(r.args)
		switch last := r.args[len(r.args)-1]; string(r.args[0]) {
		case "MULTI", "EXEC":
			inMulti = string(r.args[0]) == "MULTI"
		case "DEL", "UNLINK":
			if deletions += len(r.args) - 1; first == nil && deletions > 0 {
				first = r.args[1]
			}
		case "EVAL":
			if isMark(r.args) {
				block.Time, _ = noteClock(r.args[4])
			}
		case "PING":
			if text, ok := bytes.CutPrefix(last, []byte(replication.FlushEvent)); ok {
				block.Event, block.Flush = string(text), true
			} else if text, ok := bytes.CutPrefix(last, []byte(replication.PurgeEvent)); ok && !block.Flush {
				block.Event = string(text)
			}
		}
	}
	if block.Event == "" && deletions >= manyKeys {
		block.Event = fmt.Sprintf("DEL of up to %d keys at once: %.200s", deletions, first)
	}
	return block, nil
}
