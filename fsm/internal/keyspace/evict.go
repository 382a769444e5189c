package keyspace

import (
	"math"

	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/value"
)

// An Evictor says where cold data go, and how much memory there is. Each node decides for itself what is
// cold, so nothing here may touch a revision or anything else that is replicated.
type Evictor struct {
	Store  value.ColdStore // nil keeps everything in memory
	Memory int             // bytes; with 0 everything is evicted at once
	Pin    func() (release func())
	Tight  func() bool // whether the real heap leaves no budget; may be nil
}

const (
	// Data that fit into a quarter of the memory stay there.
	ResidentShare = 4
	// Of data that do not fit, a generation gathers between two passes: a 32nd of the memory.
	GenerationShare = 32
	// maxWarmQueues limits the resident chunks of lists and streams however much memory there is. They
	// are read in order, so the disk serves them well, and snapshots need not write them again.
	maxWarmQueues = 256 << 20
	// maxLoose limits what loose keys waste, however much memory there is. It is that of about half a million.
	maxLoose = 64 << 20
	// garbageShare is the part of the blocks that may be dead. Getting rid of it copies them all.
	garbageShare = 32
)

func (e *Evictor) generation() int { return min(e.Memory/GenerationShare, maxWarmQueues) }

func (e *Evictor) tight() bool { return e.Tight != nil && e.Tight() }

// directory returns the store as one, or nil.
func (e *Evictor) directory() value.Directory {
	d, _ := e.Store.(value.Directory)
	return d
}

// packs reports whether keys can be packed at a level.
func (e *Evictor) packs(l uint64) bool { return level.PackedKeys.On(l) && e.directory() != nil }

// looseBudget returns how much memory keys may waste before they are packed. Loose ones are quicker, so small data stay so.
func (e *Evictor) looseBudget(z sizes, short bool) int {
	if short {
		return e.generation() / 2
	}
	return min(max(e.Memory/ResidentShare-z.resident()+z.loose, e.generation()/2), maxLoose)
}

// An excess says by how many bytes each class of resident data exceeds its budget.
type excess struct {
	queues, others, loose, garbage int
	short                          bool // not all that could be resident fits
}

func (x excess) most() int { return max(x.queues, x.others, x.loose, x.garbage) }

func (e *Evictor) excess(z sizes, l uint64) (x excess) {
	packs := e.packs(l)
	room := e.Memory/ResidentShare - (z.pinned - z.spare + z.inline + z.other)
	if !packs {
		room -= z.loose
		z.loose = 0
	} else if z.inline+z.garbage > 0 && e.directory().Pinned() { // they cannot be freed now
		z.inline, z.garbage = 0, 0
	}
	if e.tight() {
		return excess{z.warmQueues, z.warmOther + z.inline, z.loose, z.garbage, true}
	}
	x.queues = z.warmQueues - min(max(room, e.generation()), maxWarmQueues)
	if x.short = room < 0; x.short {
		x.others = z.warmOther + z.inline - e.generation()
	}
	x.loose = z.loose - e.looseBudget(z, x.short)
	x.garbage = z.garbage - max(min(e.generation()/2, maxLoose), (z.pinned-z.spare+z.inline)/garbageShare)
	return x
}

// Excess reports whether a pass should begin, and whether entries should wait for it.
func (s *Keyspace) Excess() (due, urgent bool) {
	if s.Eviction.Store == nil {
		return false, false
	}
	x := s.Eviction.excess(s.sizes(), s.Level)
	return x.most() > 0, max(x.queues, x.others, 2*x.loose, 2*x.garbage) > s.Eviction.generation()
}

// A Pass visits all keys once, in slices between entries, and evicts all that it finds of a class. What
// is in use comes back with the next write, and reads are cached. That costs less than to track use.
type Pass struct {
	queues, others bool
	spiller        value.Spiller
	packer         packer

	db, shard int      // to visit next
	unpacked  bool     // the previous shard is still to be packed
	keys      []string // left to do of the previous shard, last first
	cursor    uint64   // within the last of them
	stay      int      // work left for that key, so that one that keeps growing is not chased forever
}

// NewPass returns a pass that relieves the present pressure. Ahead of a snapshot it also takes what is
// due to be evicted later, so that this is written only once. Sparse may be nil; see value.Spiller.
func (s *Keyspace) NewPass(snapshot bool, sparse func(*value.Segment) bool) *Pass {
	z := s.sizes()
	x := s.Eviction.excess(z, s.Level)
	p := &Pass{
		queues: x.queues > 0 || x.others > 0 || snapshot && z.cold > 0, others: x.others > 0 || x.short && snapshot,
		spiller: value.Spiller{Store: s.Eviction.Store, Sparse: sparse},
	}
	if s.Eviction.packs(s.Level) {
		p.packer = packer{segments: s.Eviction.directory(), spiller: &p.spiller, loose: x.loose > 0, garbage: x.garbage > 0, shorts: x.short}
	}
	return p
}

// Evict goes on with a pass for about so many bytes of work, and reports whether it is done. It may drop the undo log.
func (s *Keyspace) Evict(p *Pass, work int) (done bool) {
	for p.spiller.Left = work; p.spiller.Left > 0; {
		if p.db == len(s.DBs) {
			return true
		}
		switch k := &s.DBs[p.db]; {
		case len(p.keys) > 0:
			p.visitKey(s, k)
		case p.unpacked:
			if p.unpacked = false; k.shards != nil { // or it was cleared meanwhile
				p.packer.repack(s, k, p.shard-1)
			}
		case p.shard < len(k.shards)*groupSize && (p.wants(k.sizes) || p.packer.wants(k.sizes)):
			if p.wants(k.sizes) {
				p.visitShard(k.shards.at(p.shard))
			}
			p.shard, p.unpacked = p.shard+1, p.packer.wants(k.sizes) || p.spiller.Sparse != nil
		default:
			p.db, p.shard = p.db+1, 0
		}
	}
	return false
}

func (p *Pass) wants(z sizes) bool {
	return p.queues && z.warmQueues > 0 || p.others && z.warmOther > 0 || p.spiller.Sparse != nil && z.cold > 0
}

func (p *Pass) visitShard(sh *shard) {
	p.spiller.Left -= value.VisitWork * sh.size
	compacts := p.spiller.Sparse != nil
	sh.all(func(o *Object) {
		switch {
		case !compacts && (o.epoch.isCold() || !p.others && o.Kind != List && o.Kind != Stream):
			// This is told without a second cache miss.
		case o.cold() != nil && !p.spiller.Moves(o.cold().Stub):
		case p.wants(o.sizes()):
			p.keys = append(p.keys, o.Key)
		}
	})
}

// visitKey works on the last of the keys, which entries may have changed since its shard was visited.
func (p *Pass) visitKey(s *Keyspace, k *DB) {
	key := []byte(p.keys[len(p.keys)-1])
	done := true
	if o := k.Get(key); o != nil && !o.packed() && p.wants(o.sizes()) {
		if z := o.sizes(); p.stay <= 0 {
			p.stay = 2*(z.warmQueues+z.warmOther+z.cold) + value.VisitWork*o.Length()
		}
		s.Undo.Forget() // a rollback would restore the old object, and sums that no longer fit
		left := p.spiller.Left
		p.cursor, done = p.evict(s, k, s.unshare(k, key, o), p.cursor)
		p.stay -= left - p.spiller.Left
	}
	if done || p.stay <= 0 {
		p.keys, p.cursor, p.stay = p.keys[:len(p.keys)-1], 0, 0
	}
}

// evict works on an object that is not shared, and updates the sums of its database.
func (p *Pass) evict(s *Keyspace, k *DB, o *Object, cursor uint64) (next uint64, done bool) {
	w, before := &p.spiller, o.sizes()
	if p.others && len(o.Str) > value.PageSize && level.PagedStrings.On(s.Level) {
		o.InParts(s.epoch)
	}
	done = true
	switch c, isContainer := o.Held().(value.Container); {
	case o.cold() != nil:
		if moved := *o.cold(); w.Moves(moved.Stub) {
			moved.Stub = w.Move(moved.Stub)
			o.hold(&moved)
		}
	case p.others && o.evictsWhole():
		o.hold(newColdValue(w, o))
	case isContainer:
		w.Resident = p.queues && before.warmQueues > 0 || p.others && before.warmOther > 0
		next, done = w.Spill(c, cursor)
	}
	k.subtract(&before)
	k.add(new(o.sizes()))
	return next, done
}

// evictAll returns a pass that takes all of an object in one go.
func (e *Evictor) evictAll(queues, others bool) *Pass {
	return &Pass{queues: queues, others: others, spiller: value.Spiller{Store: e.Store, Left: math.MaxInt}}
}
