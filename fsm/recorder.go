package fsm

import (
	"slices"
	"strconv"

	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/resp"
)

// A recorder encodes the effects of one entry for the feed. It is a part of the outbox.
type recorder struct {
	buf  []byte
	room int // the most that buf may hold
	recorded
	from Feed // see Effects

	inexact  bool           // the running command's effects lose something that a standby has to keep
	collects bool           // changed is wanted
	changed  []keyspace.Key // by the running command
}

// recorded is the part of a recorder that a rollback restores.
type recorded struct {
	commands int32 // in buf, without SELECT
	db       uint8 // selected in buf, plus one; 0 for none
	ending   ending
}

// An ending says whether the feed ends with the entry.
type ending uint8

const (
	goesOn     ending = iota
	handedOver        // the cluster follows a primary now, which may be a former replica
	cutOff            // the entry's effects are unknown, so replicas need a full sync
)

// An effectMark is a position in a recorder.
type effectMark struct {
	size int
	recorded
}

// Limits of an entry's effects, which get an eighth of the smallest member's memory.
const (
	minEffectRoom  = 80 << 20
	maxEffectRoom  = 160 << 20
	keptEffectRoom = 1 << 20
)

func (r *recorder) reset(nodeMemory int) {
	if r.buf = r.buf[:0]; cap(r.buf) > keptEffectRoom {
		r.buf = nil
	}
	r.recorded, r.room = recorded{}, min(max(nodeMemory/8, minEffectRoom), maxEffectRoom)
}

func (r *recorder) mark() effectMark { return effectMark{len(r.buf), r.recorded} }

func (r *recorder) drop(m effectMark) {
	r.buf, r.recorded, r.collects = r.buf[:m.size], m.recorded, false
}

// fits reports whether so many more bytes can be recorded. If not, the feed ends.
func (r *recorder) fits(bytes int) bool {
	if len(r.buf)+bytes > r.room {
		r.ending = cutOff
	}
	return r.ending != cutOff
}

// use selects a database. Each entry begins with that, so a replica can start at any.
func (r *recorder) use(db int) {
	if r.db != uint8(db+1) {
		r.db = uint8(db + 1)
		r.buf = appendCommand(r.buf, []any{"SELECT", int64(db)})
	}
}

// add records a command. Words are strings, byte slices, slices of these, or int64.
func (r *recorder) add(db int, words ...any) {
	if _, size := measureWords(words); r.fits(size) {
		r.use(db)
		r.buf = appendCommand(r.buf, words)
		r.commands++
	}
}

// insert records a command ahead of those since m.
func (r *recorder) insert(m effectMark, words ...any) {
	if _, size := measureWords(words); r.fits(size) {
		r.buf = slices.Insert(r.buf, m.size, appendCommand(nil, words)...)
		r.commands++
	}
}

const (
	wireMulti = "*1\r\n$5\r\nMULTI\r\n"
	wireExec  = "*1\r\n$4\r\nEXEC\r\n"
)

// seal makes the commands since m a transaction, if they are several.
func (r *recorder) seal(m effectMark) {
	if r.commands > m.commands+1 {
		r.buf = append(slices.Insert(r.buf, m.size, []byte(wireMulti)...), wireExec...)
	}
}

// wordOverhead is the most bytes that frame a word.
const wordOverhead = 16

// measureWords returns the number of arguments, and about the size of their encoding.
func measureWords(words []any) (args, size int) {
	for _, word := range words {
		switch w := word.(type) {
		case []string:
			for _, s := range w {
				size += len(s)
			}
			args += len(w)
		case [][]byte:
			args, size = args+len(w), size+limits.ArgBytes(w)
		case string:
			args, size = args+1, size+len(w)
		case []byte:
			args, size = args+1, size+len(w)
		default:
			args++
		}
	}
	return args, size + args*wordOverhead
}

func appendCommand(dst []byte, words []any) []byte {
	args, _ := measureWords(words)
	dst = appendLength(dst, '*', args)
	for _, word := range words {
		switch w := word.(type) {
		case []string:
			for _, s := range w {
				dst = appendWord(dst, s)
			}
		case [][]byte:
			for _, b := range w {
				dst = appendWord(dst, b)
			}
		case string:
			dst = appendWord(dst, w)
		case []byte:
			dst = appendWord(dst, w)
		case int64:
			var digits [20]byte
			dst = appendWord(dst, strconv.AppendInt(digits[:0], w, 10))
		default:
			panic("a word of an effect has an unknown type")
		}
	}
	return dst
}

func appendLength(dst []byte, mark byte, n int) []byte {
	return append(strconv.AppendInt(append(dst, mark), int64(n), 10), '\r', '\n')
}

func appendWord[S string | []byte](dst []byte, word S) []byte {
	return append(resp.AppendLong(appendLength(dst, '$', len(word)), word), '\r', '\n')
}

// emit records an effect in the selected database, if the feed is on.
func (tx *Tx) emit(words ...any) {
	if tx.st.feed.on() {
		tx.st.effects.add(tx.db, words...)
	}
}

// maxEffectItems is how many members, fields or IDs one effect names.
const maxEffectItems = 1000

// emitEach records a command for each run of items, which follow its words.
func (tx *Tx) emitEach(items []string, words ...any) {
	for some := range slices.Chunk(items, maxEffectItems) {
		tx.emit(append(words[:len(words):len(words)], some)...)
	}
}

// An unknown command would abort the transaction that it is in. So two scripts carry what Redis 7.2 does
// not know. trivet recognizes them by their text.
const (
	// tryScript runs its arguments as a command, if the replica can.
	tryScript = "redis.pcall(unpack(ARGV))"
	// noteScript does nothing. Its arguments are for a standby.
	noteScript = "-- trivet"
)

var (
	tryWords  = []string{"EVAL", tryScript, "0"}
	noteWords = []string{"EVAL", noteScript, "0"}
)

// The notes, with their arguments. A standby skips the next so many commands, which are for Redis.
const (
	noteTime = "TIME" // time
	noteRun  = "RUN"  // skipped, time, timeless, random state, typed arguments, command...
	noteDue  = "DUE"  // skipped, time, table, job
)
