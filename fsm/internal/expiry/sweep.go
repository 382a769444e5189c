package expiry

import (
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/jobs"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/fsm/value"
)

const (
	// maxExtraPerEntry bounds what End and Reclaim remove on top of exec.MaxExpiredPerEntry.
	maxExtraPerEntry = 100_000
	// maxTablesPerRound is how many job tables share an entry's amount at a time.
	maxTablesPerRound = 250
)

// A Sweep is what the current entry knows of the backlog of due things. Each entry begins it
// anew, also when it is applied again, so it is in neither the encoding nor a savepoint.
type Sweep struct {
	store              *exec.Store
	keysLeft, jobsLeft bool // more was due than Begin took
	extra              int  // what is left of maxExtraPerEntry
	expiring           int  // keys with a deadline, before the commands; set with keysLeft
	loaded             int  // bytes of the jobs that were returned, if they may have been cold
}

// jobUnit returns how many bytes of a job count as one more job, or 0 if no job has to be loaded. An
// entry's amount then is a generation of the smallest member, see keyspace.Evictor.
func (w *Sweep) jobUnit() int {
	if !level.PacedExpiry.On(w.store.Level) || !w.store.Settings.MayBeCold(w.store.Bytes()) {
		return 0
	}
	return max(settings.NodeMemoryOf(w.store.Settings)/keyspace.GenerationShare/exec.MaxExpiredPerEntry, 1)
}

// loadedEnough reports whether the entry must not load more jobs, whatever End asks for.
func (w *Sweep) loadedEnough() bool {
	return w.loaded > 2*(settings.NodeMemoryOf(w.store.Settings)/keyspace.GenerationShare)
}

// Begin begins an entry on a store: it returns jobs that are due, and removes expired keys and fields.
func (w *Sweep) Begin(s *exec.Store) {
	*w = Sweep{store: s}
	switch {
	case !level.PacedExpiry.On(s.Level):
		w.removeEarliest(keyspace.AllDBs, exec.MaxExpiredPerEntry)
	case !s.Follows(): // else the primary says what is due
		w.jobsLeft = w.returnJobs(exec.MaxExpiredPerEntry) >= exec.MaxExpiredPerEntry
		w.keysLeft = w.removeEarliest(keyspace.JobsDB, exec.MaxExpiredPerEntry) >= exec.MaxExpiredPerEntry
		w.extra = maxExtraPerEntry
	}
	if w.keysLeft {
		w.expiring = w.expiringKeys()
	}
	w.loaded, s.Entry.Deadlines = 0, exec.NewDeadlines{}
}

// End ends an entry. While there is a backlog, it removes one more due thing for each deadline
// that the commands have added. Otherwise pipelines and scripts could add them faster than entries
// remove them, and the backlog would grow without limit.
func (w *Sweep) End() {
	if w.store.Follows() {
		return
	}
	if w.jobsLeft {
		w.extra -= w.returnJobs(min(w.store.Entry.Deadlines.Jobs, w.extra))
	}
	if w.keysLeft {
		added := max(w.expiringKeys()-w.expiring, 0) + w.store.Entry.Deadlines.Fields
		w.extra -= w.removeEarliest(keyspace.JobsDB, min(added, w.extra))
	}
	if (w.jobsLeft || w.keysLeft) && maxExtraPerEntry-w.extra > exec.MaxExpiredPerEntry {
		w.store.Entry.EndsWindow = true // its steps do not tell how long a replay would take
	}
}

// Reclaim runs before each command. It removes expired keys and fields while the data exceeds
// maxmemory, so that they are no reason to refuse a write.
func (w *Sweep) Reclaim(b *limits.Budget) {
	const step = 16 // between two looks at the size
	for w.keysLeft && w.extra > 0 && !w.store.Follows() && (w.store.Full() || w.store.Crowded()) {
		before, allocated := w.expiringKeys(), b.Allocated()
		n := w.removeEarliest(keyspace.JobsDB, step)
		b.Allocate(allocated - b.Allocated()) // not the request's doing
		w.extra, w.keysLeft = w.extra-n, n >= step
		w.expiring -= before - w.expiringKeys()
	}
}

// expiringKeys returns how many keys of all databases have a deadline.
func (w *Sweep) expiringKeys() (n int) {
	for db, k := range w.store.Keys.DBs.All {
		if db < keyspace.JobsDB {
			n += k.Expiring()
		}
	}
	return n
}

// NextDue returns the earliest deadline of a key or field in the first dbs databases, and its
// database, the lowest one if several are equal. It returns nil if nothing expires.
func NextDue(s *keyspace.Keyspace, dbs int) (d *value.Deadline, db int) {
	for i, k := range s.DBs.All {
		if i >= dbs || k.Size == 0 {
			continue
		}
		for _, due := range [...]*value.Deadline{k.Due.First(), k.Hashes.First()} {
			if due != nil && (d == nil || due.At < d.At) {
				d, db = due, i
			}
		}
	}
	return d, db
}

// removeEarliest removes up to most due things from the first dbs databases, in the order of their
// deadlines, and returns how many.
func (w *Sweep) removeEarliest(dbs, most int) (n int) {
	for n < most {
		d, db := NextDue(&w.store.Keys, dbs)
		if d == nil || d.At > w.store.Now {
			break
		}
		if db >= keyspace.JobsDB {
			n += w.jobsDue(db, d.Key, most-n)
		} else if o := w.store.Keys.DBs.At(db).Get([]byte(d.Key)); o.Expired(w.store.Now) {
			w.store.RemoveExpired(db, o)
			n++
		} else {
			n += w.store.RemoveFields(db, o, most-n)
		}
	}
	return n
}

// returnJobs does up to most of what is due in the job tables, and returns how much it did. The
// tables get equal shares, so that one queue's backlog does not delay the jobs of another.
func (w *Sweep) returnJobs(most int) (n int) {
	for n < most && !w.loadedEnough() {
		tables := w.dueTables()
		if len(tables) == 0 {
			break
		}
		share := max((most-n)/len(tables), 1)
		for i := 0; i < len(tables) && n < most; i++ {
			n += w.jobsDue(tables[i].DB, tables[i].Name, share)
		}
	}
	return n
}

// dueTables returns up to maxTablesPerRound job tables in which something is due, an equal number
// for each database. If a database has more, it takes those that have waited longest, so that none
// starves, and those that have just become due, so that a queue without a backlog stays on time.
func (w *Sweep) dueTables() (tables []keyspace.Key) {
	var due []int
	for db, k := range w.store.Keys.DBs.All {
		if first := k.Hashes.First(); db >= keyspace.JobsDB && first != nil && first.At <= w.store.Now {
			due = append(due, db)
		}
	}
	for _, db := range due {
		half := max(maxTablesPerRound/len(due)/2, 1)
		w.store.Keys.DBs.At(db).Hashes.Ends(w.store.Now, half, func(key string) { tables = append(tables, keyspace.Key{DB: db, Name: key}) })
	}
	return tables
}

// jobsDue does what is due in a table, the earliest first, until it has done that much. It
// returns how much it did: 1 for each field, and more for long names and for jobs that may be cold.
func (w *Sweep) jobsDue(db int, key string, most int) (n int) {
	tx := w.store.NewTx(true)
	tx.DB = db - keyspace.JobsDB
	t, list := jobs.Table(key[0]), []byte(key[1:])
	unit := w.jobUnit()
	for n < most && !w.loadedEnough() {
		h := jobs.TableOf(tx, t, list)
		if h == nil || h.First() > w.store.Now {
			break
		}
		name := h.Due.At(0).Member
		n += 1 + (len(key)+len(name))/1024
		if loaded := jobs.Due(tx, t, list, name); unit > 0 {
			n += loaded / unit
			w.loaded += loaded
		}
	}
	w.store.Measure()
	return n
}
