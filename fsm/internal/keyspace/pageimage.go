package keyspace

import (
	"encoding/binary"
	"maps"
	"math"
	"slices"

	"github.com/trivetdb/trivet/fsm/value"
)

// In an image the paged keys of a database come first. It has all that memory keeps of them, so a start reads no page:
//
//	paged    mark { sum(v) } n(v) { segment(8) records(v) bytes(v) } { shard+1(v) index } 0
//	index    n(v) { run } bytes(v) { entry(4) }
//	run      n(v) { 0 | 1 stub } n(v) { segment(4) } size(v) written(v) without(4) expiring(v) [page(v) deadline(v) name(s)]
//
// The mark is pagedMark with the database's number. Dead entries and runs are left out.
const pagedMark = 140

// inImage returns the sums that paged keys have. Their ready is their pageable.
func (z *sizes) inImage() [7]*int {
	return [...]*int{&z.Bytes, &z.pinned, &z.volatile, &z.spare, &z.pageable, &z.other, &z.cold}
}

func (k *DB) pagedKeys() (n int) {
	for _, sh := range k.shards.used {
		n += sh.packs.pagedKeys()
	}
	return n
}

func (k *DB) encodePaged(e *value.Encoder, db int) {
	encodeNumber(e, pagedMark, db)
	for _, sum := range k.disk.sizes.inImage() {
		e.Uvarint(uint64(*sum))
	}
	e.Uvarint(uint64(len(k.disk.usage)))
	for _, id := range slices.Sorted(maps.Keys(k.disk.usage)) {
		e.Fixed64(id)
		e.Uvarint(uint64(k.disk.usage[id].records))
		e.Uvarint(uint64(k.disk.usage[id].bytes))
	}
	var buffer []byte
	for at, sh := range k.shards.used {
		for i := 0; sh.packs != nil && i < len(sh.packs.indexes); i++ {
			if x := &sh.packs.indexes[i]; x.live > 0 && !e.Failed() {
				e.Uvarint(uint64(at + 1))
				buffer = x.encode(e, buffer[:0])
			}
		}
	}
	e.Byte(0)
}

// encode returns its buffer for the next call.
func (x *pageIndex) encode(e *value.Encoder, buffer []byte) []byte {
	if x.live < len(x.entries) {
		x = new(joined(x, &pageIndex{}, 0))
	}
	e.Uvarint(uint64(len(x.runs)))
	for i := range x.runs {
		x.runs[i].encode(e, x.segments)
	}
	e.Uvarint(uint64(4 * len(x.entries)))
	for _, one := range x.entries {
		buffer = binary.LittleEndian.AppendUint32(buffer, uint32(one))
	}
	e.Raw(buffer)
	return buffer
}

func (r *run) encode(e *value.Encoder, segments value.Directory) {
	e.Uvarint(uint64(len(r.pages)))
	for _, page := range r.pages {
		if page.gone() {
			e.Byte(0)
			continue
		}
		e.Byte(1)
		e.Stub(page.in(segments))
	}
	e.Uvarint(uint64(len(r.segments)))
	for _, id := range r.segments {
		e.Fixed32(id)
	}
	e.Uvarint(uint64(r.size))
	e.Uvarint(r.written)
	e.Fixed32(r.without)
	if e.Uvarint(uint64(r.expiring)); r.expiring > 0 {
		e.Uvarint(uint64(r.headPage))
		e.Uvarint(uint64(r.head.At))
		e.String(r.head.Key)
	}
}

// paged reads what encodePaged wrote behind the mark.
func (d *Loader) paged(db int) {
	s := d.into
	if !s.Eviction.pages(d.level()) || d.Err != nil || s.DBs.At(db).Size > 0 {
		d.Fail("database %d on pages", db)
		return
	}
	k := s.DBs.Open(db)
	k.disk = d.pagedSums()
	z := k.disk.sizes
	z.paged = z.pageable
	k.add(&z)
	for at := d.upTo(shards); at > 0 && d.Err == nil; at = d.upTo(shards) {
		x := d.pageIndex()
		if d.Err != nil {
			return
		}
		for r := range x.liveRuns {
			if k.unlisted += int(r.expiring); r.head != nil {
				k.Due.Add(r.head)
				k.unlisted--
			}
		}
		ps := s.writable(k, uint64(at-1)<<(64-shardBits)).ownPacks(s.freezes)
		ps.indexes = append(ps.indexes, x)
		k.Size += x.live
	}
	if k.Size == 0 {
		d.Fail("empty database")
	}
	d.sums.add(&z)
	d.weigh(sizes{})
}

// upTo reads a number that has a limit.
func (d *Loader) upTo(most int) int {
	n := d.Uvarint()
	if n > uint64(most) {
		d.Fail("number %d in an index of pages", n)
		return 0
	}
	return int(n)
}

func (d *Loader) pagedSums() pagedSums {
	sums := pagedSums{usage: usage{}}
	for _, sum := range sums.sizes.inImage() {
		*sum = d.upTo(math.MaxInt)
	}
	sums.sizes.ready = sums.sizes.pageable
	for n := d.Uvarint(); n > 0 && d.Err == nil; n-- {
		id := d.Fixed64()
		if sums.usage[id] = (stubSum{d.upTo(math.MaxInt), d.upTo(math.MaxInt)}); !d.Lists(id) {
			d.Fail("stub that points nowhere")
		}
	}
	return sums
}

func (d *Loader) pageIndex() pageIndex {
	x := pageIndex{born: d.into.freezes, segments: d.into.Eviction.directory(), runs: make([]run, d.upTo(maxIndexPages))}
	var runOf []*run // each page; nil for one that is gone
	for i := range x.runs {
		r := &x.runs[i]
		*r = d.run(len(runOf))
		for _, page := range r.pages {
			if runOf = append(runOf, r); page.gone() {
				runOf[len(runOf)-1] = nil
			}
		}
	}
	d.entries = d.Into(d.entries)
	x.live = len(d.entries) / 4
	if x.live == 0 || x.live > 1<<entryBits || len(d.entries)%4 != 0 {
		d.Fail("index of %d bytes", len(d.entries))
		return x
	}
	x.entries = make([]entry, x.live)
	for i := range x.entries {
		e := entry(binary.LittleEndian.Uint32(d.entries[4*i:]))
		if e.page() >= len(runOf) || runOf[e.page()] == nil || i > 0 && e.tag() <= x.entries[i-1].tag() {
			d.Fail("bad entry in an index of pages")
			return x
		}
		x.entries[i] = e
		runOf[e.page()].live++
	}
	if slices.ContainsFunc(x.runs, func(r run) bool { return r.live < max(r.expiring, 1) }) {
		d.Fail("run that lacks keys")
	}
	return x
}

// run reads a run that follows so many pages of its index.
func (d *Loader) run(first int) run {
	r := run{first: int32(first), runPages: runPages{pages: make([]pageStub, d.upTo(maxIndexPages-first))}}
	for i := range r.pages {
		if d.Byte() == 0 {
			continue
		}
		if stub := d.Stub(); d.Err == nil {
			r.pages[i] = pageStubOf(stub)
		}
	}
	r.segments = make([]uint32, d.upTo(maxRun))
	for i := range r.segments {
		r.segments[i] = d.Fixed32()
	}
	r.size = int32(d.upTo(maxRun))
	r.written = d.Uvarint()
	r.without = d.Fixed32()
	if r.expiring = int32(d.upTo(maxRun)); r.expiring > 0 {
		r.headPage = int32(d.upTo(max(len(r.pages)-1, 0)))
		r.head = &value.Deadline{At: int64(d.Uvarint()), Key: d.String()}
	}
	return r
}
