package keyspace

import (
	"github.com/cespare/xxhash/v2"

	"github.com/trivetdb/trivet/fsm/value"
)

// In an image the packed keys of a database come before its other keys, as their records:
//
//	blocks   mark { count(v) records(s) } 0
//
// The mark is the database's number plus blocksMark.
const blocksMark = 100

// Packed reports whether the view has packed keys, which an image takes as they are.
func (f *View) Packed() bool { return anyPacked(&f.DBs) }

// Packed reports whether any key is packed.
func (s *Keyspace) Packed() bool { return anyPacked(&s.DBs) }

func anyPacked(dbs *[AllDBs]DB) bool {
	for db := range dbs {
		if dbs[db].packedKeys() > 0 {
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
	e.Byte(byte(blocksMark + db))
	for _, sh := range k.shards.used {
		for p := range sh.packs.all {
			if p.live == 0 || e.Failed() {
				continue
			}
			e.Uvarint(uint64(p.live))
			if e.Uvarint(uint64(p.liveBytes())); p.dead == nil {
				e.Raw(p.data)
				continue
			}
			for i := range p.records {
				e.Raw(p.raw(i))
			}
		}
	}
	e.Byte(0)
}

// blocks reads what encodeBlocks wrote behind the mark.
func (d *Loader) blocks(db int) {
	s := d.into
	segments := s.Eviction.directory()
	if !s.Eviction.packs(d.level()) || db >= len(s.DBs) || s.DBs[db].Size > 0 {
		d.Fail("database %d in blocks", db)
		return
	}
	k := &s.DBs[db]
	for n := d.Uvarint(); n > 0 && d.Err == nil; n = d.Uvarint() {
		b := &block{data: d.Bytes(d.Uvarint()), segments: segments, born: s.freezes}
		hash, z := d.indexBlock(b, n)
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
		*p = pack{block: b, live: len(b.index)}
		k.Size, k.unlisted = k.Size+p.live, k.unlisted+len(b.due)
		k.add(&z)
		k.setHead(p, 0)
		d.sums.add(&z)
		d.weigh(sizes{})
		d.relieve()
	}
}

// indexBlock checks and indexes the n records of a block. It returns the hash of one, and the sizes of all.
func (d *Loader) indexBlock(b *block, n uint64) (hash uint64, z sizes) {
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
		if length == 0 || !d.valid(&r) || i > 0 && ((hash^before)>>(64-shardBits) != 0 || b.compare(i-1, tagOf(hash), r.name) >= 0) {
			d.Fail("bad record in a block")
			return 0, z
		}
		if b.index = append(b.index, tagOf(hash)<<offsetBits|uint64(at)); r.at != 0 {
			d.due = append(d.due, uint32(i))
		}
		b.inline = b.inline || r.evictable()
		z.add(new(r.sizes()))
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
