package exec

import (
	"slices"

	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/fsm/spec"
)

// Quotas holds databases to their quotas. Get one from Store.Quotas.
type Quotas struct {
	store *Store
	all   []settings.Quota // that apply
}

// Quotas returns those that apply. A standby has none, since it has to follow its primary.
func (s *Store) Quotas() Quotas {
	all := s.Settings.Quotas()
	if all == nil || s.Follows() || !level.DatabaseQuotas.On(s.Level) {
		return Quotas{store: s}
	}
	return Quotas{s, all}
}

// of returns the quota of a database, or nil.
func (q Quotas) of(db int) *settings.Quota {
	if q.all == nil {
		return nil
	}
	return q.store.Settings.Quota(db)
}

// size returns what counts against a quota: the bytes of its database, less what the policy can evict.
func (q Quotas) size(quota *settings.Quota) int64 {
	return int64(q.store.Keys.DBs.BytesOf(quota.DB) - dbPolicy{q.store, quota}.evictable())
}

// update begins and ends the shortages of databases. It runs once per entry.
func (q Quotas) update() {
	if s := q.store; q.all != nil || len(s.FullDatabases) > 0 {
		s.FullDatabases = s.FullDatabases.Updated(q.all, q.size)
	}
}

// Reserve returns that of a database, or the zero value if it is not full.
func (q Quotas) Reserve(db int) limits.Reserve {
	quota := q.of(db)
	if quota == nil {
		return limits.Reserve{}
	}
	return q.store.FullDatabases.Reserve(quota, q.size(quota))
}

// EvictionDue reports whether Evict would delete anything.
func (q Quotas) EvictionDue() bool {
	for i := range q.all {
		if (dbPolicy{q.store, &q.all[i]}).due() {
			return true
		}
	}
	return false
}

// Evict has each database that is beyond its quota delete keys, if its policy allows that. Nothing may be dirty.
func (q Quotas) Evict() {
	for i := range q.all {
		if c := (dbPolicy{q.store, &q.all[i]}); c.due() {
			q.store.evict(c.victims())
		}
	}
}

// screen returns a limits.Rejection if a database is full, and is sure to refuse a command. Otherwise it returns nil.
func (q Quotas) screen(db int, c *spec.Row, args [][]byte, p limits.Permit) (why any) {
	if quota := q.of(db); quota != nil && q.size(quota) > int64(quota.Bytes) {
		return limits.ScreenFull(quota, c, args, p)
	}
	return nil
}

// visits are the databases with a quota that the running request may change.
type visits []visit

type visit struct {
	quota  *settings.Quota
	before int64 // its size when the request came to it
}

// add comes before the request first changes a database.
func (all *visits) add(q Quotas, db int) {
	quota := q.of(db)
	if quota != nil && !slices.ContainsFunc(*all, func(v visit) bool { return v.quota.DB == db }) {
		*all = append(*all, visit{quota, q.size(quota)})
	}
}

// judge returns a limits.Rejection if a database has no room for what the request has done to it, else nil.
func (all visits) judge(q Quotas, a *limits.Activity, p limits.Permit) (why any) {
	full := q.store.FullDatabases
	for _, v := range all {
		now := q.size(v.quota)
		if now == v.before {
			continue
		}
		if full, why = full.Judge(v.quota, v.before, now, a, p); why != nil {
			return why
		}
	}
	q.store.FullDatabases = full
	return nil
}

// Select changes the database in the middle of a request.
func (tx *Tx) Select(db int) {
	tx.DB = db
	if tx.Write {
		tx.visits.add(tx.st.Quotas(), db)
	}
}
