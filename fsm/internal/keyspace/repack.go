package keyspace

import (
	"cmp"
	"slices"
	"strings"

	"github.com/trivetdb/trivet/fsm/value"
)

// A packer is the part of a pass that rebuilds the blocks of a shard.
type packer struct {
	segments value.Directory // nil if nothing is packed
	spiller  *value.Spiller
	loose    bool // take the keys out of the tables
	garbage  bool // get rid of dead records
	shorts   bool // evict short strings
	stores   bool // see NewStoringPass
	pages    bool // move the records to disk

	fresh   block // its memory is reused
	slots   []slot
	scratch []byte
	pageWriter
}

const (
	// youngShare is the part of the old block's size at which the young one is merged into it.
	youngShare = 8
	// copyWork is how many bytes are copied for a unit of value.Spiller.Left.
	copyWork = 4
)

// wants reports whether a database of such sizes has work for the packer.
func (w *packer) wants(z sizes) bool {
	return w.stores || w.segments != nil && w.spiller.Sparse != nil || w.loose && z.loose > 0 || w.garbage && z.garbage > 0 || w.shorts && z.inline > 0 ||
		w.pages && z.ready > z.paged
}

// repack rebuilds the blocks of a shard. It drops the undo log, which refers to records by their places.
func (w *packer) repack(s *Keyspace, k *DB, at int) {
	sh := k.shards.at(at)
	if w.segments == nil || sh.packs == nil && (!w.loose || sh.size == 0) {
		return
	}
	s.Undo.Forget()
	k.last = nil
	ps, viewed := sh.ownPacks(s.freezes), w.segments.Pinned()
	// While a frozen view keeps a block, a copy would only take more memory.
	frees := func(p *pack) bool { return !viewed || p.born == s.freezes }
	var due [2]bool
	for age := range ps.ages {
		p := &ps.ages[age]
		if p.block == nil {
			continue
		}
		if shorts := w.shorts && p.inline && frees(p); shorts || w.moves(p) {
			w.rewrite(s, k, p, shorts)
		}
		due[age] = p.live == 0 || w.garbage && p.dead != nil && frees(p)
	}
	o, y := &ps.ages[old], &ps.ages[young]
	if o.live == 0 { // the young one takes its place, without a copy
		k.discard(o)
		*o, *y, due = *y, pack{}, [2]bool{due[young], false}
	}
	if fresh := w.takeLoose(s, k, sh); fresh.live > 0 || due[young] {
		w.merge(s, k, y, &fresh)
	}
	if due[old] || y.live > 0 && (o.block == nil || len(y.data) > len(o.data)/youngShare && frees(o)) {
		w.merge(s, k, o, y)
	}
	w.repage(s, k, ps, viewed)
	for p := range ps.all {
		w.store(p)
	}
	if o.block == nil && y.block == nil && len(ps.indexes) == 0 {
		sh.packs = nil
	}
}

// takeLoose removes the keys that can be packed from a shard's table, and returns them as a pack that lasts until the next call.
func (w *packer) takeLoose(s *Keyspace, k *DB, sh *shard) pack {
	if !w.loose {
		return pack{}
	}
	w.spiller.Left -= 4 * value.VisitWork * sh.size
	w.slots = w.slots[:0]
	sh.each(func(one slot) {
		if one.o.sizes().loose > 0 {
			w.slots = append(w.slots, one)
		}
	})
	slices.SortFunc(w.slots, func(a, b slot) int {
		if x, y := tagOf(a.tag), tagOf(b.tag); x != y {
			return cmp.Compare(x, y)
		}
		return strings.Compare(a.o.Key, b.o.Key)
	})
	b := &w.fresh
	*b = block{data: b.data[:0], index: b.index[:0], due: b.due[:0]}
	for _, one := range w.slots {
		r := recordOf(one.o, &w.scratch)
		w.evict(&r, w.shorts)
		b.add(tagOf(one.tag), &r)
		k.subtract(new(keySizes(len(r.name))))
		k.subtract(new(one.o.sizes()))
		k.add(new(r.sizes()))
		k.usage.count(&r, 1)
		k.leave(one.o)
		sh.own(one.tag, s.freezes)
		sh.remove(one.tag, r.name)
	}
	clear(w.slots)
	b.sortDue(b.due)
	k.unlisted += len(b.due)
	return pack{block: b, live: len(b.index)}
}

// evict gives a record a new stub if its segment is sparse, or if it has a short string and those are to go.
func (w *packer) evict(r *record, shorts bool) {
	switch {
	case r.cold && w.spiller.Sparse != nil:
		if stub := r.stub(w.segments); w.spiller.Moves(stub) {
			r.point(w.spiller.Move(stub))
		}
	case shorts && r.evictable():
		r.bytes = uint32(len(r.text))
		r.point(w.spiller.PutValue(r.rev, func(e *value.Encoder) {
			e.Uvarint(uint64(len(r.text)))
			e.Raw(r.text)
		}))
	}
}

// moves reports whether a pack refers to a sparse segment.
func (w *packer) moves(p *pack) bool {
	if w.spiller.Sparse == nil {
		return false
	}
	w.spiller.Left -= len(p.data) / copyWork
	var r record
	for i := range p.records {
		if r.parse(p.raw(i)); r.cold && w.spiller.Moves(r.stub(w.segments)) {
			return true
		}
	}
	return false
}

// rewrite replaces a pack by one whose records have passed through evict.
func (w *packer) rewrite(s *Keyspace, k *DB, p *pack, shorts bool) {
	b := &w.fresh
	*b = block{data: b.data[:0], index: b.index[:0], due: b.due[:0]}
	var r record
	for i := range p.records {
		r.parse(p.raw(i))
		k.subtract(new(r.sizes()))
		k.usage.count(&r, -1)
		w.evict(&r, shorts)
		k.usage.count(&r, 1)
		k.add(new(r.sizes()))
		b.add(p.tag(i), &r)
	}
	b.sortDue(b.due)
	k.discard(p)
	w.merge(s, k, p, &pack{block: b, live: len(b.index)})
}

// discard empties a pack whose live records are in another now.
func (k *DB) discard(p *pack) {
	k.dropHead(p)
	for i := 0; p.dead != nil && i < len(p.index); i++ {
		if p.isDead(i) {
			k.garbage -= p.heap(i)
		}
	}
	*p = pack{}
}

// merge replaces a pack by a new block with its live records and those of another, which is left empty.
func (w *packer) merge(s *Keyspace, k *DB, into, from *pack) {
	b := merged(into, from)
	k.discard(into)
	if k.discard(from); len(b.index) > 0 {
		w.spiller.Left -= len(b.data) / copyWork
		b.segments, b.born = w.segments, s.freezes
		*into = pack{block: b, live: len(b.index)}
		k.setHead(into, 0)
	}
}

// merged returns a block with the live records of two packs. It is quickest if the second is the smaller.
func merged(large, small *pack) *block {
	size := large.liveBytes() + small.liveBytes()
	b := &block{data: make([]byte, 0, size), index: make([]uint64, 0, large.live+small.live)}
	x, y := source{pack: large}, source{pack: small}
	for i := range small.records {
		if large.live > 0 {
			x.copyUpTo(b, large.search(small.tag(i), small.name(i)))
		}
		y.copyUpTo(b, i+1)
	}
	if large.live > 0 {
		x.copyUpTo(b, len(large.index))
	}
	most, few := x.dueOrder(), y.dueOrder()
	b.due = make([]uint32, 0, len(most)+len(few))
	for _, record := range few {
		at, name := b.deadline(record)
		n := b.searchDue(most, at, name)
		b.due, most = append(append(b.due, most[:n]...), record), most[n:]
	}
	b.due = append(b.due, most...)
	return b
}

func (p *pack) liveBytes() (n int) {
	if p.live > 0 && p.dead == nil {
		return len(p.data)
	}
	for i := range p.records {
		n += len(p.raw(i))
	}
	return n
}

// A source is a pack whose records are copied to a new block.
type source struct {
	*pack
	done  int      // records
	moved []uint32 // the new place of each, if any expire
}

// copyUpTo copies the live records before one, a run at a time.
func (s *source) copyUpTo(b *block, end int) {
	if b.inline = b.inline || s.inline; s.moved == nil && len(s.due) > 0 {
		s.moved = make([]uint32, len(s.index))
	}
	for s.done < end {
		first, shift := s.done, uint64(len(b.data)-s.offset(s.done))
		for ; s.done < end && !s.isDead(s.done); s.done++ {
			if s.moved != nil {
				s.moved[s.done] = uint32(len(b.index))
			}
			b.index = append(b.index, s.index[s.done]+shift)
		}
		if b.data = append(b.data, s.data[s.offset(first):s.offset(s.done)]...); s.done < end {
			s.done++
		}
	}
}

// dueOrder returns the new places of the records that expire, in order.
func (s *source) dueOrder() (list []uint32) {
	if s.moved == nil {
		return nil
	}
	list = make([]uint32, 0, len(s.due))
	for _, i := range s.due {
		if !s.isDead(int(i)) {
			list = append(list, s.moved[i])
		}
	}
	return list
}
