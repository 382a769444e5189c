package keyspace

import (
	"maps"
	"slices"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/value"
)

// A Key names a key of a database.
type Key struct {
	DB   int
	Name string
}

// A Keyspace is all databases, and the journal of their changes. Make one with Empty.
type Keyspace struct {
	Index      uint64 // of the log entry applied last
	Level      uint64 // of the cluster
	DBs        Table
	Tombstones tombstones // recently deleted keys
	JobKeys    JobKeys    // see SetJobKeys

	epoch   uint64 // counts freezes and savepoints: an older object may be shared with a frozen view or the undo log
	viewed  uint64 // the epoch that the last freeze began
	freezes uint32 // counts freezes: an older shard is shared with a frozen view

	Undo  UndoLog
	dirty []Change // by the running command
	counts
	Eviction Evictor
	Arriving int // bytes of the large write that is next; resident data make way for it
	entry    entryEviction

	inherited int // of sizes.loose, what stems from a level without packing; see RaiseTo
	unpaged   int // likewise of sizes.ready
	clashing  int // of sizes.ready, what the last pass could not page; see takeBlocks
}

// Empty returns an empty keyspace.
func Empty() Keyspace {
	return Keyspace{epoch: 1, freezes: 1, JobKeys: JobKeys{HoldsJob: never, IsLock: never}}
}

// Epoch returns the epoch for new containers.
func (s *Keyspace) Epoch() uint64 { return s.epoch }

// Share begins a new epoch, after which two objects may share the parts of a container.
func (s *Keyspace) Share() { s.epoch++ }

// Count returns the number of keys of all databases, hidden ones included.
func (s *Keyspace) Count() (n int) {
	for _, k := range s.DBs.All {
		n += k.Size
	}
	return n
}

// Delete removes key, which holds o. For WATCH it counts as deleted at an index.
func (s *Keyspace) Delete(db int, key string, o *Object, index uint64) {
	s.addTombstone(db, key, index)
	s.Drop(s.DBs.At(db), key, o)
}

// CountEviction notes that a policy has deleted a key of a database.
func (s *Keyspace) CountEviction(db int) { s.DBs.byNumber[db].evicted++ }

// Evictions returns how many keys CountEviction has noted for a database. It is not replicated.
func (s *Keyspace) Evictions(db int) uint64 {
	if k := s.DBs.byNumber[db]; k != nil {
		return k.evicted
	}
	return 0
}

// Clear deletes all keys of a database, and the jobs that are out of its lists. Nothing may be dirty.
func (s *Keyspace) Clear(db int) {
	s.addTombstones(db)
	s.retain(clearBytes)
	k, jobs := s.DBs.Open(db), s.DBs.Open(JobsDB+db)
	old, oldJobs := *k, *jobs
	s.Undo.OnUndo(func() { *k, *jobs = old, oldJobs })
	*k, *jobs = DB{Rev: old.Rev}, newJobDB()
}

// ClearWork is the most steps that clearing a database takes, including its tombstones.
const ClearWork = shards*cost.Element + maxClearTombstones*cost.Insert

// Swap swaps the contents of two databases in constant time. Nothing may be dirty. For WATCH all keys of
// both have changed: Rev says so of those that exist, tombstones of those that do not.
func (s *Keyspace) Swap(first, second int) {
	s.retain(clearBytes)
	s.addTombstones(first)
	s.addTombstones(second)
	a, b := s.DBs.Open(first), s.DBs.Open(second)
	jobs, jobs2 := s.DBs.Open(JobsDB+first), s.DBs.Open(JobsDB+second)
	was, was2 := a.Rev, b.Rev
	s.Undo.OnUndo(func() {
		*a, *b, *jobs, *jobs2 = *b, *a, *jobs2, *jobs
		a.Rev, b.Rev = was, was2
	})
	*a, *b, *jobs, *jobs2 = *b, *a, *jobs2, *jobs
	a.Rev, b.Rev = s.Index, s.Index
}

// Replace takes all keys of another keyspace in place of its own. Nothing may be dirty. For WATCH every
// key has changed: they must have been loaded with the present index as Space.Rev.
func (s *Keyspace) Replace(from *Keyspace) {
	old, deleted := new(Table), s.Tombstones
	for db, k := range s.DBs.All {
		*old.Open(db) = *k
	}
	s.Undo.OnUndo(func() {
		s.DBs.take(old)
		for db, k := range s.DBs.All {
			k.Rev = old.At(db).Rev
		}
		s.Tombstones = deleted
	})
	s.DBs.take(&from.DBs)
	s.Tombstones = tombstones{floor: s.Index}
	for db := range FirstDatabases { // the keys' own revisions would do, but the encoding of all levels has these
		s.DBs.Open(db).Rev = s.Index
	}
	if from.JobKeys.ID != s.JobKeys.ID {
		s.countVolatile()
	}
}

// Exchange takes the keys of another keyspace in place of its own. Unlike Replace it is no write: it leaves the
// revisions alone, and cannot be undone.
func (s *Keyspace) Exchange(from *Keyspace) {
	s.DBs.take(&from.DBs)
	if from.JobKeys.ID != s.JobKeys.ID {
		s.countVolatile()
	}
}

// A View is the keyspace at one index. It does not change while the keyspace does.
type View struct {
	Index      uint64
	DBs        Table
	level      uint64
	jobKeys    JobKeys
	memory     int // Evictor.Memory
	segments   value.Directory
	tombstones tombstones
	release    func() // may be nil
}

// Freeze returns a view. It copies only the lists of shards: the first write to a shard copies that.
// The undo log must be empty.
func (s *Keyspace) Freeze() View {
	f := View{Index: s.Index, level: s.Level, jobKeys: s.JobKeys, memory: s.Eviction.Memory, segments: s.Eviction.directory()}
	f.tombstones = tombstones{floor: s.Tombstones.floor, All: slices.Clone(s.Tombstones.All)}
	for db, k := range s.DBs.All {
		disk := pagedSums{k.disk.sizes, maps.Clone(k.disk.usage)}
		*f.DBs.Open(db) = DB{shards: k.shards.clone(), Size: k.Size, sizes: k.sizes, usage: maps.Clone(k.usage), disk: disk, Rev: k.Rev}
	}
	s.epoch++
	s.viewed = s.epoch
	s.freezes++
	if s.Eviction.Pin != nil {
		f.release = s.Eviction.Pin()
	}
	return f
}

// Keyspace returns the keys of the view, only for reading. They have no index of deadlines, which no read needs.
func (f *View) Keyspace() Keyspace {
	return Keyspace{Index: f.Index, Level: f.level, JobKeys: f.jobKeys, DBs: f.DBs, Tombstones: f.tombstones, Eviction: Evictor{Memory: f.memory}}
}

// A Part is one of several equal ranges of the keys' hashes. The zero value is all keys.
type Part struct{ Number, Of int }

// MaxParts is the most parts that the keys can be divided into.
const MaxParts = shards / groupSize

// Whole reports whether the part is all keys.
func (p Part) Whole() bool { return p.Of <= 1 }

// Narrow lets go of the keys outside a part. The view's counts and sums stay those of all keys.
func (f *View) Narrow(p Part) {
	for _, k := range f.DBs.All {
		groups := k.shards
		for g := range groups {
			if !p.Whole() && g*p.Of/MaxParts != p.Number {
				groups[g] = nil
			}
		}
	}
}

// Release lets go of the keys and of their cold data, even if the view itself stays reachable.
func (f *View) Release() {
	for _, k := range f.DBs.All {
		k.shards = nil
	}
	if f.release != nil {
		f.release()
	}
}

// ScheduleKey is the only key of ScheduleDB.
var ScheduleKey = []byte("schedule")

// DropSchedule deletes the schedule.
func (s *Keyspace) DropSchedule() {
	k := s.DBs.At(ScheduleDB)
	if o := k.Get(ScheduleKey); o != nil {
		s.Drop(k, o.Key, o)
	}
}
