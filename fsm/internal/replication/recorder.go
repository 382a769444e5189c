package replication

import (
	"strconv"

	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/resp"
)

// A Recorder encodes the effects of one entry for the feed.
type Recorder struct {
	tape
	room int // the most that the tape may hold
	recorded
	from Feed // see Effects

	Lossy    bool           // the running command's effects lose something that a standby has to keep
	Collects bool           // Changed is wanted
	Changed  []keyspace.Key // by the running command
}

// recorded is the part of a recorder that a rollback restores.
type recorded struct {
	commands int32  // without SELECT
	stale    int32  // bytes at the start of the tape that belong to a feed which was replaced
	db       uint16 // selected, plus one; 0 for none
	ending   ending
}

// An ending says whether the feed ends with the entry.
type ending uint8

const (
	goesOn     ending = iota
	handedOver        // the cluster follows a primary now, which may be a former replica
	cutOff            // the entry's effects are unknown, so replicas need a full sync
)

// A Mark is a position in a recorder.
type Mark struct {
	size int
	recorded
}

// Limits of an entry's effects, which get an eighth of the smallest member's memory.
const (
	MinEffectRoom = 80 << 20
	maxEffectRoom = 160 << 20
)

// Begin is called at the start of an entry. It ends a feed that has had no replica for long.
func (r *Recorder) Begin(f *Feed, now int64, nodeMemory int) {
	if f.ID != "" && now-f.keptAt > FeedLife {
		*f = Feed{}
	}
	r.reset()
	r.recorded, r.room = recorded{}, min(max(nodeMemory/8, MinEffectRoom), maxEffectRoom)
}

// End advances the feed at the end of an entry.
func (r *Recorder) End(f *Feed, l *Link) {
	if r.ending == cutOff {
		r.buf, r.lost, r.stale = nil, 0, 0
	}
	r.from = *f
	f.Offset += int64(r.size() - int(r.stale))
	if r.ending == handedOver && l.Addr != "" && l.ID == "" && !l.Loading {
		l.Position = f.Position
	}
	if r.ending != goesOn {
		*f = Feed{}
	}
}

// Effects returns those of the last entry.
func (r *Recorder) Effects() Effects {
	if r.lost > 0 {
		return Effects{r.from, nil, true}
	}
	return Effects{r.from, r.buf[r.stale:], r.ending != goesOn}
}

// CutOff ends the feed with this entry, whose effects are unknown.
func (r *Recorder) CutOff() { r.ending = cutOff }

// Restart says that a new feed begins here. The entry's earlier effects are not part of it.
func (r *Recorder) Restart() { r.stale, r.db = int32(r.size()), 0 }

// HandOver ends the feed with this entry, since the cluster begins to follow a primary.
func (r *Recorder) HandOver() { r.ending = max(r.ending, handedOver) }

// Since returns how many commands were recorded since m.
func (r *Recorder) Since(m Mark) int64 { return int64(r.commands - m.commands) }

// Unchanged reports whether nothing has happened since m.
func (r *Recorder) Unchanged(m Mark) bool { return r.recorded == m.recorded }

// Mark returns the present position.
func (r *Recorder) Mark() Mark { return Mark{r.size(), r.recorded} }

// Drop forgets what was recorded since m.
func (r *Recorder) Drop(m Mark) {
	r.truncate(m.size)
	r.recorded, r.Collects = m.recorded, false
}

// Fits reports whether so many more bytes can be recorded. If not, the feed ends.
func (r *Recorder) Fits(bytes int) bool {
	if r.size()+bytes > r.room {
		r.ending = cutOff
	}
	return r.ending != cutOff
}

// Use selects a database. Each entry begins with that, so a replica can start at any.
func (r *Recorder) Use(db int) {
	if r.db != uint16(db+1) {
		r.db = uint16(db + 1)
		r.add([]any{"SELECT", int64(db)})
	}
}

// Add records a command. Words are strings, byte slices, slices of these, or int64.
func (r *Recorder) Add(db int, words ...any) {
	if _, size := measureWords(words); r.Fits(size) {
		r.Use(db)
		r.add(words)
		r.commands++
	}
}

// Insert records a command ahead of those since m.
func (r *Recorder) Insert(m Mark, words ...any) {
	if _, size := measureWords(words); r.Fits(size) {
		r.insert(m.size, words)
		r.commands++
	}
}

const wordOverhead = 16 // the most bytes that frame a word

// Seal makes the commands since m a transaction, if they are several.
func (r *Recorder) Seal(m Mark) {
	if r.commands > m.commands+1 {
		r.insert(m.size, []any{"MULTI"})
		r.add([]any{"EXEC"})
	}
}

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
			for _, b := range w {
				size += len(b)
			}
			args += len(w)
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

// AppendCommand appends a command in RESP. See Recorder.Add for the words.
func AppendCommand(dst []byte, words []any) []byte {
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

// An unknown command would abort the transaction that it is in. So two scripts carry what Redis 7.2 does
// not know. trivet recognizes them by their text.
const (
	// TryScript runs its arguments as a command, if the replica can.
	TryScript = "redis.pcall(unpack(ARGV))"
	// NoteScript does nothing. Its arguments are for a standby.
	NoteScript = "-- trivet"
)

var (
	TryWords  = []string{"EVAL", TryScript, "0"}
	NoteWords = []string{"EVAL", NoteScript, "0"}
)

// The notes, with their arguments. A standby skips the next so many commands, which are for Redis.
const (
	NoteTime = "TIME" // time; in a standby's feed, from level 5, also its Link.AsOf
	NoteRun  = "RUN"  // skipped, time, Tx.NoExpiry, random state, typed arguments, command...
	NoteCut  = "CUT"  // the same with Tx.Cut after the time; from level 5
	NoteDue  = "DUE"  // skipped, time, table, job
)

// A PING whose argument begins with one of these describes its block. Every replica ignores it.
const (
	FlushEvent = "trivet flush: "
	PurgeEvent = "trivet purge: "
)

// Collect notes that the running command changes a key.
func (r *Recorder) Collect(db int, key string) {
	if k := (keyspace.Key{DB: db, Name: key}); len(r.Changed) == 0 || r.Changed[len(r.Changed)-1] != k {
		r.Changed = append(r.Changed, k)
	}
}
