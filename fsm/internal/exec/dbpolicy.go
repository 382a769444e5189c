package exec

import (
	"container/heap"
	"math"

	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/settings"
)

// Other numbers need a new level.
const (
	sampleShare = 16  // of the keys that a dbPolicy looks at, it evicts one in so many
	minSample   = 256 // keys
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

func (p dbPolicy) margin() int { return min(p.Bytes/marginShare, maxMargin) }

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
	oldest := oldestKeys{wanted: excess}
	look := func(o *keyspace.Object) { p.consider(&oldest, o) }
	if p.Policy == settings.VolatileLRM && k.Expiring() < k.Size/sampleShare { // a sample of all keys would have few of them
		for _, d := range s.Keys.EarliestOf(p.DB) {
			if look(k.Get([]byte(d.Key))); oldest.enough() {
				break
			}
		}
		return oldest.keys()
	}
	for objects := range k.Sample(NewPRNG(s.Keys.Index).Next()) {
		if objects(look); oldest.enough() {
			break
		}
	}
	return oldest.keys()
}

// consider adds a key to a sample, if the policy may evict it.
func (p dbPolicy) consider(sample *oldestKeys, o *keyspace.Object) {
	s := p.store
	if p.Policy == settings.VolatileLRM && (o.ExpireAt() == 0 || s.Keys.JobKeys.HoldsJob(o.Key)) {
		return
	}
	key := candidate{Key: keyspace.Key{DB: p.DB, Name: o.Key}, rev: o.Rev}
	key.bytes = keyspace.KeyOverhead + len(o.Key) + o.Bytes()
	switch {
	case key.bytes > p.Bytes: // it would push out all others first, and then go as well
		key.rev = 0
	case p.Policy == settings.VolatileLRM && s.Keys.JobKeys.IsLock(o.Key):
		key.rev = math.MaxUint64
	}
	sample.add(key)
}

// oldestKeys keeps as few of the oldest keys that it is given as free some bytes. Which those are does not depend on the
// order in which they come. It implements heap.Interface, with the newest on top.
type oldestKeys struct {
	recentKeys
	wanted int // bytes
	seen   int // keys
}

func (o *oldestKeys) Less(i, j int) bool { return o.all[j].olderThan(&o.all[i]) }

func (c *candidate) olderThan(other *candidate) bool {
	return c.rev < other.rev || c.rev == other.rev && c.Name < other.Name
}

func (o *oldestKeys) suffice() bool { return o.bytes >= o.wanted || len(o.all) >= maxEvictedPerEntry }

func (o *oldestKeys) add(c candidate) {
	o.seen++
	if o.suffice() && o.all[0].olderThan(&c) {
		return
	}
	heap.Push(o, c)
	for o.bytes-o.all[0].bytes >= o.wanted || len(o.all) > maxEvictedPerEntry {
		heap.Pop(o)
	}
}

// enough reports whether the keys are a small share of those that were seen.
func (o *oldestKeys) enough() bool {
	return o.suffice() && o.seen >= max(sampleShare*len(o.all), minSample)
}

// keys empties the heap, and returns the oldest first.
func (o *oldestKeys) keys() []keyspace.Key {
	keys := make([]keyspace.Key, len(o.all))
	for i := range keys {
		keys[len(keys)-1-i] = heap.Pop(o).(candidate).Key
	}
	return keys
}
