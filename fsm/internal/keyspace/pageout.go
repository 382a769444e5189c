package keyspace

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// A pageWriter is the part of a packer that writes runs. Its memory is reused from shard to shard.
type pageWriter struct {
	leaving block // the records of the next runs, in no order
	order   []leavingKey
	page    []byte

	clashing int // sizes.pageable of the keys that had to stay in memory

	sparseIn *DB
	sparse   map[uint32]bool // the segments of its values that are sparse, as runPages has them
}

// A leavingKey is a record of pageWriter.leaving, and its rank in a run.
type leavingKey struct {
	due    uint64 // the greatest for a key that does not expire
	rev    uint64
	record int
}

// repage is the part of repack that concerns the paged keys of a shard.
func (w *packer) repage(s *Keyspace, k *DB, ps *packs, viewed bool) {
	w.leaving = block{data: w.leaving.data[:0], index: w.leaving.index[:0], due: w.leaving.due[:0]}
	w.order = w.order[:0]
	if w.pages {
		w.takeBlocks(s, k, ps)
	}
	for x, r := range ps.runs {
		if (w.garbage || w.pages) && 2*r.live < r.size {
			w.takeRun(s, k, x, r)
		}
	}
	for x, r := range ps.runs {
		if len(w.order) > 0 && r.live < minRun {
			w.takeRun(s, k, x, r)
		} else if w.spiller.Sparse != nil {
			w.moveRun(k, x, r)
		}
	}
	w.writeRuns(s, k, ps)
	w.joinIndexes(s, k, ps, viewed)
}

// leave adds a record to the next runs. It must be in the database's sizes, but in no usage.
func (w *packer) leave(s *Keyspace, k *DB, tag uint64, r *record) {
	if r.evictable() {
		k.subtract(new(r.sizes()))
		w.evict(r, true)
		k.add(new(r.sizes()))
	} else {
		w.evict(r, false)
	}
	s.countPaged(k, r, 1)
	w.order = append(w.order, leavingKey{uint64(r.at) - 1, r.rev, len(w.order)})
	w.leaving.add(tag, r)
	w.spiller.Left -= value.VisitWork
}

// takeBlocks has the records of a shard's blocks leave, except for those whose tag a paged key has already.
func (w *packer) takeBlocks(s *Keyspace, k *DB, ps *packs) {
	p := &ps.ages[old]
	if ps.ages[young].block != nil {
		w.merge(s, k, p, &ps.ages[young])
	}
	stay := &w.fresh
	*stay = block{data: stay.data[:0], index: stay.index[:0], due: stay.due[:0]}
	var r record
	for i := range p.records {
		r.parse(p.raw(i))
		tag, n := p.tag(i), len(w.order)
		if index, _ := ps.locate(tag); index >= 0 || n > 0 && w.leaving.tag(n-1) == tag {
			stay.add(tag, &r)
			w.clashing += r.sizes().pageable
			continue
		}
		k.usage.count(&r, -1)
		w.leave(s, k, tag, &r)
	}
	if len(w.order) > 0 {
		stay.sortDue(stay.due)
		k.discard(p)
		w.merge(s, k, p, &pack{block: stay, live: len(stay.index)})
	}
}

// takeRun has the records of a run leave again.
func (w *packer) takeRun(s *Keyspace, k *DB, x *pageIndex, from *run) {
	k.dropRunHead(from)
	from.expiring = 0
	var r record
	for at := range x.records(from) {
		at.parse(&r)
		x.kill(at.entry)
		k.garbage += pagedKeyHeap
		s.countPaged(k, &r, -1)
		w.leave(s, k, at.tag(at.record), &r)
	}
}

// writeRuns writes the records that leave, and gives each run an index.
func (w *packer) writeRuns(s *Keyspace, k *DB, ps *packs) {
	const never = 1<<64 - 1
	slices.SortFunc(w.order, func(a, b leavingKey) int {
		switch {
		case a.due != b.due:
			return cmp.Compare(a.due, b.due)
		case a.due == never:
			return cmp.Or(cmp.Compare(a.rev, b.rev), cmp.Compare(a.record, b.record))
		}
		return bytes.Compare(w.leaving.name(a.record), w.leaving.name(b.record))
	})
	rest := w.order
	for runs := (len(rest) + maxRun - 1) / maxRun; runs > 0; runs-- {
		n := len(rest) / runs
		ps.indexes = append(ps.indexes, w.writeRun(s, k, rest[:n]))
		rest = rest[n:]
	}
}

func (w *packer) writeRun(s *Keyspace, k *DB, keys []leavingKey) pageIndex {
	x := pageIndex{live: len(keys), born: s.freezes, segments: w.segments, runs: []run{{live: int32(len(keys))}}}
	made := &x.runs[0]
	var pages []pageStub
	var segments []uint32
	var r record
	onPage, filter := 0, &s.Eviction.Filter
	without := filter.ID
	for _, key := range keys {
		raw := w.leaving.raw(key.record)
		if len(w.page)+len(raw) > maxPageBytes || onPage == maxPageRecords {
			pages = append(pages, w.putPage())
			onPage = 0
		}
		w.page = append(w.page, raw...)
		onPage++
		x.entries = append(x.entries, entryOf(w.leaving.tag(key.record), len(pages)))
		if r.parse(raw); r.cold {
			segments = append(segments, uint32(r.segment))
		}
		if without != 0 && filter.wants(resp.Shared(r.name), r.form.plain()) {
			without = 0
		}
		if r.at == 0 {
			continue
		}
		if made.expiring++; made.head == nil {
			k.setRunHead(made, 0, r.at, string(r.name))
		}
	}
	pages = append(pages, w.putPage())
	made.runPages = runPages{pages: slices.Clone(pages), segments: distinct(segments), written: s.Index, size: int32(len(keys)), without: without}
	slices.Sort(x.entries)
	x.entries = slices.Clone(x.entries)
	return x
}

// distinct returns a new list with each of the numbers once.
func distinct(list []uint32) []uint32 {
	slices.Sort(list)
	return slices.Clone(slices.Compact(list))
}

// putPage stores the records that have gathered in w.page, unless there are none.
func (w *packer) putPage() (stub pageStub) {
	if len(w.page) > 0 {
		stub = pageStubOf(w.segments.PutApart(w.page))
	}
	w.spiller.Left -= len(w.page)
	w.page = w.page[:0]
	return stub
}

// moveRun writes those pages of a run again that are in a sparse segment, or have a value in one. The entries stay as they are.
func (w *packer) moveRun(k *DB, x *pageIndex, moved *run) {
	inSparse := func(page pageStub) bool { return !page.gone() && w.spiller.Moves(page.in(w.segments)) }
	sparse := w.sparseValues(k)
	if !slices.ContainsFunc(moved.pages, inSparse) && !slices.ContainsFunc(moved.segments, func(id uint32) bool { return sparse[id] }) {
		return
	}
	next := moved.runPages
	next.pages = make([]pageStub, len(moved.pages))
	var segments []uint32
	var r record
	page, changed := 0, false
	endPage := func() {
		if changed {
			next.pages[page] = w.putPage()
		}
		w.page = w.page[:0]
	}
	for at := range x.records(moved) {
		if i := at.number - int(moved.first); len(w.page) == 0 || i != page {
			endPage()
			page, changed = i, inSparse(moved.pages[i])
			next.pages[i] = moved.pages[i]
			w.spiller.Left -= len(at.data)
		}
		if at.parse(&r); r.cold && w.spiller.Moves(r.stub(w.segments)) {
			k.disk.usage.count(&r, -1)
			w.evict(&r, false)
			k.disk.usage.count(&r, 1)
			changed = true
		}
		if w.page = r.append(w.page); r.cold {
			segments = append(segments, uint32(r.segment))
		}
	}
	endPage()
	next.segments = distinct(segments)
	moved.runPages = next
}

// sparseValues returns the sparse segments among those that have values of a database's packed keys.
func (w *packer) sparseValues(k *DB) map[uint32]bool {
	if w.sparseIn == k {
		return w.sparse
	}
	w.sparseIn, w.sparse = k, map[uint32]bool{}
	for _, used := range [...]usage{k.usage, k.disk.usage} {
		for id := range used {
			if w.spiller.Sparse(segmentOf(w.segments, id)) {
				w.sparse[uint32(id)] = true
			}
		}
	}
	return w.sparse
}

// joinIndexes leaves a shard as few indexes as it can, since a miss searches them all.
func (w *packer) joinIndexes(s *Keyspace, k *DB, ps *packs, viewed bool) {
	// While a frozen view keeps an index, a copy takes more memory. That is only worth it for a small one.
	small := ps.pagedKeys() / youngShare
	copies := func(x *pageIndex) bool { return !viewed || x.born == s.freezes || len(x.entries) <= small }
	join := func(a, b *pageIndex) pageIndex {
		k.garbage -= a.garbage() + b.garbage()
		w.spiller.Left -= len(a.entries) + len(b.entries)
		return joined(a, b, s.freezes)
	}
	kept := ps.indexes[:0]
	for _, x := range ps.indexes {
		switch last := len(kept) - 1; {
		case x.live == 0:
			k.garbage -= x.garbage()
		case last >= 0 && copies(&kept[last]) && copies(&x) && kept[last].livePages()+x.livePages() <= maxIndexPages:
			kept[last] = join(&kept[last], &x)
		case w.garbage && x.garbage() > 0 && copies(&x):
			kept = append(kept, join(&x, &pageIndex{}))
		default:
			kept = append(kept, x)
		}
	}
	clear(ps.indexes[len(kept):])
	ps.indexes = kept
}
