package model

import (
	"cmp"
	"encoding/binary"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// A Restorer says how a library's jobs come back. The zero value puts whole jobs back where they were, and tells them apart
// by their text.
type Restorer struct {
	ByID      bool     // the decoder finds an ID that outlasts a retry
	ReusesIDs bool     // an application's own ID may serve several jobs
	ByKeys    bool     // only the counters are known
	Counters  []string // follow the queue's prefix in the keys that number its jobs
	// Prepare runs before the first job.
	Prepare func(p *Pass, q *Queue) error
	// Sources replaces the queue's places.
	Sources func(c *wire.Client, q *Queue, state State) (place.Place, error)
	// Identify replaces the decoder for ByID, and Data returns the command that stores what an element refers to.
	Identify func(c *wire.Client, q *Queue, element string) string
	Data     func(c *wire.Client, q *Queue, element string) ([]string, error)
	// More returns waiting jobs that the queue's places lack.
	More func(c *wire.Client, q *Queue) (place.Place, error)
	// Registers returns the command after which More has a sorted set, and nil for a key that it never has.
	Registers func(q *Queue, key string) []string
	// Foreign reports whether a job in one of those that is named OfAllQueues is another queue's.
	Foreign func(then *wire.Client, q *Queue, id string) (bool, error)
	// Put returns the commands that list a job, or none if it is another queue's.
	Put func(p *Pass, q *Queue, j OldJob) (Decision, error)

	// Transient reports whether a key, or its field, must not come back.
	Transient func(key, field string) bool
	// Carries reports whether a command during a period stores something that the period's jobs need.
	Carries func(command string, key []byte, ownDB bool) bool

	// These find queues that the recognizer misses. They leave the library and the database to their caller.
	Keyless bool // a queue has no key while it is empty
	// Unbound reports whether only a queue's jobs tell its layout, and Find looks at those.
	Unbound func(e Entry) bool
	Find    func(c *wire.Client, name string) (Entry, bool, error)
	// Unlisted returns the other queues of a database. They replace known ones with the same Key.
	Unlisted func(c *wire.Client, known []Queue) ([]Entry, error)
	// Assume returns the queue that an unknown name is taken for.
	Assume func(c *wire.Client, name string) Entry
	// QueueAt returns the queue with a name or key, if a job that is added shows it.
	QueueAt func(name string, a Addition) (Entry, bool)

	// The rest is for libraries that keep each job in a hash. Keys returns that first.
	Keys func(q *Queue, id string) []string
	// StampField tells the job from another with the same ID, after Stamp if there is one.
	StampField string
	Stamp      func(value string) string
	// TTLField is set in a job that may expire before it has run. If there is such a field, other deadlines are left from an earlier job.
	TTLField string
	// Requeued reports whether a job that is still listed as ended was enqueued again.
	Requeued func(c *wire.Client, q *Queue, id string) bool
	// Rename returns an ID for a job whose own was reused, or "".
	Rename func(then *wire.Client, key, id, stamp string) string
	// Prefix begins only keys of the queue. Those that are not a job's are left out of a database's restore.
	Prefix func(q *Queue) string
}

// Stores reports whether each job has keys of its own.
func (r *Restorer) Stores() bool { return r.Keys != nil }

// OfAllQueues is the part of a source that has the jobs of other queues too.
const OfAllQueues = "\x00all"

// An Addition is a job that is pushed or scheduled at a key.
type Addition struct {
	Key, Job string
	LastHash string // the key of the last HSET before it
}

// A Pass reads an earlier state of a database, and compares or changes the present one.
type Pass struct {
	Then, Now *wire.Client
	DB        int
	Writes    bool
	Handled   map[uint64]bool // the keys and members that belong to queues; nil unless keys are restored
}

// Handle notes a key, or a key and a member, as a queue's.
func (p *Pass) Handle(words ...string) {
	if p.Handled != nil {
		p.Handled[Fingerprint(words...)] = true
	}
}

// An OldJob is an element of the earlier state.
type OldJob struct {
	place.Element
	State   State
	From    place.Source
	Present JobCounts // the jobs that its queue has now
}

// Back returns the command that adds the job to the end of where it was.
func (j OldJob) Back() []any {
	switch j.Holder {
	case place.FromSorted:
		return []any{"ZADD", j.From.Key, "NX", place.FormatScore(j.At), j.Text}
	case place.FromFront:
		return []any{"RPUSH", j.From.Key, j.Text}
	}
	return []any{"LPUSH", j.From.Key, j.Text}
}

// JobCounts has how many unfinished jobs of each identity there are.
type JobCounts map[uint64]int32

// A Decision has commands, or else says why there are none.
type Decision struct {
	Guards                    []Guard
	Commands                  [][]any
	Present, Expired, Renamed bool
	Hollow                    bool // the job was listed, but had no data
	Conflict                  string
	Parts                     []ChordPart
	Gone                      []string // the keys of jobs that this one waits for, and that have ended since
	FormerParent              string   // the key of a job that has stopped waiting for this one
}

func Doing(commands ...[]any) (Decision, error) { return Decision{Commands: commands}, nil }

// A Guard is a read whose reply must not have changed.
type Guard struct {
	Reply   string
	Command []any
}

// A ChordPart is a result that a chord waits for, and that a job or one that follows it will give.
type ChordPart struct {
	Chord string
	Index int
	// Lacks returns how many parts of the chord are neither queued nor finished, and how many it has.
	Lacks func(queued map[int]bool) (missing, size int, _ error)
}

func Fingerprint(words ...string) uint64 {
	h := xxhash.New()
	for _, word := range words {
		h.Write(binary.AppendUvarint(nil, uint64(len(word))))
		h.WriteString(word)
	}
	return h.Sum64()
}

// Unlist returns the commands that remove an earlier copy of what others push.
func Unlist(commands [][]any) (all [][]any) {
	for _, c := range commands {
		if from := map[any]int{"LPUSH": -1, "RPUSH": 1}[c[0]]; from != 0 {
			all = append(all, []any{"LREM", c[1], from, c[2]})
		}
	}
	return all
}

func HasPassed(deadline int64) bool { return deadline > 0 && deadline <= time.Now().UnixMilli() }

// IDIn returns the ID that an element has. That of a running job may have more.
func (q *Queue) IDIn(c *wire.Client, state State, e place.Element) string {
	if q.Lib.Restorer.Stores() && state != Running {
		return e.Text
	}
	j := Job{State: state}
	q.Lib.Decode(c, q, e, &j)
	return cmp.Or(j.ID, e.Text)
}
