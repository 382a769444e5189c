package fsm

import "github.com/trivetdb/trivet/fsm/internal/settings"

// The settings with the number of databases, their quotas, and their policies.
const DatabaseCount, DatabaseMemory, DatabasePolicy = settings.Databases, settings.DatabaseMemory, settings.DatabasePolicy

// NoEviction is the default policy.
const NoEviction = settings.NoEviction

// A DatabaseUsage describes one database.
type DatabaseUsage struct {
	DB             int
	Keys           int // including expired ones that are not removed yet
	Expiring       int // keys with a deadline
	ExpiringHashes int // hashes that have fields with a deadline
	Bytes          int64
	Evicted        uint64 // see State.Evicted
}

// AppendUsage appends the databases that have data, or have had keys evicted, in their order.
func (s *State) AppendUsage(all []DatabaseUsage) []DatabaseUsage {
	keys := &s.store.Keys
	for db, k := range keys.DBs.Visible {
		if bytes, evicted := keys.DBs.BytesOf(db), keys.Evictions(db); bytes > 0 || evicted > 0 {
			all = append(all, DatabaseUsage{db, k.Len(), k.Expiring(), k.Hashes.Len(), int64(bytes), evicted})
		}
	}
	return all
}

// DatabaseReserves returns the reserves of the databases that are full, or nil.
func (s *State) DatabaseReserves() (full map[int]Reserve) {
	for _, q := range s.store.Settings.Quotas() {
		if r := s.store.Quotas().Reserve(q.DB); r.Size > 0 {
			if full == nil {
				full = map[int]Reserve{}
			}
			full[q.DB] = r
		}
	}
	return full
}
