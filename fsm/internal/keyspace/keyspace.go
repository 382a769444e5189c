package keyspace

import (
	"maps"
	"slices"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/value"
)

const (
	Databases  = 16                 // that SELECT reaches
	ScheduleDB = Databases          // holds simpledb's schedule, out of reach of the commands for keys
	JobsDB     = ScheduleDB + 1     // holds the jobs that are out of the lists of database 0; the next ones, of the others
	AllDBs     = JobsDB + Databases // the number of databases with the hidden ones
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
	DBs        [AllDBs]DB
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
	s := Keyspace{epoch: 1, freezes: 1, JobKeys: JobKeys{HoldsJob: never, IsLock: never}}
	for db := JobsDB; db < AllDBs; db++ {
		s.DBs[db] = newJobDB()
	}
	return s
}

// Epoch returns the epoch for new containers.
func (s *Keyspace) Epoch() uint64 { return s.epoch }

// Share begins a new epoch, after which two objects may share the parts of a container.
func (s *Keyspace) Share() { s.epoch++ }

// Count returns the number of keys of all databases, hidden ones included.
func (s *Keyspace) Count() (n int) {
	for db := range s.DBs {
		n += s.DBs[db].Size
	}
	return n
}

// Delete removes key, which holds o. For WATCH it counts as deleted at an index.
func (s *Keyspace) Delete(db int, key string, o *Object, index uint64) {
	s.addTombstone(db, key, index)
	s.Drop(&s.DBs[db], key, o)
}

// Clear deletes all keys of a database, and the jobs that are out of its lists. Nothing may be dirty.
func (s *Keyspace) Clear(db int) {
	s.addTombstones(db)
	s.retain(clearBytes)
	old, jobs := s.DBs[db], s.DBs[JobsDB+db]
	s.Undo.OnUndo(func() { s.DBs[db], s.DBs[JobsDB+db] = old, jobs })
	s.DBs[db], s.DBs[JobsDB+db] = DB{Rev: old.Rev}, newJobDB()
}

// ClearWork is the most steps that clearing a database takes, including its tombstones.
const ClearWork = shards*cost.Element + maxClearTombstones*cost.Insert

// Swap swaps the contents of two databases in constant time. Nothing may be dirty. For WATCH all keys of
// both have changed: Rev says so of those that exist, tombstones of those that do not.
func (s *Keyspace) Swap(first, second int) {
	s.retain(clearBytes)
	s.addTombstones(first)
	s.addTombstones(second)
	a, b := &s.DBs[first], &s.DBs[second]
	jobs, jobs2 := &s.DBs[JobsDB+first], &s.DBs[JobsDB+second]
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
	dbs, deleted := s.DBs, s.Tombstones
	s.Undo.OnUndo(func() { s.DBs, s.Tombstones = dbs, deleted })
	s.DBs, s.Tombstones = from.DBs, tombstones{floor: s.Index}
	for db := range s.DBs {
		s.DBs[db].Rev = s.Index
	}
	if from.JobKeys.ID != s.JobKeys.ID {
		s.countVolatile()
	}
}

// Exchange takes the keys of another keyspace in place of its own. Unlike Replace it is no write: it leaves the
// revisions alone, and cannot be undone.
func (s *Keyspace) Exchange(from *Keyspace) {
	for db := range s.DBs {
		rev := s.DBs[db].Rev
		s.DBs[db] = from.DBs[db]
		s.DBs[db].Rev = rev
	}
	if from.JobKeys.ID != s.JobKeys.ID {
		s.countVolatile()
	}
}

// A View is the keyspace at one index. It does not change while the keyspace does.
type View struct {
	Index      uint64
	DBs        [AllDBs]DB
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
	for db := range s.DBs {
		k := &s.DBs[db]
		f.DBs[db] = DB{shards: k.shards.clone(), Size: k.Size, sizes: k.sizes, usage: maps.Clone(k.usage), Rev: k.Rev}
		f.DBs[db].disk = pagedSums{k.disk.sizes, maps.Clone(k.disk.usage)}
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
	for db := range f.DBs {
		groups := f.DBs[db].shards
		for g := range groups {
			if !p.Whole() && g*p.Of/MaxParts != p.Number {
				groups[g] = nil
			}
		}
	}
}

// Release lets go of the keys and of their cold data, even if the view itself stays reachable.
func (f *View) Release() {
	for db := range f.DBs {
		f.DBs[db].shards = nil
	}
	if f.release != nil {
		f.release()
	}
}

// ScheduleKey is the only key of ScheduleDB.
var ScheduleKey = []byte("schedule")

// DropSchedule deletes the schedule.
func (s *Keyspace) DropSchedule() {
	k := &s.DBs[ScheduleDB]
	if o := k.Get(ScheduleKey); o != nil {
		s.Drop(k, o.Key, o)
	}
}
