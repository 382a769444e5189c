package jobs

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/fsm/internal/replication"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/value"
)

// A Table is a kind of what is kept. Its letter is part of the encoding.
type Table byte

const (
	Delayed Table = 'd' // elements by job name, until they are added
	Seen    Table = 's' // IDs that QUEUE ADD was given, while they are not added again
	Taken   Table = 't' // elements by job name, until the lease ends
	tried   Table = 'u' // how often an element in the list was taken, by its hash
)

const (
	// TriedTime is how long an element's tries are remembered while it is in the list, in
	// milliseconds. Plain pops leave them behind.
	TriedTime = 24 * 60 * 60 * 1000
	// MaxTried is how many elements of a list have their tries remembered, from level 5 on. Each pins memory, also once it is gone.
	MaxTried = 100_000
	// UsedTime is how long it is remembered that a list was used with leases, in milliseconds.
	// While the list has jobs that is not forgotten.
	UsedTime = 10 * 60 * 1000
	// jobAgain is when to try again if a job cannot return, since its key has another type.
	jobAgain = 60 * 1000
	// Work is the most steps of a change in a table, without reading names.
	Work = cost.Lookup + cost.Insert + cost.Rank
)

// usedName is a field of tried that says that workers use leases for the list. No element
// has this name there.
const usedName = ""

func (t Table) key(list []byte) []byte { return append([]byte{byte(t)}, list...) }

// IsTable reports whether a key of a hidden database holds what belongs there.
func IsTable(key string, o *keyspace.Object) bool {
	h, ok := o.Value().(*value.ExpiringHash)
	return ok && key != "" && strings.IndexByte("dstu", key[0]) >= 0 && h.Due.Size() == h.Size() && o.ExpireAt() == 0
}

// A Job is what is known of an element that is out of its list. It is in the job's name, so
// that a table holds the element as it is and nothing is copied.
type Job struct {
	Tries int64 // how often it was taken
	Most  int64 // how often it may be taken, 0 for any number
}

func (j Job) name(unique string) string {
	return unique + "-" + num.Format(j.Tries) + "-" + num.Format(j.Most)
}

// Of returns the job that a name describes.
func Of(name string) (j Job) {
	parts := strings.Split(name, "-")
	if n := len(parts); n > 2 {
		j.Tries, _ = num.Parse([]byte(parts[n-2]))
		j.Most, _ = num.Parse([]byte(parts[n-1]))
	}
	return j
}

// Dead reports whether the job may not be taken again.
func (j Job) Dead() bool { return j.Most > 0 && j.Tries >= j.Most }

// TableOf returns a table of a list, or nil if it has nothing. It must not be changed.
func TableOf(tx *exec.Tx, t Table, list []byte) *value.ExpiringHash {
	tx.Charge(cost.Lookup + cost.Made(len(list)))
	if o := tx.Keyspace().DBs.At(keyspace.JobsDB + tx.DB).Get(t.key(list)); o != nil {
		return o.Value().(*value.ExpiringHash)
	}
	return nil
}

// Count returns how many jobs a table of a list has. It charges no steps.
func Count(tx *exec.Tx, t Table, list []byte) int {
	if o := tx.Keyspace().DBs.At(keyspace.JobsDB + tx.DB).Get(t.key(list)); o != nil {
		return o.Length()
	}
	return 0
}

// FirstTable returns the first table that a list has of those that say that it is used with
// leases, or 0.
func FirstTable(tx *exec.Tx, list []byte) Table {
	for _, t := range [...]Table{tried, Taken, Delayed} {
		if TableOf(tx, t, list) != nil {
			return t
		}
	}
	return 0
}

// Find returns a field of a table.
func Find(tx *exec.Tx, t Table, list []byte, name string) (f value.Field, ok bool) {
	tx.Charge(cost.Made(len(name)))
	h := TableOf(tx, t, list)
	if h == nil {
		return f, false
	}
	tx.Charge(h.Search(len(name)))
	return h.Field(name)
}

// SeenID reports whether QUEUE ADD was given an ID whose window has not ended. A backlog can keep
// the ID in its table for longer.
func SeenID(tx *exec.Tx, list []byte, id string) bool {
	_, found := Find(tx, Seen, list, id)
	if !found || !tx.Has(level.QueueIDWindow) {
		return found
	}
	until, _ := TableOf(tx, Seen, list).Due.Score(id)
	return int64(until) > tx.Now
}

// Put sets a field of a table and its deadline, in milliseconds since 1970.
func Put(tx *exec.Tx, t Table, list []byte, name, element string, at int64) {
	k, key := tx.Keyspace().DBs.Open(keyspace.JobsDB+tx.DB), t.key(list)
	h := value.NewExpiringHash(value.NewHash(tx.Epoch()))
	o := k.Get(key)
	if o != nil {
		h = tx.Keyspace().Own(k, key, o).Value().(*value.ExpiringHash)
	}
	h.Put(name, element)
	timeJob(tx, h, name, at)
	if o == nil {
		tx.Keyspace().Put(k, key, keyspace.New(keyspace.Hash, h))
		if t != Seen {
			tx.NoteLeased(list)
		}
	}
}

// Retime changes the deadline of a field of a table, which must be there. It does not load the job.
func Retime(tx *exec.Tx, t Table, list []byte, name string, at int64) {
	k, key := tx.Keyspace().DBs.Open(keyspace.JobsDB+tx.DB), t.key(list)
	timeJob(tx, tx.Keyspace().Own(k, key, k.Get(key)).Value().(*value.ExpiringHash), name, at)
}

func timeJob(tx *exec.Tx, h *value.ExpiringHash, name string, at int64) {
	tx.NewDeadlines().Jobs++
	h.Due.Put(name, float64(min(max(at, 1), value.MaxFieldDeadline))) // 0 is no deadline
}

// Drop removes a field of a table, which must be there.
func Drop(tx *exec.Tx, t Table, list []byte, name string) {
	k, key := tx.Keyspace().DBs.Open(keyspace.JobsDB+tx.DB), t.key(list)
	o := tx.Keyspace().Own(k, key, k.Get(key))
	h := o.Value().(*value.ExpiringHash)
	if h.Remove(name); h.Size() == 0 {
		tx.Keyspace().Drop(k, string(key), o)
	}
}

// LeaseName returns a name that no lease had before. If leases end at the same time, those
// with a lower rank return first, so the job with the highest one is the next to be taken.
func LeaseName(tx *exec.Tx, j Job, rank int) string {
	return j.name(fmt.Sprintf("%06d-%s", rank, strconv.FormatInt(int64(tx.Random(1<<62)), 36)))
}

// Delay keeps an element that is added to the list later. Jobs that are due at the same time
// come in the order of their names.
func Delay(tx *exec.Tx, list []byte, j Job, element string, at int64) {
	n := 0
	if h := TableOf(tx, Delayed, list); h != nil {
		n = h.Size()
	}
	MarkUsed(tx, list)
	for {
		name := j.name(fmt.Sprintf("%013d-%07d", tx.Now, n))
		if _, taken := Find(tx, Delayed, list, name); !taken {
			tx.Charge(Work)
			Put(tx, Delayed, list, name, element, at)
			return
		}
		n++
	}
}

// Requeue puts a job into its list: at the front, where jobs are added, or at the end, where
// they are taken. A dead one goes to the list of those. It reports false if it cannot, since
// the key has another type.
func Requeue(tx *exec.Tx, list []byte, j Job, element string, front bool) bool {
	if j.Dead() {
		list, j, front = append(list[:len(list):len(list)], exec.DeadSuffix...), Job{}, true
	}
	d, fail := exec.Change[*value.List](tx, list, keyspace.List)
	if fail.IsError() {
		return false
	}
	d.Push(element, front)
	tx.PropagatePush(list, element, front)
	tx.Notify(notify.List, notify.Pushed(front), list)
	if j.Tries > 0 {
		rememberTries(tx, list, element, j.Tries)
	}
	return true
}

// triedName returns the name of an element in tried. Equal elements share one, and so do
// long ones with the same start.
func triedName(tx *exec.Tx, element string) string {
	element = element[:min(len(element), 16<<10)]
	tx.Charge(cost.Read(len(element)))
	return strconv.FormatUint(xxhash.Sum64String(element), 36)
}

// MarkUsed notes that a list is used with leases, for UsedTime or a little less, so that most calls
// change nothing.
func MarkUsed(tx *exec.Tx, list []byte) {
	if h := TableOf(tx, tried, list); h != nil {
		if until, ok := h.Due.Score(usedName); ok && int64(until) > tx.Now+UsedTime*9/10 {
			return
		}
	}
	tx.Charge(Work)
	Put(tx, tried, list, usedName, "", tx.Now+UsedTime)
}

func rememberTries(tx *exec.Tx, list []byte, element string, tries int64) {
	tx.Charge(Work)
	name := triedName(tx, element)
	if old, ok := Find(tx, tried, list, name); ok {
		n, _ := num.Parse([]byte(old.Value()))
		tries = max(tries, n)
	}
	Put(tx, tried, list, name, num.Format(tries), tx.Now+TriedTime)
	if tx.Has(level.PinnedGrowth) && Count(tx, tried, list) > MaxTried {
		forgetOldest(tx, list)
	}
}

func forgetOldest(tx *exec.Tx, list []byte) {
	tx.Charge(Work)
	due := &TableOf(tx, tried, list).Due
	name := due.At(0).Member
	if name == usedName {
		name = due.At(1).Member
	}
	Drop(tx, tried, list, name)
}

// RecallTries returns how often an element was taken before, and forgets it.
func RecallTries(tx *exec.Tx, list []byte, element string) int64 {
	name := triedName(tx, element)
	f, ok := Find(tx, tried, list, name)
	if !ok {
		return 0
	}
	n, _ := num.Parse([]byte(f.Value()))
	Drop(tx, tried, list, name)
	return n
}

// Due does what is due for a field of a table, and returns the size of the element that it has loaded.
func Due(tx *exec.Tx, t Table, list []byte, name string) (loaded int) {
	if tx.Propagating() {
		r := tx.Recorder()
		r.Use(tx.DB)
		start := r.Mark()
		defer func() {
			r.Insert(start, replication.NoteWords, replication.NoteDue, r.Since(start), tx.Now, t.key(list), name)
			if !tx.FromPrimary { // else it is within a request
				r.Seal(start)
			}
		}()
	}
	if o := tx.Get(list); t == tried && name == usedName && o != nil && o.Kind == keyspace.List {
		Retime(tx, t, list, name, tx.Now+UsedTime)
		return 0
	}
	element, _ := TableOf(tx, t, list).Get(name)
	if (t == Taken || t == Delayed) && !Requeue(tx, list, Of(name), element, t == Delayed) {
		Retime(tx, t, list, name, tx.Now+jobAgain)
	} else {
		Drop(tx, t, list, name)
	}
	return len(element)
}
