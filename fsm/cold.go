package fsm

import (
	"math"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/value"
)

// Eviction says where a node keeps cold data, and how much memory it has.
type Eviction keyspace.Evictor

// A KeyFilter chooses the keys for [Search], as the field Filter of an Eviction.
type KeyFilter = keyspace.Filter

// A FoundKey is a result of [Search].
type FoundKey = keyspace.Found

// Search returns the keys that the state's KeyFilter chooses in a part of a database, and reads few others from the
// disk. The first cursor is 0, and so is next after the last part.
func Search(s *State, db, cursor int) (found []FoundKey, next int, err error) {
	defer catchStorageFault(&err)
	found, next = s.store.Keys.Search(db, cursor)
	return found, next, nil
}

// ResidentShare is the part of a node's memory that resident data always get.
const ResidentShare = keyspace.ResidentShare

// Pressure says how much a state needs a pass of eviction.
type Pressure int

// The degrees of pressure.
const (
	Relaxed Pressure = iota
	Due              // a pass should begin
	Urgent           // entries should wait for it
)

// SetEviction lets the state hold cold data. Call it at most once, before the first entry.
func (s *State) SetEviction(e Eviction) { s.store.Keys.Eviction = keyspace.Evictor(e) }

// Pressure returns the present pressure.
func (s *State) Pressure() Pressure {
	switch due, urgent := s.store.Keys.Excess(); {
	case urgent:
		return Urgent
	case due:
		return Due
	}
	return Relaxed
}

// A Pass visits the keys once, in slices between entries, and evicts what is over budget.
type Pass = keyspace.Pass

// NewPass returns a pass that relieves the present pressure. Ahead of a snapshot it also takes what is
// due to be evicted later, so that this is written only once. Sparse may be nil; see value.Spiller.
func (s *State) NewPass(snapshot bool, sparse func(*value.Segment) bool) *Pass {
	return s.store.Keys.NewPass(snapshot, sparse)
}

// NewYieldingPass returns a pass that makes room for a read that has ended with Crowded.
func (s *State) NewYieldingPass() *Pass { return s.store.Keys.NewYieldingPass() }

// NewDefragmentingPass returns a pass that closes the gaps which scattered deletions have left in the heap.
func NewDefragmentingPass() *Pass { return keyspace.NewDefragmentingPass() }

// NewStoringPass returns a pass that stores new blocks of keys, so that an image can refer to them.
func (s *State) NewStoringPass() *Pass { return s.store.Keys.NewStoringPass() }

// yield makes room for the largest request that an entry may have.
func (s *State) yield() {
	if s.store.Keys.Eviction.Store != nil && s.store.Keys.RequestRoom() < math.MaxInt {
		s.Evict(s.NewYieldingPass(), math.MaxInt)
		s.window.begin(s)
	}
}

// Evict goes on with a pass for about so many bytes of work, and reports whether it is done. Like Apply it
// needs exclusive access to the state.
func (s *State) Evict(p *Pass, work int) (done bool) {
	if done = s.store.Keys.Evict(p, work); !s.store.Keys.Undo.Recording() {
		s.window.end(s)
	}
	return done
}

// EachStub calls f with all stubs of the view, in no particular order.
func (f *Frozen) EachStub(do func(value.Stub)) {
	f.keys.EachStub(do)
	f.eachPartStub(do)
}

// SumStubs reports what EachStub does, partly as sums, without a visit to each key. A segment may come more than once.
func (f *Frozen) SumStubs(add func(segment *value.Segment, records, bytes int)) {
	f.keys.SumStubs(add)
	f.eachPartStub(func(s value.Stub) { add(s.Segment, 1, int(s.Size)) })
}

func (f *Frozen) eachPartStub(do func(value.Stub)) {
	if f.fields.Loading != nil {
		for _, part := range f.fields.Loading.Parts {
			if stub, cold := part.Stub(); cold {
				do(stub)
			}
		}
	}
}

// Packed reports whether an image would be quicker to write and to read, even if it has no stubs.
func (f *Frozen) Packed() bool { return f.keys.Packed() }

// Check walks the whole state and reports every invariant that does not hold. It is for tests.
func (s *State) Check() error { return s.store.Keys.Check() }

// A Footprint estimates where the data are, in bytes of heap.
type Footprint struct {
	// Pinned cannot leave memory: keys, deadlines, short members and stubs. It is the same on all
	// nodes. Above PinnedLimit, writes that add data are refused. A limit of 0 means none.
	Pinned, PinnedLimit int64
	// Resident is in this node's memory, and includes Pinned. Cold is on its disk only.
	Resident, Cold int64
	// Passing is what a snapshot has besides the data: large writes that are arriving, pops that are not delivered yet,
	// and the names of keys that were just deleted.
	Passing int64
}

// Footprint returns the present estimates.
func (s *State) Footprint() Footprint {
	pinned, resident, cold := s.store.Keys.Footprint()
	passing := s.store.Deliveries.Bytes + s.store.Keys.Tombstones.Bytes
	for i := range s.store.Large {
		passing += cap(s.store.Large[i].Got)
	}
	return Footprint{
		Pinned: int64(pinned), PinnedLimit: int64(s.store.PinnedLimit()),
		Resident: int64(resident), Cold: int64(cold + coldPartBytes(s.store.Loading)), Passing: int64(passing),
	}
}

// A Hold says what sessions have to hold back. They act on that, and the state does not. The zero value holds nothing back.
type Hold struct {
	Reserve Reserve
	// FullDatabases has the reserves of those that are beyond their quotas. It must not be changed.
	FullDatabases map[int]Reserve
	// InTransit is the bytes of jobs that a scheduler has taken at once, and is about to put back.
	InTransit int64
	// FullPops are the sizes of pops that have to wait for others to be confirmed.
	FullPops cost.ClassSet
	// PendingPops is cost.AnySize while unconfirmed pops take some of the memory for a request.
	PendingPops cost.ClassSet
}

// A Reserve is the space that a full cluster keeps for workers.
type Reserve = limits.Reserve

// ReserveOf returns the reserve that applies in a database: its own or the cluster's, whichever is used more.
func (h Hold) ReserveOf(db int) Reserve {
	if own, full := h.FullDatabases[db]; full && (h.Reserve.Size == 0 || own.Used > h.Reserve.Used) {
		return own
	}
	return h.Reserve
}

// Hold returns the present Hold.
func (s *State) Hold() Hold {
	h := Hold{Reserve: s.store.Shortage.Reserve(s.store.Gauges()), FullDatabases: s.DatabaseReserves(), InTransit: s.store.Transit.Bytes}
	if pops := &s.store.Deliveries; FeatureClientShares.On(s.store.Level) {
		h.FullPops, h.PendingPops = pops.Full(len(pops.List), &s.store), pops.Pending(&s.store)
	}
	return h
}

// Allowance returns how many bytes requests have been charged for writing to the nodes' disks, and how many more they
// may write. Unless it holds, there is no limit and nothing is counted.
func (s *State) Allowance() (spent, left int64, holds bool) {
	a := &s.store.Allowance
	return a.Spent, a.Left(), a.Holds(a.Early && s.store.Settings.MayBeCold(s.Bytes()))
}

// Grant reports whether the leader has granted an allowance, and whether no member had cold data until then.
func (s *State) Grant() (made, early bool) {
	return s.store.Allowance.Granted(), s.store.Allowance.Early
}
