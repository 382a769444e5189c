package keyspace

import (
	"math"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/value"
)

// An Evictor says where cold data go, and how much memory there is. Each node decides for itself what is
// cold, so nothing here may touch a revision or anything else that is replicated.
type Evictor struct {
	Store value.ColdStore // nil keeps everything in memory
	// Memory is the node's, in bytes. With 0 everything is evicted at once, which is for tests.
	Memory int
	// Pin is called for each frozen view, and keeps the segments that exist until the function that it
	// returns is called. It may be nil.
	Pin func() (release func())
	// Tight reports whether the real heap asks for everything to be evicted, whatever the estimates say. It must
	// be cheap, and may be nil.
	Tight func() bool
	// DiskRoom returns how many more bytes the disk can take. Each snapshot has the resident data, so less stays
	// resident if that is little. It must be cheap, and may be nil.
	DiskRoom func() int
	// Copied is called within a command each time that changes may have copied a 64th of the memory. Frozen views
	// keep the originals. It may block, and may be nil.
	Copied func()
	// Filter chooses the keys for Keyspace.Search.
	Filter Filter
}

const (
	// ResidentShare is the part of the memory that resident data always get. The limits of requests rely on it.
	ResidentShare = 4
	// Of data that do not fit, a generation gathers between two passes: a 32nd of the memory.
	GenerationShare = 32
	// maxWarmQueues limits the resident chunks of long lists and streams; see Evictor.warmQueues. They
	// are read in order, so the disk serves them well, and snapshots need not write them again.
	maxWarmQueues = 256 << 20
	// maxLoose limits what loose keys waste, however much memory there is. It is that of about half a million.
	maxLoose = 64 << 20
	// garbageShare is the part of the blocks that may be dead. Getting rid of it copies them all.
	garbageShare = 32
	// snapshotCopies is how many times resident data may be on the disk.
	snapshotCopies = 3
)

func (e *Evictor) generation() int { return min(e.Memory/GenerationShare, maxWarmQueues) }

// warmQueues returns the limit on resident queues. A large node keeps more until a backlog has outgrown that,
// since popping a cold job takes more CPU time.
func (e *Evictor) warmQueues(z *sizes) int {
	most := e.Memory / GenerationShare
	if z.cold > 0 || min(most, z.warmQueues) <= maxWarmQueues {
		return maxWarmQueues
	}
	if e.DiskRoom != nil {
		most = min(most, e.DiskRoom()/GenerationShare)
	}
	return max(most, maxWarmQueues)
}

func (e *Evictor) tight() bool { return e.Tight != nil && e.Tight() }

// directory returns the store as one, or nil.
func (e *Evictor) directory() value.Directory {
	d, _ := e.Store.(value.Directory)
	return d
}

// packs reports whether keys can be packed at a level.
func (e *Evictor) packs(l uint64) bool { return level.PackedKeys.On(l) && e.directory() != nil }

// pages reports whether keys can be paged at a level.
func (e *Evictor) pages(l uint64) bool { return level.PagedKeys.On(l) && e.directory() != nil }

// compacts reports whether data of such sizes are large enough for small containers to be flat.
func (e *Evictor) compacts(z *sizes) bool {
	return e.Store != nil && z.Bytes >= e.Memory/GenerationShare
}

// forUse returns how much may be resident for the sake of data in use. Beyond ResidentShare that memory is
// borrowed from requests; see Keyspace.RequestRoom.
func (e *Evictor) forUse(l uint64) int {
	if !level.MemoryShares.On(l) {
		return 0
	}
	most := (cost.PinnedShare + cost.EvictableShare).Of(e.Memory)
	if e.DiskRoom != nil {
		most = min(most, e.DiskRoom()/snapshotCopies)
	}
	return most
}

// looseBudget returns how much memory keys may waste before they are packed. Loose ones are quicker, so small data stay so.
func (e *Evictor) looseBudget(z sizes, short bool) int {
	if short {
		return e.generation() / 2
	}
	return min(max(e.Memory/ResidentShare-z.resident()+z.loose, e.generation()/2), maxLoose)
}

// keyBudget returns how much memory keys may take that could be paged, if not all data fit. It is what the pinned
// data leave of so many bytes, since values are evicted first. A generation at least gathers between two runs.
func (e *Evictor) keyBudget(z sizes, of int) int {
	return max(of-(z.pinned-z.spare-z.pageable), e.generation())
}

// An excess says by how many bytes each class of resident data exceeds its budget.
type excess struct {
	queues, others, loose, garbage, keys int
	short                                bool // not all that could be resident fits
	used                                 int  // how much of the data in use can stay then
}

func (x excess) most() int { return max(x.queues, x.others, x.loose, x.garbage, x.keys) }

// excess applies the budgets to data of such sizes. ForUse is at most what that method returns.
// Arriving is that of Keyspace.
func (e *Evictor) excess(z sizes, l uint64, forUse, arriving int) (x excess) {
	packs, pinned := e.packs(l), z.pinned-z.spare
	if !packs {
		pinned, z.loose = pinned+z.loose, 0
	}
	all := pinned + z.inline + z.other
	if packs && z.inline+z.garbage > 0 && e.directory().Pinned() { // they cannot be freed now
		z.inline, z.garbage = 0, 0
	}
	if e.tight() {
		x = excess{queues: z.warmQueues, others: z.warmOther + z.inline, loose: z.loose, garbage: z.garbage, short: true}
		if e.pages(l) { // fewer keys are not worth writing the small runs again
			x.keys = z.ready - z.paged - e.generation()/2
		}
		return x
	}
	most := max(cost.BesideWrite(e.Memory, arriving)-e.generation(), 0)
	least, forUse := min(e.Memory/ResidentShare, most)-all, min(forUse, most)
	room := max(forUse-all, least)
	x.queues = z.warmQueues - min(max(room-z.cold, least, e.generation()), e.warmQueues(&z))
	if x.short = room < 0; x.short {
		x.used = min(max(forUse-pinned+z.paged-e.generation(), 0), z.used)
		x.others = min(-room, z.warmOther+z.inline-x.used-e.generation())
	}
	if x.short && e.pages(l) {
		x.keys = min(-room, z.ready-z.paged-e.keyBudget(z, min(e.Memory/ResidentShare, most)))
	}
	x.loose = z.loose - e.looseBudget(z, x.short)
	x.garbage = z.garbage - max(min(e.generation()/2, maxLoose), (pinned-z.paged+z.inline)/garbageShare)
	return x
}

// Excess reports whether a pass should begin, and whether entries should wait for it.
func (s *Keyspace) Excess() (due, urgent bool) {
	e := &s.Eviction
	if e.Store == nil {
		return false, false
	}
	x := s.excess(s.sizes(), e.forUse(s.Level))
	return x.most() > 0, max(x.queues, x.others, 2*(x.loose-s.inherited), 2*x.garbage, x.keys-s.unpaged) > e.generation()
}

// excess is that of the Evictor for the keyspace's own sizes.
func (s *Keyspace) excess(z sizes, forUse int) excess {
	z.ready -= s.clashing
	return s.Eviction.excess(z, s.Level, forUse, s.Arriving)
}

// RaiseTo sets the level between entries. If that allows packing or paging, all keys are over their budget at once. They take no
// more memory than before, so entries do not wait for them.
func (s *Keyspace) RaiseTo(l uint64) {
	if s.Level != l && !s.Eviction.packs(s.Level) {
		s.inherited = s.sizes().loose
	}
	if s.Level != l && !s.Eviction.pages(s.Level) {
		s.unpaged = s.sizes().ready
	}
	s.Level = l
}

// RequestRoom returns how much a request may hold before the resident data have to give back what they have
// borrowed, by a pass from NewYieldingPass. It differs between nodes.
func (s *Keyspace) RequestRoom() int {
	z, memory := s.sizes(), s.Eviction.Memory
	resident := z.resident() - cost.EvictableShare.Of(memory)
	if memory == 0 || resident <= max(z.pinnedAt(s.Level), memory/ResidentShare) {
		return math.MaxInt
	}
	return (cost.PinnedShare + cost.HeadroomShare + cost.RequestShare).Of(memory) - resident - s.Arriving
}
