package limits

import (
	"slices"

	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// minDatabaseReserve is the reserve of a full database, unless a quarter of its size is more. Another needs a new level.
const minDatabaseReserve = 1 << 20

// A FullDatabase is the Shortage of one database that is beyond its quota. Its sizes leave out what the database's policy can evict.
type FullDatabase struct {
	DB     int
	Base   int64 // its quota, or its least size since the quota was set below it
	Queued int64 // see Shortage
}

// FullDatabases are replicated. They are in the order of their numbers, and immutable.
type FullDatabases []FullDatabase

func (all FullDatabases) search(db int) (int, bool) {
	return slices.BinarySearchFunc(all, db, func(f FullDatabase, db int) int { return f.DB - db })
}

func (all FullDatabases) has(db int) bool {
	_, found := all.search(db)
	return found
}

// of returns the record of a database, or else that of one which has just reached its quota.
func (all FullDatabases) of(q *settings.Quota) FullDatabase {
	f := FullDatabase{DB: q.DB}
	if at, found := all.search(q.DB); found {
		f = all[at]
	}
	f.Base = max(f.Base, int64(q.Bytes))
	return f
}

func (all FullDatabases) with(f FullDatabase) FullDatabases {
	at, found := all.search(f.DB)
	switch {
	case !found:
		return slices.Insert(slices.Clip(all), at, f)
	case all[at] != f:
		all = slices.Clone(all)
		all[at] = f
	}
	return all
}

// Updated returns the records of the databases that are beyond their quotas now.
func (all FullDatabases) Updated(quotas []settings.Quota, size func(*settings.Quota) int64) FullDatabases {
	next := make(FullDatabases, 0, 4) // on the stack
	for i := range quotas {
		if q, used := &quotas[i], size(&quotas[i]); used > int64(q.Bytes) {
			next = append(next, all.at(q, used))
		}
	}
	if slices.Equal(next, all) {
		return all
	}
	return append(FullDatabases(nil), next...)
}

// at returns the record of a database that is beyond its quota at the start of an entry.
func (all FullDatabases) at(q *settings.Quota, size int64) FullDatabase {
	if !all.has(q.DB) {
		return FullDatabase{DB: q.DB, Base: size}
	}
	f := all.of(q)
	f.Base = min(f.Base, size)
	return f
}

func (f FullDatabase) reserve() int64 { return max(f.Base/4, minDatabaseReserve) }

// quotaRefusal returns the reply to what a quota refuses.
func quotaRefusal(q *settings.Quota) resp.Value {
	return spec.ErrorID("database-full").Reply(q.DB, q.Bytes)
}

// ScreenFull is Shortage.Screen for a database that is beyond its quota.
func ScreenFull(q *settings.Quota, c *spec.Row, args [][]byte, p Permit) (why any) {
	if !p.turnsAway(c, args) {
		return nil
	}
	return Rejection{Reply: quotaRefusal(q), Jobs: Enqueued(c, args)}
}

// Judge is Shortage.Judge for a database whose size a request has changed. It returns the records to go on with.
func (all FullDatabases) Judge(q *settings.Quota, before, now int64, a *Activity, p Permit) (_ FullDatabases, why any) {
	quota, growth := int64(q.Bytes), now-before
	if now <= quota {
		return all, nil
	}
	f := all.of(q)
	used, reserve := now-f.Base, f.reserve()
	switch {
	case growth <= 0, before <= quota && now <= Overshoot(quota):
	case growth > f.Base+reserve: // so nobody waits for space, and sends it through the log again and again
		return all, Rejection{Reply: spec.ErrorID("database-too-small").Reply(growth, q.DB, q.Bytes)}
	case a.Added() > 0 && !p.Worker:
		return all, Rejection{Reply: quotaRefusal(q), Jobs: a.Added()}
	case a.leasesTooMuch(used, reserve):
		return all, Rejection{Reply: quotaRefusal(q), Jobs: -a.Taken}
	case !p.mayGrow(a) || used > reserve:
		return all, Rejection{Reply: quotaRefusal(q), Jobs: a.Added(), Bytes: growth}
	}
	f.Queued = a.queued(f.Queued, growth, used)
	return all.with(f), nil
}

// Reserve returns that of a database with a size, or the zero value if it is not full.
func (all FullDatabases) Reserve(q *settings.Quota, size int64) Reserve {
	if size <= int64(q.Bytes) {
		return Reserve{}
	}
	f := all.at(q, size)
	share := func(bytes int64) float64 { return float64(bytes) / float64(f.reserve()) }
	return Reserve{Size: f.reserve(), Used: share(size - f.Base), Queued: share(f.Queued), Refusal: quotaRefusal(q)}
}

// Encode writes records that are not empty.
func (all FullDatabases) Encode(e *value.Encoder) {
	e.Uvarint(uint64(len(all)))
	for _, f := range all {
		e.Byte(byte(f.DB))
		e.Uvarint(uint64(f.Base))
		e.Uvarint(uint64(f.Queued))
	}
}

// Decode reads what Encode wrote, for a state at a level.
func (all *FullDatabases) Decode(d *value.Decoder, at uint64) {
	const most = 1 << 60 // so that sums cannot overflow
	n, last := d.Uvarint(), -1
	wrong := n == 0 || len(*all) > 0 || !level.DatabaseQuotas.On(at)
	for ; n > 0 && d.Err == nil && !wrong; n-- {
		db, base, queued := int(d.Byte()), d.Uvarint(), d.Uvarint()
		wrong = db <= last || max(base, queued) > most
		*all = append(*all, FullDatabase{db, int64(base), int64(queued)})
		last = db
	}
	if wrong {
		d.Fail("invalid record of full databases")
	}
}
