package keyspace

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// A packed key is paged if its record is on disk. No two paged keys of a shard have the same tag, so a lookup
// reads one page at most, and none unless a key has its tag. See pageout.go for how keys get there.

// pagedSums are those of a database's paged keys, which a start would otherwise have to read.
type pagedSums struct {
	sizes sizes // a part of the database's
	usage usage // not a part of the database's
}

// countPaged adds a record that is paged from now on, or with a sign of -1 takes it out.
func (s *Keyspace) countPaged(k *DB, r *record, sign int) {
	z := s.exceptJob(new(r.sizes()), resp.Shared(r.name))
	if sign > 0 {
		k.disk.sizes.add(z)
	} else {
		k.disk.sizes.subtract(z)
	}
	k.disk.usage.count(r, sign)
	k.paged += sign * z.pageable
}

// pagedKeys returns how many keys are paged. Ps may be nil.
func (ps *packs) pagedKeys() (n int) {
	for i := 0; ps != nil && i < len(ps.indexes); i++ {
		n += ps.indexes[i].live
	}
	return n
}

// runs yields the runs that have keys, each with its index. Ps may be nil.
func (ps *packs) runs(yield func(*pageIndex, *run) bool) {
	for i := 0; ps != nil && i < len(ps.indexes); i++ {
		for r := range ps.indexes[i].liveRuns {
			if !yield(&ps.indexes[i], r) {
				return
			}
		}
	}
}

// pagedRecords reads all pages, and yields their live records. Ps may be nil.
func (ps *packs) pagedRecords(yield func(spot) bool) {
	for x, r := range ps.runs {
		for s := range x.records(r) {
			if !yield(s) {
				return
			}
		}
	}
}

// locate returns the index that has a live entry with a tag, and that entry; or -1 for both. Ps may be nil.
func (ps *packs) locate(tag uint64) (index, entry int) {
	for i := 0; ps != nil && i < len(ps.indexes); i++ {
		if entry := ps.indexes[i].find(tag); entry >= 0 {
			return i, entry
		}
	}
	return -1, -1
}

// findPaged returns the index that has a key, or -1, and the key's record.
func (ps *packs) findPaged(hash uint64, key []byte) (index int, at spot) {
	index, entry := ps.locate(tagOf(hash))
	if index < 0 {
		return -1, at
	}
	if at = ps.indexes[index].load(entry); !bytes.Equal(at.name(at.record), key) {
		return -1, at
	}
	return index, at
}

// pagedAge is the age in the place of a paged key. Its record there is the number of its index, and below that its entry.
const pagedAge, entryBits = 2, 16

// killPaged marks the record of a paged key dead, and returns its place. The packs must not be shared.
func (s *Keyspace) killPaged(k *DB, ps *packs, hash uint64, key []byte) (at place, found bool) {
	index, died := ps.findPaged(hash, key)
	if index < 0 {
		return at, false
	}
	x := &ps.indexes[index]
	var r record
	died.parse(&r)
	s.countPaged(k, &r, -1)
	k.garbage += pagedKeyHeap
	if in := x.kill(died.entry); r.at != 0 {
		in.expiring--
		if k.unlisted--; in.head.Key == string(key) {
			k.advanceHead(x, in, died)
		}
	}
	return place{uint16(hash >> (64 - shardBits)), pagedAge, uint32(index<<entryBits | died.entry)}, true
}

// revivePaged is revive for a paged key.
func (s *Keyspace) revivePaged(k *DB, ps *packs, at place) {
	x := &ps.indexes[at.record>>entryBits]
	back := x.load(int(at.record % (1 << entryBits)))
	var r record
	back.parse(&r)
	name := string(r.name)
	s.restore(k, name, nil)
	s.countPaged(k, &r, 1)
	if in := x.revive(back.entry); r.at != 0 {
		in.expiring++
		if k.unlisted++; in.head == nil || r.at < in.head.At || r.at == in.head.At && name < in.head.Key {
			k.setRunHead(in, back.number, r.at, name)
		}
	}
}

// firstPaged appends the paged keys from a cursor of SCAN on, but only the first few. It reads only their pages, and
// returns how many it has left out. At is the number of the shard.
func (ps *packs) firstPaged(keys []hashedKey, at int, cursor uint64, few int) (_ []hashedKey, more int) {
	if ps.pagedKeys() == 0 {
		return keys, 0
	}
	type candidate struct {
		x     *pageIndex
		entry int
	}
	var first []candidate
	var tag uint64
	if shardOf(cursor) == at {
		tag = tagOf(cursor << (64 - value.HashBits))
	}
	few++ // the key with the cursor's own tag may be before it
	for i := range ps.indexes {
		x := &ps.indexes[i]
		from := x.search(tag)
		more += x.liveFrom(from)
		for entry, taken := from, 0; entry < len(x.entries) && taken < few; entry++ {
			if !x.isDead(entry) {
				first = append(first, candidate{x, entry})
				taken++
			}
		}
	}
	slices.SortFunc(first, func(a, b candidate) int { return cmp.Compare(a.x.entries[a.entry], b.x.entries[b.entry]) })
	for _, c := range first[:min(few, len(first))] {
		s := c.x.load(c.entry)
		name := resp.Shared(s.name(s.record))
		if h := value.HashOf(name); h >= cursor {
			keys = append(keys, hashedKey{h, name, true})
		}
		more--
	}
	return keys, more
}
