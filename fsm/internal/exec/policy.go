package exec

import (
	"math"

	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/fsm/internal/settings"
)

// Other numbers need a new level.
const (
	marginShare = 64      // of the lowest limit
	maxMargin   = 1 << 20 // bytes
	// maxEvictedPerEntry bounds the time and the undo log of an entry. The leader proposes more entries if need be.
	maxEvictedPerEntry = 50_000
)

// A Policy deletes keys with a deadline when the data exceed maxmemory or the pinned limit, if the setting
// maxmemory-policy allows that. It runs between requests, so none sees a key go. Get one from Store.Policy.
//
// The keys that expire first go first, except for a margin's worth of them. Those are the locks and heartbeats
// of workers, which free next to nothing. It goes on until the data are a margin below the limits, so that
// most entries need not look at the keys that it spares.
type Policy struct {
	store  *Store
	margin int // bytes; negative if nothing may be deleted
}

// Policy returns the present policy.
func (s *Store) Policy() Policy {
	if !settings.Evicts(s.Settings) || s.Follows() { // the primary says what goes
		return Policy{s, -1}
	}
	bytes, pinned := s.limits()
	return Policy{s, min(bytes/marginShare, pinned/marginShare, maxMargin)}
}

// limits returns maxmemory and the pinned limit, or the greatest number for one that is not set.
func (s *Store) limits() (bytes, pinned int) {
	if bytes = int(min(s.Settings.MaxMemory(), math.MaxInt)); bytes == 0 {
		bytes = math.MaxInt
	}
	if pinned = s.PinnedLimit(); pinned == 0 {
		pinned = math.MaxInt
	}
	return bytes, pinned
}

// evictable returns how many bytes the policy can free at least.
func (p Policy) evictable() int {
	if p.margin < 0 {
		return 0
	}
	return max(p.store.Keys.Volatile()-2*p.margin, 0)
}

// Due reports whether Evict would delete anything.
func (p Policy) Due() bool {
	if p.evictable() == 0 {
		return false
	}
	bytes, pinned := p.store.limits()
	return int(p.store.Bytes()) > bytes || p.store.Keys.Pinned() > pinned
}

// Evict deletes keys if that is due. Nothing may be dirty.
func (p Policy) Evict() {
	if !p.Due() {
		return
	}
	s := p.store
	victims := p.victims()
	for _, v := range victims {
		o := s.Keys.DBs[v.DB].Get([]byte(v.Name))
		if o.Expired(s.Now) {
			s.RemoveExpired(v.DB, o)
			continue
		}
		s.remove(v.DB, o, s.Keys.Index)
		s.EvictedKeys++
		s.notify(v.DB, notify.Evicted, "evicted", o.Key)
	}
	s.Entry.EndsWindow = true // the undo log holds what was freed
}

// victims returns the keys that have to go, the earliest first.
func (p Policy) victims() (keys []keyspace.Key) {
	s := p.store
	maxBytes, maxPinned := s.limits()
	extraBytes, extraPinned := int(s.Bytes())-(maxBytes-p.margin), s.Keys.Pinned()-(maxPinned-p.margin)
	spare := p.margin
	for db, d := range s.Keys.Earliest() {
		bytes, pinned := s.Keys.DBs[db].Get([]byte(d.Key)).Frees()
		if bytes <= spare && d.At > s.Now {
			spare -= bytes
			continue
		}
		keys = append(keys, keyspace.Key{DB: db, Name: d.Key})
		extraBytes, extraPinned = max(extraBytes, 0)-bytes, max(extraPinned, 0)-pinned
		if extraBytes <= 0 && extraPinned <= 0 || len(keys) == maxEvictedPerEntry {
			break
		}
	}
	return keys
}
