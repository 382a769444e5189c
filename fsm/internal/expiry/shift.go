package expiry

import (
	"math"
	"slices"

	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/jobs"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/value"
)

const (
	// nearDeadline is the most milliseconds that a deadline may have left to count as near.
	nearDeadline = 15 * 60 * 1000
	// maxShifted is how many keys, and how many delayed jobs of a queue, a shift moves.
	maxShifted = 100_000
)

// A shift moves deadlines back with the time, so that they keep the time that they have left.
//
// The state cannot tell a deadline that was computed from the wrong time from one that is right. Left alone, a lock
// of seconds would last for as long as the time was ahead. Moved, a right deadline passes early. So only near ones
// move, which were about to pass anyway, and those in the job tables that can only be durations.
type shift struct {
	store *exec.Store
	by    int64
	near  int64 // the latest deadline that is near
}

func newShift(s *exec.Store, by int64) shift {
	return shift{s, by, s.Now + min(by, nearDeadline, math.MaxInt64-s.Now)}
}

func (h shift) apply() {
	h.moveKeys()
	tx := h.store.NewTx(true)
	for db := range keyspace.Databases {
		tx.DB = db
		for _, o := range slices.Collect(h.store.Keys.DBs.At(keyspace.JobsDB + db).All()) {
			h.moveJobs(tx, jobs.Table(o.Key[0]), []byte(o.Key[1:]))
		}
	}
}

func (h shift) moveKeys() {
	var near []keyspace.Key
	for db, d := range h.store.Keys.Earliest() {
		if d.At > h.near || len(near) == maxShifted {
			break
		}
		near = append(near, keyspace.Key{DB: db, Name: d.Key})
	}
	for _, key := range near {
		k, name := h.store.Keys.DBs.At(key.DB), []byte(key.Name)
		o := k.Get(name)
		h.store.Keys.SetDeadline(k, name, o, o.ExpireAt()-h.by)
	}
}

func (h shift) moveJobs(tx *exec.Tx, t jobs.Table, list []byte) {
	table := jobs.TableOf(tx, t, list)
	n := table.Due.Size()
	if t == jobs.Delayed {
		n = min(table.Passed(h.near), maxShifted)
	}
	var fields []value.Item
	table.Due.Each(0, n, false, func(it value.Item) { fields = append(fields, it) })
	for _, f := range fields {
		jobs.Retime(tx, t, list, f.Member, int64(f.Score)-h.by)
	}
	h.store.Measure()
}
