package keyspace

import (
	"math"

	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/value"
)

// A Pass visits the loose keys once, in slices between entries, and evicts what it finds of a class. It spares
// values in use, as far as they fit.
type Pass struct {
	queues, others bool
	defragments    bool   // it evicts nothing; see NewDefragmentingPass
	usedSince      uint64 // the first revision that is spared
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
	return s.newPass(snapshot, sparse, s.Eviction.forUse(s.Level))
}

// NewYieldingPass returns a pass after which the resident data keep to ResidentShare; see RequestRoom.
func (s *Keyspace) NewYieldingPass() *Pass {
	return s.newPass(false, nil, min(s.Eviction.forUse(s.Level), s.Eviction.Memory/ResidentShare))
}

// NewDefragmentingPass returns a pass that copies the elements which cannot be evicted; see value.Spiller.Defragment.
func NewDefragmentingPass() *Pass { return &Pass{defragments: true} }

func (s *Keyspace) newPass(snapshot bool, sparse func(*value.Segment) bool, forUse int) *Pass {
	z := s.sizes()
	x := s.excess(z, forUse)
	p := &Pass{
		queues: x.queues > 0 || x.others > 0 || snapshot && z.cold > 0, others: x.others > 0 || x.short && snapshot,
		spiller: value.Spiller{Store: s.Eviction.Store, Sparse: sparse},
	}
	if p.others {
		p.usedSince = s.usedSince(x.used)
	}
	if s.Eviction.packs(s.Level) {
		p.packer = packer{segments: s.Eviction.directory(), spiller: &p.spiller, loose: x.loose > 0, garbage: x.garbage > 0, shorts: x.short}
		if x.keys > 0 {
			p.packer.loose, p.packer.pages = true, true
		}
	}
	return p
}

// Evict goes on with a pass for about so many bytes of work, and reports whether it is done. It may drop the undo log.
func (s *Keyspace) Evict(p *Pass, work int) (done bool) {
	for p.spiller.Left = work; p.spiller.Left > 0; {
		if p.db == AllDBs {
			if p.packer.loose {
				s.inherited = 0
			}
			if p.packer.pages {
				s.unpaged, s.clashing = 0, p.packer.clashing
			}
			return true
		}
		switch k := s.DBs.At(p.db); {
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
			p.shard, p.unpacked = p.shard+1, p.packer.wants(k.sizes)
		default:
			p.db, p.shard = p.db+1, 0
		}
	}
	return false
}

func (p *Pass) wants(z sizes) bool {
	return p.defragments || p.queues && z.warmQueues > 0 || p.others && z.warmOther > 0 || p.spiller.Sparse != nil && z.cold > 0
}

// takes reports whether the value of o is to go, unless it is a long list or stream.
func (p *Pass) takes(o *Object) bool {
	return p.others && (o.flags&used == 0 || o.Rev < p.usedSince || o.Bytes() > maxUsed)
}

func (p *Pass) visitShard(sh *shard) {
	p.spiller.Left -= value.VisitWork * sh.size
	compacts := p.spiller.Sparse != nil
	sh.all(func(o *Object) {
		switch {
		case p.defragments:
			if value.CanDefragment(o.Held()) && !o.evictsWhole() {
				p.keys = append(p.keys, o.Key)
			}
		case !compacts && (o.epoch.isCold() || !p.takes(o) && (o.Kind != List && o.Kind != Stream || o.Bytes() <= maxUsed)):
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
			p.stay = p.mostWork(z, o.Length())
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

// mostWork returns twice the work that an object of such sizes and so many elements needs, unless it grows.
func (p *Pass) mostWork(z sizes, length int) int {
	if p.defragments {
		return 2*z.Bytes + 4*value.DefragmentWork*length
	}
	return 2*(z.warmQueues+z.warmOther+z.cold) + value.VisitWork*length
}

// evict works on an object that is not shared, and updates the sums of its database.
func (p *Pass) evict(s *Keyspace, k *DB, o *Object, cursor uint64) (next uint64, done bool) {
	if p.defragments {
		c, _ := o.Held().(value.Container) // the key may have another value by now
		return p.spiller.Defragment(c, cursor)
	}
	w, before, takes := &p.spiller, o.sizes(), p.takes(o)
	if takes && len(o.Str) > value.PageSize && level.PagedStrings.On(s.Level) {
		o.InParts(s.epoch)
	}
	done = true
	switch c, isContainer := o.Held().(value.Container); {
	case o.cold() != nil:
		if moved := *o.cold(); w.Moves(moved.Stub) {
			moved.Stub = w.Move(moved.Stub)
			o.hold(&moved)
		}
	case takes && o.evictsWhole():
		o.hold(newColdValue(w, o))
	case isContainer:
		w.Resident = p.queues && before.warmQueues > 0 || takes && before.warmOther > 0
		next, done = w.Spill(c, cursor)
	}
	k.subtract(&before)
	k.add(new(o.sizes()))
	return next, done
}

// evictAll returns a pass that takes all of an object in one go.
func (e *Evictor) evictAll(queues, others bool) *Pass {
	return &Pass{queues: queues, others: others, usedSince: math.MaxUint64, spiller: value.Spiller{Store: e.Store, Left: math.MaxInt}}
}
