package fsm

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

// The commands of QUEUE take jobs out of lists for a while, see docs/leases.md. What is out
// of its list is in a hidden database, one for each that SELECT reaches. There a list has a
// hash for each jobTable, under the table's letter and its own key. All fields of these hashes
// have deadlines, so removeDue finds what is due.

// A jobTable is a kind of what is kept. Its letter is part of the encoding.
type jobTable byte

const (
	jobsDelayed jobTable = 'd' // elements by job name, until they are added
	jobsSeen    jobTable = 's' // IDs that QUEUE ADD was given, while they are not added again
	jobsTaken   jobTable = 't' // elements by job name, until the lease ends
	jobsTried   jobTable = 'u' // how often an element in the list was taken, by its hash
)

const (
	// triedTime is how long an element's tries are remembered while it is in the list, in
	// milliseconds. Plain pops leave them behind.
	triedTime = 24 * 60 * 60 * 1000
	// usedTime is how long it is remembered that a list was used with leases, in milliseconds.
	// While the list has jobs that is not forgotten.
	usedTime = 10 * 60 * 1000
	// jobAgain is when to try again if a job cannot return, since its key has another type.
	jobAgain = 60 * 1000
	// jobWork is the most steps of a change in a table, without reading names.
	jobWork = cost.Lookup + cost.Insert + cost.Rank
)

// usedName is a field of jobsTried that says that workers use leases for the list. No element
// has this name there.
const usedName = ""

// deadSuffix makes the key of the list for dead jobs.
const deadSuffix = ":dead"

func (t jobTable) key(list []byte) []byte { return append([]byte{byte(t)}, list...) }

// isJobTable reports whether a key of a hidden database holds what belongs there.
func isJobTable(key string, o *keyspace.Object) bool {
	h, ok := o.Value().(*value.ExpiringHash)
	return ok && key != "" && strings.IndexByte("dstu", key[0]) >= 0 && h.Due.Size() == h.Size() && o.ExpireAt() == 0
}

// A job is what is known of an element that is out of its list. It is in the job's name, so
// that a table holds the element as it is and nothing is copied.
type job struct {
	tries int64 // how often it was taken
	most  int64 // how often it may be taken, 0 for any number
}

func (j job) name(unique string) string {
	return unique + "-" + num.Format(j.tries) + "-" + num.Format(j.most)
}

func jobOf(name string) (j job) {
	parts := strings.Split(name, "-")
	if n := len(parts); n > 2 {
		j.tries, _ = num.Parse([]byte(parts[n-2]))
		j.most, _ = num.Parse([]byte(parts[n-1]))
	}
	return j
}

// dead reports whether the job may not be taken again.
func (j job) dead() bool { return j.most > 0 && j.tries >= j.most }

// tableOf returns a table of a list, or nil if it has nothing. It must not be changed.
func tableOf(tx *exec.Tx, t jobTable, list []byte) *value.ExpiringHash {
	tx.Charge(cost.Lookup + cost.Made(len(list)))
	if o := tx.Keyspace().DBs[keyspace.JobsDB+tx.DB].Get(t.key(list)); o != nil {
		return o.Value().(*value.ExpiringHash)
	}
	return nil
}

// firstTable returns the first table that a list has of those that say that it is used with
// leases, or 0.
func firstTable(tx *exec.Tx, list []byte) jobTable {
	for _, t := range [...]jobTable{jobsTried, jobsTaken, jobsDelayed} {
		if tableOf(tx, t, list) != nil {
			return t
		}
	}
	return 0
}

// findJob returns a field of a table.
func findJob(tx *exec.Tx, t jobTable, list []byte, name string) (f value.Field, ok bool) {
	tx.Charge(cost.Made(len(name)))
	h := tableOf(tx, t, list)
	if h == nil {
		return f, false
	}
	tx.Charge(h.Search(len(name)))
	return h.Field(name)
}

// seenID reports whether QUEUE ADD was given an ID whose window has not ended. A backlog can keep
// the ID in its table for longer.
func seenID(tx *exec.Tx, list []byte, id string) bool {
	_, found := findJob(tx, jobsSeen, list, id)
	if !found || !tx.Has(level.QueueIDWindow) {
		return found
	}
	until, _ := tableOf(tx, jobsSeen, list).Due.Score(id)
	return int64(until) > tx.Now
}

// putJob sets a field of a table and its deadline, in milliseconds since 1970.
func putJob(tx *exec.Tx, t jobTable, list []byte, name, element string, at int64) {
	k, key := &tx.Keyspace().DBs[keyspace.JobsDB+tx.DB], t.key(list)
	h := value.NewExpiringHash(value.NewHash(tx.Epoch()))
	o := k.Get(key)
	if o != nil {
		h = tx.Keyspace().Own(k, key, o).Value().(*value.ExpiringHash)
	}
	h.Put(name, element)
	timeJob(tx, h, name, at)
	if o == nil {
		tx.Keyspace().Put(k, key, keyspace.New(keyspace.Hash, h))
	}
}

// retimeJob changes the deadline of a field of a table, which must be there. It does not load the job.
func retimeJob(tx *exec.Tx, t jobTable, list []byte, name string, at int64) {
	k, key := &tx.Keyspace().DBs[keyspace.JobsDB+tx.DB], t.key(list)
	timeJob(tx, tx.Keyspace().Own(k, key, k.Get(key)).Value().(*value.ExpiringHash), name, at)
}

func timeJob(tx *exec.Tx, h *value.ExpiringHash, name string, at int64) {
	tx.NewDeadlines().Jobs++
	h.Due.Put(name, float64(min(max(at, 1), value.MaxFieldDeadline))) // 0 is no deadline
}

// dropJob removes a field of a table, which must be there.
func dropJob(tx *exec.Tx, t jobTable, list []byte, name string) {
	k, key := &tx.Keyspace().DBs[keyspace.JobsDB+tx.DB], t.key(list)
	o := tx.Keyspace().Own(k, key, k.Get(key))
	h := o.Value().(*value.ExpiringHash)
	if h.Remove(name); h.Size() == 0 {
		tx.Keyspace().Drop(k, string(key), o)
	}
}

// leaseName returns a name that no lease had before. If leases end at the same time, those
// with a lower rank return first, so the job with the highest one is the next to be taken.
func leaseName(tx *exec.Tx, j job, rank int) string {
	return j.name(fmt.Sprintf("%06d-%s", rank, strconv.FormatInt(int64(tx.Random(1<<62)), 36)))
}

// delayJob keeps an element that is added to the list later. Jobs that are due at the same time
// come in the order of their names.
func delayJob(tx *exec.Tx, list []byte, j job, element string, at int64) {
	n := 0
	if h := tableOf(tx, jobsDelayed, list); h != nil {
		n = h.Size()
	}
	markUsed(tx, list)
	for {
		name := j.name(fmt.Sprintf("%013d-%07d", tx.Now, n))
		if _, taken := findJob(tx, jobsDelayed, list, name); !taken {
			tx.Charge(jobWork)
			putJob(tx, jobsDelayed, list, name, element, at)
			return
		}
		n++
	}
}

// requeueJob puts a job into its list: at the front, where jobs are added, or at the end, where
// they are taken. A dead one goes to the list of those. It reports false if it cannot, since
// the key has another type.
func requeueJob(tx *exec.Tx, list []byte, j job, element string, front bool) bool {
	if j.dead() {
		list, j, front = append(list[:len(list):len(list)], deadSuffix...), job{}, true
	}
	d, fail := exec.Change[*value.List](tx, list, keyspace.List)
	if fail.IsError() {
		return false
	}
	d.Push(element, front)
	tx.PropagatePush(list, element, front)
	tx.Notify(notify.List, notify.Pushed(front), list)
	if j.tries > 0 {
		rememberTries(tx, list, element, j.tries)
	}
	return true
}

// triedName returns the name of an element in jobsTried. Equal elements share one, and so do
// long ones with the same start.
func triedName(tx *exec.Tx, element string) string {
	element = element[:min(len(element), 16<<10)]
	tx.Charge(cost.Read(len(element)))
	return strconv.FormatUint(xxhash.Sum64String(element), 36)
}

// markUsed notes that a list is used with leases, for usedTime or a little less, so that most calls
// change nothing.
func markUsed(tx *exec.Tx, list []byte) {
	if h := tableOf(tx, jobsTried, list); h != nil {
		if until, ok := h.Due.Score(usedName); ok && int64(until) > tx.Now+usedTime*9/10 {
			return
		}
	}
	tx.Charge(jobWork)
	putJob(tx, jobsTried, list, usedName, "", tx.Now+usedTime)
}

func rememberTries(tx *exec.Tx, list []byte, element string, tries int64) {
	tx.Charge(jobWork)
	name := triedName(tx, element)
	if old, ok := findJob(tx, jobsTried, list, name); ok {
		n, _ := num.Parse([]byte(old.Value()))
		tries = max(tries, n)
	}
	putJob(tx, jobsTried, list, name, num.Format(tries), tx.Now+triedTime)
}

// recallTries returns how often an element was taken before, and forgets it.
func recallTries(tx *exec.Tx, list []byte, element string) int64 {
	name := triedName(tx, element)
	f, ok := findJob(tx, jobsTried, list, name)
	if !ok {
		return 0
	}
	n, _ := num.Parse([]byte(f.Value()))
	dropJob(tx, jobsTried, list, name)
	return n
}

// jobsDue does what is due in a table, the earliest first, until it has done that much. It
// returns how much it did: 1 for each field, and more for long names and for jobs that may be cold.
func (s *State) jobsDue(db int, key string, most int) (n int) {
	tx := s.store.NewTx(true)
	tx.DB = db - keyspace.JobsDB
	t, list := jobTable(key[0]), []byte(key[1:])
	unit := s.jobUnit()
	for n < most && !s.loadedEnough() {
		h := tableOf(tx, t, list)
		if h == nil || h.First() > s.store.Now {
			break
		}
		name := h.Due.At(0).Member
		n += 1 + (len(key)+len(name))/1024
		if loaded := jobDue(tx, t, list, name); unit > 0 {
			n += loaded / unit
			s.sweep.loaded += loaded
		}
	}
	s.store.Measure()
	return n
}

// jobDue does what is due for a field of a table, and returns the size of the element that it has loaded.
func jobDue(tx *exec.Tx, t jobTable, list []byte, name string) (loaded int) {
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
	if o := tx.Get(list); t == jobsTried && name == usedName && o != nil && o.Kind == keyspace.List {
		retimeJob(tx, t, list, name, tx.Now+usedTime)
		return 0
	}
	element, _ := tableOf(tx, t, list).Get(name)
	if (t == jobsTaken || t == jobsDelayed) && !requeueJob(tx, list, jobOf(name), element, t == jobsDelayed) {
		retimeJob(tx, t, list, name, tx.Now+jobAgain)
	} else {
		dropJob(tx, t, list, name)
	}
	return len(element)
}
