package fsm

import (
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/jobs"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/fsm/value"
)

// Entries remove what has expired and return the jobs that are due, a limited amount each, so that
// clients do not wait long. Expired keys and fields are hidden until their turn comes. What an
// entry removes is replicated behaviour: other amounts or another order need a new level.
const (
	// maxExtraPerEntry bounds what keepUp and reclaim remove on top of that.
	maxExtraPerEntry = 100_000
	// maxTablesPerRound is how many job tables share an entry's amount at a time.
	maxTablesPerRound = 250
)

// A sweep is what the current entry knows of the backlog of due things. Each entry begins a new
// one, also when it is applied again, so it is in neither the encoding nor a savepoint.
type sweep struct {
	keysLeft, jobsLeft bool // more was due than removeDue took
	extra              int  // what is left of maxExtraPerEntry
	expiring           int  // keys with a deadline, before the commands; set with keysLeft
	loaded             int  // bytes of the jobs that were returned, if they may have been cold
}

// jobUnit returns how many bytes of a job count as one more job, or 0 if no job has to be loaded. An
// entry's amount then is a generation of the smallest member, see Eviction.
func (s *State) jobUnit() int {
	if !level.PacedExpiry.On(s.store.Level) || !s.store.Settings.MayBeCold(s.Bytes()) {
		return 0
	}
	return max(settings.NodeMemoryOf(s.store.Settings)/keyspace.GenerationShare/exec.MaxExpiredPerEntry, 1)
}

// loadedEnough reports whether the entry must not load more jobs, whatever keepUp asks for.
func (s *State) loadedEnough() bool {
	return s.sweep.loaded > 2*(settings.NodeMemoryOf(s.store.Settings)/keyspace.GenerationShare)
}

// removeDue begins an entry: it returns jobs that are due, and removes expired keys and fields.
func (s *State) removeDue() {
	s.sweep.loaded = 0
	defer func() { s.store.Entry.Deadlines = exec.NewDeadlines{} }() // those of returned jobs do not count
	if !level.PacedExpiry.On(s.store.Level) {
		s.removeEarliest(keyspace.AllDBs, exec.MaxExpiredPerEntry)
		s.sweep = sweep{}
		return
	}
	if s.store.Link.Follows() { // the primary says what is due
		s.sweep = sweep{}
		return
	}
	jobs := s.returnJobs(exec.MaxExpiredPerEntry)
	keys := s.removeEarliest(keyspace.JobsDB, exec.MaxExpiredPerEntry)
	s.sweep = sweep{keysLeft: keys >= exec.MaxExpiredPerEntry, jobsLeft: jobs >= exec.MaxExpiredPerEntry, extra: maxExtraPerEntry}
	if s.sweep.keysLeft {
		s.sweep.expiring = s.expiringKeys()
	}
}

// keepUp ends an entry. While there is a backlog, it removes one more due thing for each deadline
// that the commands have added. Otherwise pipelines and scripts could add them faster than entries
// remove them, and the backlog would grow without limit.
func (s *State) keepUp() {
	w := &s.sweep
	if s.store.Link.Follows() {
		return
	}
	if w.jobsLeft {
		w.extra -= s.returnJobs(min(s.store.Entry.Deadlines.Jobs, w.extra))
	}
	if w.keysLeft {
		added := max(s.expiringKeys()-w.expiring, 0) + s.store.Entry.Deadlines.Fields
		w.extra -= s.removeEarliest(keyspace.JobsDB, min(added, w.extra))
	}
	if (w.jobsLeft || w.keysLeft) && maxExtraPerEntry-w.extra > exec.MaxExpiredPerEntry {
		s.store.Entry.EndsWindow = true // its steps do not tell how long a replay would take
	}
}

// reclaim runs before each command. It removes expired keys and fields while the data exceeds
// maxmemory, so that they are no reason to refuse a write.
func (s *State) reclaim(b *limits.Budget) {
	const step = 16 // between two looks at the size
	w := &s.sweep
	for w.keysLeft && w.extra > 0 && !s.store.Link.Follows() && (s.store.Full() || s.store.Crowded()) {
		before, allocated := s.expiringKeys(), b.Allocated()
		n := s.removeEarliest(keyspace.JobsDB, step)
		b.Allocate(allocated - b.Allocated()) // not the request's doing
		w.extra, w.keysLeft = w.extra-n, n >= step
		w.expiring -= before - s.expiringKeys()
	}
}

// expiringKeys returns how many keys of all databases have a deadline.
func (s *State) expiringKeys() (n int) {
	for db := range s.store.Keys.DBs[:keyspace.JobsDB] {
		n += s.store.Keys.DBs[db].Due.Len()
	}
	return n
}

// nextDue returns the earliest deadline of a key or field in the first dbs databases, and its
// database, the lowest one if several are equal. It returns nil if nothing expires.
func (s *State) nextDue(dbs int) (d *value.Deadline, db int) {
	for i := range s.store.Keys.DBs[:dbs] {
		if s.store.Keys.DBs[i].Size == 0 { // most are, and each entry looks here
			continue
		}
		for _, due := range [...]*value.Deadline{s.store.Keys.DBs[i].Due.First(), s.store.Keys.DBs[i].Hashes.First()} {
			if due != nil && (d == nil || due.At < d.At) {
				d, db = due, i
			}
		}
	}
	return d, db
}

// removeEarliest removes up to most due things from the first dbs databases, in the order of their
// deadlines, and returns how many.
func (s *State) removeEarliest(dbs, most int) (n int) {
	for n < most {
		d, db := s.nextDue(dbs)
		if d == nil || d.At > s.store.Now {
			break
		}
		if db >= keyspace.JobsDB {
			n += s.jobsDue(db, d.Key, most-n)
		} else if o := s.store.Keys.DBs[db].Get([]byte(d.Key)); o.Expired(s.store.Now) {
			s.store.RemoveExpired(db, o)
			n++
		} else {
			n += s.store.RemoveFields(db, o, most-n)
		}
	}
	return n
}

// returnJobs does up to most of what is due in the job tables, and returns how much it did. The
// tables get equal shares, so that one queue's backlog does not delay the jobs of another.
func (s *State) returnJobs(most int) (n int) {
	for n < most && !s.loadedEnough() {
		tables := s.dueTables()
		if len(tables) == 0 {
			break
		}
		share := max((most-n)/len(tables), 1)
		for i := 0; i < len(tables) && n < most; i++ {
			n += s.jobsDue(tables[i].DB, tables[i].Name, share)
		}
	}
	return n
}

// dueTables returns up to maxTablesPerRound job tables in which something is due, an equal number
// for each database. If a database has more, it takes those that have waited longest, so that none
// starves, and those that have just become due, so that a queue without a backlog stays on time.
func (s *State) dueTables() (tables []keyspace.Key) {
	var due []int
	for db := keyspace.JobsDB; db < keyspace.AllDBs; db++ {
		if first := s.store.Keys.DBs[db].Hashes.First(); first != nil && first.At <= s.store.Now {
			due = append(due, db)
		}
	}
	for _, db := range due {
		half := maxTablesPerRound / len(due) / 2
		s.store.Keys.DBs[db].Hashes.Ends(s.store.Now, half, func(key string) { tables = append(tables, keyspace.Key{DB: db, Name: key}) })
	}
	return tables
}

// jobsDue does what is due in a table, the earliest first, until it has done that much. It
// returns how much it did: 1 for each field, and more for long names and for jobs that may be cold.
func (s *State) jobsDue(db int, key string, most int) (n int) {
	tx := s.store.NewTx(true)
	tx.DB = db - keyspace.JobsDB
	t, list := jobs.Table(key[0]), []byte(key[1:])
	unit := s.jobUnit()
	for n < most && !s.loadedEnough() {
		h := jobs.TableOf(tx, t, list)
		if h == nil || h.First() > s.store.Now {
			break
		}
		name := h.Due.At(0).Member
		n += 1 + (len(key)+len(name))/1024
		if loaded := jobs.Due(tx, t, list, name); unit > 0 {
			n += loaded / unit
			s.sweep.loaded += loaded
		}
	}
	s.store.Measure()
	return n
}
