package keyspace

import (
	"bytes"

	"github.com/cespare/xxhash/v2"

	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// In an image the blocks of a database come before its loose keys, as their records:
//
//	blocks   mark { count(v) ( records(s) | 0 stub n(v) { dead(v) } ) } 0
//
// The mark is blocksMark with the database's number. A stored block still has its dead records, so a bitmap of n words follows.
const blocksMark = 100

// Packed reports whether the view has packed keys, which an image takes as they are.
func (f *View) Packed() bool { return anyPacked(&f.DBs) }

// Packed reports whether any key is packed.
func (s *Keyspace) Packed() bool { return anyPacked(&s.DBs) }

func anyPacked(dbs *Table) bool {
	for _, k := range dbs.All {
		if k.packedKeys() > 0 {
			return true
		}
	}
	return false
}

func (k *DB) packedKeys() (n int) {
	for _, sh := range k.shards.used {
		n += sh.len() - sh.size
	}
	return n
}

func (k *DB) encodeBlocks(e *value.Encoder, db int) {
	encodeNumber(e, blocksMark, db)
	for _, sh := range k.shards.used {
		for p := range sh.packs.all {
			if p.live > 0 && !e.Failed() {
				p.encode(e)
			}
		}
	}
	e.Byte(0)
}

func (p *pack) encode(e *value.Encoder) {
	if p.isStored() {
		e.Uvarint(uint64(len(p.index)))
		e.Byte(0)
		e.Stub(p.stored)
		e.Uvarint(uint64(len(p.dead)))
		for _, word := range p.dead {
			e.Uvarint(word)
		}
		return
	}
	e.Uvarint(uint64(p.live))
	if e.Uvarint(uint64(p.liveBytes())); p.dead == nil {
		e.Raw(p.data)
		return
	}
	for i := range p.records {
		e.Raw(p.raw(i))
	}
}

// pack reads what encode wrote behind a count of n. The block has no index yet.
func (d *Loader) pack(n uint64) pack {
	p := pack{block: &block{data: d.Bytes(d.Uvarint()), segments: d.into.Eviction.directory(), born: d.into.freezes}}
	if len(p.data) > 0 {
		return p
	}
	p.stored = d.Stub()
	words := d.Uvarint()
	if p.stored.Size > maxStoredBlock || words != 0 && words != (n+63)/64 {
		d.Fail("stored block of %d keys", n)
	}
	for ; words > 0 && d.Err == nil; words-- {
		p.dead = append(p.dead, d.Uvarint())
	}
	if d.Err == nil {
		p.stored.Segment.Store.Read(p.stored, func(data []byte) { p.data = bytes.Clone(data) })
	}
	if d.space.Loaded != nil {
		d.space.Loaded(len(p.data))
	}
	return p
}

// blocks reads what encodeBlocks wrote behind the mark.
func (d *Loader) blocks(db int) {
	s := d.into
	if !s.Eviction.packs(d.level()) || d.Err != nil || s.DBs.At(db).Size > s.DBs.At(db).pagedKeys() {
		d.Fail("database %d in blocks", db)
		return
	}
	k := s.DBs.Open(db)
	for n := d.Uvarint(); n > 0 && d.Err == nil; n = d.Uvarint() {
		next := d.pack(n)
		hash, z := d.indexBlock(k, &next, n)
		if d.Err != nil {
			return
		}
		ps := s.writable(k, hash).ownPacks(s.freezes)
		p := &ps.ages[old]
		if p.block != nil {
			p = &ps.ages[young]
		}
		if p.block != nil {
			d.Fail("third block of a shard")
			return
		}
		*p = next
		k.Size += p.live
		k.add(&z)
		k.setHead(p, 0)
		d.sums.add(&z)
		d.weigh(sizes{})
		d.relieve()
	}
}

// indexBlock checks and indexes the n records of a pack, and counts their deadlines and stubs in k. It returns
// the hash of one, and the sizes of all.
func (d *Loader) indexBlock(k *DB, p *pack, n uint64) (hash uint64, z sizes) {
	b := p.block
	if d.Err != nil || n > uint64(len(b.data)) {
		d.Fail("block of %d keys", n)
		return 0, z
	}
	b.index = make([]uint64, 0, n)
	var r record
	for at, length := 0, 0; at < len(b.data); at += length {
		i, before := len(b.index), hash
		length = r.parse(b.data[at:])
		hash = xxhash.Sum64(r.name)
		if length == 0 || uint64(i) == n || !p.isDead(i) && !d.valid(&r) ||
			i > 0 && ((hash^before)>>(64-shardBits) != 0 || b.compare(i-1, tagOf(hash), r.name) >= 0) {
			d.Fail("bad record in a block")
			return 0, z
		}
		if b.index = append(b.index, tagOf(hash)<<offsetBits|uint64(at)); r.at != 0 {
			d.due = append(d.due, uint32(i))
		}
		if b.inline = b.inline || r.evictable(); p.isDead(i) {
			z.garbage += length + indexHeap
			continue
		}
		if p.live++; r.at != 0 {
			k.unlisted++
		}
		k.usage.count(&r, 1)
		z.add(d.into.exceptJob(new(r.sizes()), resp.Shared(r.name)))
	}
	if uint64(len(b.index)) != n {
		d.Fail("block of %d keys", n)
	}
	b.due, d.due = append([]uint32(nil), d.due...), d.due[:0]
	b.sortDue(b.due)
	return hash, z
}

func (d *Loader) valid(r *record) bool {
	if r.rev > d.into.Index || r.at < 0 {
		return false
	}
	if r.cold {
		return r.form.mayBeCold() && d.Lists(r.segment)
	}
	return r.form < Classic && len(r.text) < value.MinColdString
}
