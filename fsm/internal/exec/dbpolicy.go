package exec

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/settings"
)

// Other numbers need a new level.
const (
	sampleShare = 8   // of the keys that a dbPolicy looks at, it evicts one in so many
	minSample   = 256 // keys
	maxSample   = 4 * maxEvictedPerEntry
	// lrmRound is the bytes that a round of LRM frees beyond the excess. All databases wait for it, so it is short.
	lrmRound = 64 << 10
)

// A dbPolicy evicts the keys of one database, by the policy of its quota. Like a Policy it runs between requests, and goes on
// until the database is a margin below the quota.
//
// An exact order of modification would take memory for each key, also for those on disk. So it evicts the oldest of a sample, as Redis does.
type dbPolicy struct {
	store *Store
	*settings.Quota
}

func (p dbPolicy) keys() *keyspace.DB { return p.store.Keys.DBs.At(p.DB) }

func (p dbPolicy) margin() int {
	if p.Policy == settings.VolatileTTL {
		return min(p.Bytes/marginShare, maxMargin)
	}
	return max(min(p.Bytes/marginShare, lrmRound), keyspace.SampleUnit(p.Bytes)/sampleShare)
}

// evictable returns how many bytes the policy can free at least.
func (p dbPolicy) evictable() int {
	switch p.Policy {
	case settings.AllKeysLRM:
		return p.keys().Bytes
	case settings.VolatileLRM:
		return p.keys().Volatile()
	case settings.VolatileTTL:
		return beyondSpared(p.keys().Volatile(), p.margin())
	}
	return 0
}

func (p dbPolicy) due() bool { return p.evictable() > 0 && p.store.Keys.DBs.BytesOf(p.DB) > p.Bytes }

// victims returns the keys that have to go.
func (p dbPolicy) victims() []keyspace.Key {
	s, k := p.store, p.keys()
	excess := s.Keys.DBs.BytesOf(p.DB) - (p.Bytes - p.margin())
	if p.Policy == settings.VolatileTTL {
		return byDeadline{s, p.margin(), s.Keys.EarliestOf(p.DB), k.Volatile()}.victims(excess, 0)
	}
	seen := sample{dbPolicy: p, excess: excess}
	if p.Policy == settings.VolatileLRM && k.Expiring() < k.Size/sampleShare { // most keys of a shard would be of no use
		for _, d := range s.Keys.EarliestOf(p.DB) {
			if seen.add(k.Get([]byte(d.Key)).Summary()); seen.enough() {
				break
			}
		}
		return seen.oldest()
	}
	for shard := range k.Sample(NewPRNG(s.Keys.Index).Next()) {
		if shard(seen.add); seen.enough() {
			break
		}
	}
	return seen.oldest()
}

// A sample has keys that a policy may evict. Nothing depends on the order in which they come.
type sample struct {
	dbPolicy
	excess int // bytes that have to go
	all    []keyspace.Summary
	bytes  int // of all, but of each no more than the excess, so that a large key does not end the sample
}

func (s *sample) add(key keyspace.Summary) {
	jobs, volatile := &s.store.Keys.JobKeys, s.Policy == settings.VolatileLRM
	switch {
	case volatile && (!key.Expires || jobs.HoldsJob(key.Name)):
		return
	case key.Bytes > s.Quota.Bytes: // it would push out all others first, and then go as well
		key.Rev = 0
	case volatile && jobs.IsLock(key.Name):
		key.Rev = math.MaxUint64
	}
	s.all = append(s.all, key)
	s.bytes += min(key.Bytes, s.excess)
}

func (s *sample) enough() bool {
	return s.bytes >= sampleShare*s.excess && len(s.all) >= minSample || len(s.all) >= maxSample
}

// oldest returns as many of the keys as free the excess.
func (s *sample) oldest() (keys []keyspace.Key) {
	slices.SortFunc(s.all, func(a, b keyspace.Summary) int {
		if a.Rev != b.Rev { // cmp.Or would compare the names each time
			return cmp.Compare(a.Rev, b.Rev)
		}
		return strings.Compare(a.Name, b.Name)
	})
	for freed := 0; freed < s.excess && len(keys) < min(len(s.all), maxEvictedPerEntry); {
		key := s.all[len(keys)]
		keys = append(keys, keyspace.Key{DB: s.DB, Name: key.Name})
		freed += key.Bytes
	}
	return keys
}
