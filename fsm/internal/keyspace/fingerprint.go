package keyspace

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"io"
	"maps"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/trivetdb/trivet/fsm/value"
)

// Cold values are read in the order of the disk, in so many batches at most. Each takes a walk over the keys, and
// memory for its stubs.
const coldBatches, leastBatch = 16, 1 << 16

// pagedBatches is coldBatches for the values of paged keys, which need no further walk.
const pagedBatches = 64

// A fingerprinter sums up the hashes of keys. A sum needs no order, so nothing is sorted by name or read at random.
type fingerprinter struct {
	view *View
	read *bufio.Writer // gets what is read
	sum  uint64
	head []byte
	text []byte
}

// A coldKey is a key whose value is still to be read.
type coldKey struct {
	head uint64
	value.Stub
}

// Fingerprint returns a hash of all keys and values, which is the same for equal views. It copies bytes to w in
// proportion to its work, so that w can slow it down or end it.
func (f *View) Fingerprint(w io.Writer) (uint64, error) {
	p := &fingerprinter{view: f, read: bufio.NewWriterSize(w, 64<<10)}
	stubs, all := p.addResident()
	segments := slices.SortedFunc(maps.Keys(stubs), func(a, b *value.Segment) int { return cmp.Compare(a.ID, b.ID) })
	var batch []coldKey
	for len(segments) > 0 && !p.failed() {
		n, size := 0, 0
		for ; n < len(segments) && size < max(all/coldBatches, leastBatch); n++ {
			size += stubs[segments[n]]
		}
		batch = p.collect(slices.Grow(batch[:0], size), segments[0].ID, segments[n-1].ID)
		p.addCold(batch)
		segments = segments[n:]
	}
	p.addPaged()
	p.checkStored()
	return p.sum, p.read.Flush()
}

// addPaged adds the paged keys, and reads each page once. Runs that were written together have their values in the
// same few segments, so it takes them in that order.
func (p *fingerprinter) addPaged() {
	type placed struct {
		db    int
		index *pageIndex
		*run
	}
	var runs []placed
	keys := 0
	for db, k := range p.view.DBs.All {
		for _, sh := range k.shards.used {
			for x, r := range sh.packs.runs {
				runs = append(runs, placed{db, x, r})
				keys += int(r.live)
			}
		}
	}
	slices.SortStableFunc(runs, func(a, b placed) int { return cmp.Compare(a.written, b.written) })
	var batch []coldKey
	var r record
	for _, one := range runs {
		if p.failed() {
			return
		}
		for at := range one.index.records(one.run) {
			p.read.Write(at.raw(at.record))
			if at.parse(&r); r.cold {
				batch = append(batch, coldKey{p.packedHead(one.db, &r), r.stub(at.segments)})
			} else {
				p.addText(one.db, &r)
			}
		}
		if len(batch) >= max(keys/pagedBatches, leastBatch) {
			p.addCold(batch)
			batch = batch[:0]
		}
	}
	p.addCold(batch)
}

// addText adds a record that has its value.
func (p *fingerprinter) addText(db int, r *record) {
	p.text = append(binary.AppendUvarint(p.text[:0], uint64(len(r.text))), r.text...)
	p.add(p.packedHead(db, r), xxhash.Sum64(p.text))
}

// checkStored spoils the sum if a stored block has changed. Nothing else reads those before the next start.
func (p *fingerprinter) checkStored() {
	for _, k := range p.view.DBs.All {
		for _, sh := range k.shards.used {
			for pack := range sh.packs.all {
				if !pack.isStored() || p.failed() {
					continue
				}
				if p.read.Write(pack.data); !pack.matchesStored() {
					p.sum++
				}
			}
		}
	}
}

func (p *fingerprinter) failed() bool {
	_, err := p.read.Write(nil)
	return err != nil
}

// walk calls packed with each record of a block, and loose with each loose key.
func (p *fingerprinter) walk(packed func(db int, r *record, in *block), loose func(db int, o *Object)) {
	var r record
	for db, k := range p.view.DBs.All {
		for _, sh := range k.shards.used {
			if p.failed() {
				return
			}
			for pack := range sh.packs.all {
				p.read.Write(pack.data[:len(pack.data)/8]) // which is quick to walk
				for i := range pack.records {
					r.parse(pack.raw(i))
					packed(db, &r, pack.block)
				}
			}
			sh.all(func(o *Object) {
				p.read.WriteString(o.Key)
				loose(db, o)
			})
		}
	}
}

// begin starts the head of a key, which is all but its value. The name follows.
func (p *fingerprinter) begin(db int, form Kind, at int64, rev uint64) []byte {
	head := append(p.head[:0], codeOf(db), byte(form))
	if head[0] == wideCode {
		head = binary.LittleEndian.AppendUint16(head, uint16(db))
	}
	return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(head, uint64(at)), rev)
}

func (p *fingerprinter) packedHead(db int, r *record) uint64 {
	p.head = append(p.begin(db, r.form, r.at, r.rev), r.name...)
	return xxhash.Sum64(p.head)
}

func (p *fingerprinter) looseHead(db int, o *Object) uint64 {
	p.head = append(p.begin(db, o.Form(), o.ExpireAt(), o.Rev), o.Key...)
	return xxhash.Sum64(p.head)
}

// add counts a key by the hashes of its head and of its value's encoding.
func (p *fingerprinter) add(head, encoding uint64) {
	var both [16]byte
	p.sum += xxhash.Sum64(binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(both[:0], head), encoding))
}

// addResident adds the keys that are not cold as a whole. It counts the others, by segment and in all.
func (p *fingerprinter) addResident() (stubs map[*value.Segment]int, all int) {
	stubs = map[*value.Segment]int{}
	hash := xxhash.New()
	e := value.NewEncoder(io.MultiWriter(hash, p.read))
	p.walk(func(db int, r *record, in *block) {
		if r.cold {
			stubs[r.stub(in.segments).Segment]++
			all++
			return
		}
		p.addText(db, r)
	}, func(db int, o *Object) {
		if c := o.cold(); c != nil {
			stubs[c.Segment]++
			all++
			return
		}
		hash.Reset()
		EncodeValue(e, o, o.Form())
		_ = e.Flush() // p.read keeps the error
		p.add(p.looseHead(db, o), hash.Sum64())
	})
	return stubs, all
}

// collect appends the keys whose values are in a range of segments.
func (p *fingerprinter) collect(batch []coldKey, first, last uint64) []coldKey {
	p.walk(func(db int, r *record, in *block) {
		if r.cold && r.segment >= first && r.segment <= last {
			batch = append(batch, coldKey{p.packedHead(db, r), r.stub(in.segments)})
		}
	}, func(db int, o *Object) {
		if c := o.cold(); c != nil && c.Segment.ID >= first && c.Segment.ID <= last {
			batch = append(batch, coldKey{p.looseHead(db, o), c.Stub})
		}
	})
	return batch
}

func (p *fingerprinter) addCold(batch []coldKey) {
	slices.SortFunc(batch, func(a, b coldKey) int {
		if a.Segment != b.Segment {
			return cmp.Compare(a.Segment.ID, b.Segment.ID)
		}
		return cmp.Compare(a.Offset, b.Offset)
	})
	var head uint64
	use := func(record []byte) {
		p.read.Write(record)
		p.add(head, xxhash.Sum64(record))
	}
	for _, key := range batch {
		if p.failed() {
			return
		}
		head = key.head
		key.Segment.Store.Read(key.Stub, use)
	}
}
