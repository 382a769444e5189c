package keyspace

import (
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// A key is either loose, which is an object in its shard's table, or packed, which is a live record in one of the
// shard's blocks or pages. Like eviction, that differs between nodes and never shows. A read makes an object of the record
// for itself. A write first moves the key to the table, and a later pass packs it again; see repack.go.

// packs are the packed keys of a shard. New ones are merged into the young pack, and that only now and then
// into the old one. Epoch is that of a bucket.
type packs struct {
	ages    [2]pack
	indexes []pageIndex // of the paged keys, the oldest first
	epoch   uint32
}

const old, young = 0, 1

// A pack is a block, and which of its records still count. The zero value is empty.
type pack struct {
	*block
	dead []uint64 // a bit for each record; nil if all live
	live int

	stored value.Stub // of the block, or zero; see blockstore.go

	// Of all its deadlines only the first is among those of the database. Frozen views ignore these two.
	next int             // its place in due
	head *value.Deadline // nil for none
}

// A place is that of a record in a database.
type place struct {
	shard  uint16
	age    uint8
	record uint32
}

func (p *pack) isDead(i int) bool { return p.dead != nil && p.dead[i/64]>>(i%64)&1 != 0 }

// records yields the live records.
func (p *pack) records(yield func(int) bool) {
	for i := 0; p.live > 0 && i < len(p.index); i++ {
		if !p.isDead(i) && !yield(i) {
			return
		}
	}
}

// liveDue returns the first place in due from a given one on whose record lives, or the end.
func (p *pack) liveDue(from int) int {
	for from < len(p.due) && p.isDead(int(p.due[from])) {
		from++
	}
	return from
}

// dueAt returns a new deadline for a place in due, or nil for the end. Its key is a part of the block.
func (p *pack) dueAt(i int) *value.Deadline {
	if i == len(p.due) {
		return nil
	}
	at, name := p.deadline(p.due[i])
	return &value.Deadline{At: at, Key: resp.Shared(name)}
}

// setHead enters a pack's first deadline from a place in due on, instead of its present one.
func (k *DB) setHead(p *pack, from int) {
	k.dropHead(p)
	p.next = p.liveDue(from)
	if p.head = p.dueAt(p.next); p.head != nil {
		k.Due.Add(p.head)
		k.unlisted--
	}
}

func (k *DB) dropHead(p *pack) {
	if p.head != nil {
		k.Due.Remove(p.head)
		p.head = nil
		k.unlisted++
	}
}

// find returns the live record of a key in a block, or a nil pack. Ps may be nil.
func (ps *packs) find(hash uint64, key []byte) (*pack, place) {
	for age := 0; ps != nil && age < len(ps.ages); age++ {
		if p := &ps.ages[age]; p.live > 0 {
			if i := p.find(tagOf(hash), key); i >= 0 && !p.isDead(i) {
				return p, place{uint16(hash >> (64 - shardBits)), uint8(age), uint32(i)}
			}
		}
	}
	return nil, place{}
}

// get returns a new object for a packed key, or nil.
func (ps *packs) get(hash uint64, key []byte) *Object {
	if p, at := ps.find(hash, key); p != nil {
		return p.object(int(at.record))
	}
	if index, at := ps.findPaged(hash, key); index >= 0 {
		return at.object(at.record)
	}
	return nil
}

// all yields the packs that have a block. Ps may be nil.
func (ps *packs) all(yield func(*pack) bool) {
	for age := 0; ps != nil && age < len(ps.ages); age++ {
		if p := &ps.ages[age]; p.block != nil && !yield(p) {
			return
		}
	}
}

// ownPacks copies the shard's packs, but not their blocks and entries, if a frozen view shares them.
func (sh *shard) ownPacks(epoch uint32) *packs {
	if sh.packs == nil {
		sh.packs = &packs{epoch: epoch}
	} else if sh.packs.epoch != epoch {
		sh.packs = &packs{sh.packs.ages, slices.Clone(sh.packs.indexes), epoch}
		for p := range sh.packs.all {
			p.dead = slices.Clone(p.dead)
		}
		for i := range sh.packs.indexes {
			x := &sh.packs.indexes[i]
			x.dead, x.runs = slices.Clone(x.dead), slices.Clone(x.runs)
		}
	}
	return sh.packs
}

// packed reports whether an object that a key holds was made from a record, and so is in no table.
func (o *Object) packed() bool { return o.epoch.number() == 0 }

// loosen moves a packed key to its shard's table, and returns its object. That is o, unless o is outdated.
func (s *Keyspace) loosen(k *DB, o *Object) *Object {
	key := []byte(o.Key)
	hash := xxhash.Sum64(key)
	sh := s.writable(k, hash)
	ps := sh.ownPacks(s.freezes)
	at, found := k.kill(ps, hash, key)
	if !found {
		at, found = s.killPaged(k, ps, hash, key)
	}
	if !found {
		return sh.get(hash, key)
	}
	k.subtract(new(o.sizes()))
	cold := o.epoch[2] & coldBit
	o.epoch = stampOf(s.epoch) // so the undo log need not keep it
	o.epoch[2] |= cold
	k.add(new(o.sizes()))
	sh.set(hash, key, o)
	k.enter(o)
	s.Undo.loosened(k, at)
	return o
}

// kill marks the record of a key in a block dead, and returns its place. The packs must not be shared.
func (k *DB) kill(ps *packs, hash uint64, key []byte) (at place, found bool) {
	p, at := ps.find(hash, key)
	if p == nil {
		return at, false
	}
	i := int(at.record)
	if p.dead == nil {
		p.dead = make([]uint64, (len(p.index)+63)/64)
	}
	p.dead[i/64] |= 1 << (i % 64)
	p.live--
	var r record
	r.parse(p.raw(i))
	k.usage.count(&r, -1)
	k.garbage += p.heap(i)
	if r.at != 0 {
		if k.unlisted--; p.due[p.next] == at.record {
			k.setHead(p, p.next)
		}
	}
	return at, true
}

// revive reverts loosen and what has become of the key since. Rollback restores the sums itself.
func (s *Keyspace) revive(k *DB, at place) {
	ps := k.shards.at(int(at.shard)).ownPacks(s.freezes)
	if at.age == pagedAge {
		s.revivePaged(k, ps, at)
		return
	}
	p, i := &ps.ages[at.age], int(at.record)
	var r record
	r.parse(p.raw(i))
	s.restore(k, string(r.name), nil)
	p.dead[i/64] &^= 1 << (i % 64)
	p.live++
	k.usage.count(&r, 1)
	if r.at != 0 {
		k.unlisted++
		if due := p.searchDue(p.due, r.at, r.name); due < p.next {
			k.setHead(p, due)
		}
	}
}

// Expiring returns how many keys have a deadline.
func (k *DB) Expiring() int { return k.Due.Len() + k.unlisted }

// Passed returns how many keys have expired at a time. The work grows with these, not with all.
func (k *DB) Passed(now int64) int {
	n := k.Due.Passed(now)
	if k.unlisted == 0 {
		return n
	}
	for _, sh := range k.shards.used {
		for x, r := range sh.packs.runs {
			n += x.passed(r, now)
		}
		for p := range sh.packs.all {
			if p.head == nil {
				continue
			}
			for i := p.liveDue(p.next + 1); i < len(p.due); i = p.liveDue(i + 1) {
				if at, _ := p.deadline(p.due[i]); at > now {
					break
				}
				n++
			}
		}
	}
	return n
}
