package exec

import (
	"container/heap"
	"iter"
	"math"

	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/level5"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/fsm/value"
)

// Other numbers need a new level.
const (
	marginShare = 64      // of the lowest limit
	maxMargin   = 1 << 20 // bytes
	lockShare   = 16      // of the margin; a larger key is no lock
	// maxEvictedPerEntry bounds the time and the undo log of an entry. The leader proposes more entries if need be.
	maxEvictedPerEntry = 50_000
)

// A Policy deletes keys with a deadline when the data exceed maxmemory or the pinned limit, if the setting
// maxmemory-policy allows that. It runs between requests, so none sees a key go. Get one from Store.Policy.
//
// The keys that expire first go first, except for the locks and heartbeats of workers, which free next to nothing.
// Those expire before all results, or else were written after the results that expire with them. So it spares a
// margin's worth of the first keys, and another of those written last. It goes on until the data are a margin below the limits, so that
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

// UpdateJobKeys tells the keyspace which keys the policy spares at the present level, and with the present settings.
func (s *Store) UpdateJobKeys() {
	if level.KeyLayouts.On(s.Level) {
		s.Keys.SetJobKeys(settings.JobKeysOf(s.Settings))
	} else {
		s.Keys.SetJobKeys(level5.JobKeys)
	}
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

// goals is limits without a maxmemory that the other keys alone exceed. Deleting would not help, and it may be a typo.
func (p Policy) goals() (bytes, pinned int) {
	s := p.store
	if bytes, pinned = s.limits(); int(s.Bytes())-s.Keys.Volatile() > bytes {
		bytes = math.MaxInt
	}
	return bytes, pinned
}

// evictable returns how many bytes the policy can free at least. Less than a margin is not worth passing the keys that stay.
func (p Policy) evictable() int {
	if p.margin < 0 {
		return 0
	}
	return beyondSpared(p.store.Keys.Volatile(), p.margin)
}

func beyondSpared(volatile, margin int) int {
	if bytes := volatile - 2*margin; bytes >= margin {
		return bytes
	}
	return 0
}

// Due reports whether Evict would delete anything.
func (p Policy) Due() bool {
	if p.evictable() == 0 {
		return false
	}
	bytes, pinned := p.goals()
	return int(p.store.Bytes()) > bytes || p.store.Keys.Pinned() > pinned
}

// Evict deletes keys if that is due. Nothing may be dirty.
func (p Policy) Evict() {
	if !p.Due() {
		return
	}
	s := p.store
	maxBytes, maxPinned := p.goals()
	extraBytes, extraPinned := int(s.Bytes())-(maxBytes-p.margin), s.Keys.Pinned()-(maxPinned-p.margin)
	s.evict(byDeadline{s, p.margin, s.Keys.Earliest(), s.Keys.Volatile()}.victims(extraBytes, extraPinned))
}

// evict deletes the keys that a policy has chosen.
func (s *Store) evict(victims []keyspace.Key) {
	for _, v := range victims {
		o := s.Keys.DBs.At(v.DB).Get([]byte(v.Name))
		if o.Expired(s.Now) {
			s.RemoveExpired(v.DB, o)
			continue
		}
		s.remove(v.DB, o, s.Keys.Index)
		s.EvictedKeys++
		s.Keys.CountEviction(v.DB)
		s.notify(v.DB, notify.Evicted, "evicted", o.Key)
	}
	s.Entry.EndsWindow = true // the undo log holds what was freed
}

// byDeadline chooses among some volatile keys as a Policy does.
type byDeadline struct {
	store     *Store
	margin    int
	deadlines iter.Seq2[int, *value.Deadline] // with their databases, the earliest first
	volatile  int                             // the bytes of their keys
}

// victims returns the keys that have to go to free so many bytes, and so many pinned ones.
func (p byDeadline) victims(extraBytes, extraPinned int) (keys []keyspace.Key) {
	s := p.store
	take := func(c candidate) {
		keys = append(keys, c.Key)
		extraBytes, extraPinned = max(extraBytes, 0)-c.bytes, max(extraPinned, 0)-c.pinned
	}
	first, unseen, recent, seen := p.margin, p.volatile, recentKeys{}, 0
	for db, d := range p.deadlines {
		if unseen <= 0 {
			break
		}
		o := s.Keys.DBs.At(db).Get([]byte(d.Key))
		c := candidate{Key: keyspace.Key{DB: db, Name: d.Key}, rev: o.Rev, place: seen}
		c.bytes, c.pinned = s.Keys.Frees(o)
		if s.Keys.JobKeys.IsLock(d.Key) { // it counts as written last, since results may live no longer
			c.rev = math.MaxUint64
		}
		unseen -= c.bytes
		switch seen++; {
		case d.At > s.Now && c.bytes <= first:
			first -= c.bytes
			continue
		case d.At > s.Now && c.bytes <= p.margin/lockShare:
			for heap.Push(&recent, c); recent.bytes > p.margin; {
				take(heap.Pop(&recent).(candidate))
			}
		default:
			take(c)
		}
		if len(keys) > 0 && extraBytes <= 0 && extraPinned <= 0 || len(keys) >= maxEvictedPerEntry {
			break
		}
	}
	return keys
}

// A candidate is a key with a deadline, and what it would free.
type candidate struct {
	keyspace.Key
	bytes, pinned int
	rev           uint64
	place         int // in the order of deadlines
}

// recentKeys implements heap.Interface. The key that was written first is on top.
type recentKeys struct {
	all   []candidate
	bytes int
}

func (r *recentKeys) Len() int      { return len(r.all) }
func (r *recentKeys) Swap(i, j int) { r.all[i], r.all[j] = r.all[j], r.all[i] }

func (r *recentKeys) Less(i, j int) bool {
	a, b := &r.all[i], &r.all[j]
	return a.rev < b.rev || a.rev == b.rev && a.place < b.place
}

func (r *recentKeys) Push(c any) {
	r.all = append(r.all, c.(candidate))
	r.bytes += c.(candidate).bytes
}

func (r *recentKeys) Pop() any {
	c := r.all[len(r.all)-1]
	r.all, r.bytes = r.all[:len(r.all)-1], r.bytes-c.bytes
	return c
}
