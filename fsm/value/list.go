package value

import (
	"errors"
	"slices"

	"github.com/trivetdb/trivet/fsm/cost"
)

// A List is a sequence of strings that is cheap to change at both ends.
type List struct {
	listPager
}

type (
	listPager = pager[string, listLayout]
	listPage  = page[string, listLayout]
	listChunk = chunk[string, listLayout]
)

type listLayout struct{}

func (listLayout) heap(r *coldRun) int      { return r.bytes }
func (listLayout) extra([]string) int       { return 0 }
func (listLayout) hasIDs() bool             { return false }
func (listLayout) lastID([]string) StreamID { return StreamID{} }

func (listLayout) bytes(elems []string) (n int) {
	for _, s := range elems {
		n += Overhead + len(s)
	}
	return n
}

func (listLayout) encode(e *Encoder, elems []string) {
	for _, s := range elems {
		e.String(s)
	}
}

func (listLayout) decode(d *Decoder, elems []string) {
	for i := range elems {
		elems[i] = d.String()
	}
}

// NewList returns an empty list.
func NewList(epoch uint64) *List { return &List{listPager{epoch: epoch}} }

func (l *List) Size() int  { return l.n }
func (l *List) Bytes() int { return l.taken }

func (l *List) Clone(epoch uint64) Container { return &List{l.clone(epoch)} }

// edit is pager.chunk that prefetches for a consumer if a cold chunk is at an end of the list.
func (l *List) edit(p, c int) *listChunk {
	ch := l.page(p).chunks[c]
	if ch.cold == nil && ch.epoch == l.epoch {
		return ch
	}
	front := p == 0 && c == 0
	if lastP, lastC := l.end(true); ch.cold != nil && (front || p == lastP && c == lastC) {
		l.readAhead(p, c, !front)
	}
	return l.chunk(p, c)
}

// move gives c a buffer of the given size, with its elements from at on. It keeps the
// old buffer if that has the size.
func (c *chunk[E, L]) move(size, at int) {
	buf := c.buf
	if len(buf) != size {
		buf = make([]E, size)
	}
	n := copy(buf[at:], c.elems())
	if len(c.buf) == size {
		clear(buf[:at])
		clear(buf[at+n:])
	}
	c.buf, c.lo, c.hi = buf, at, at+n
}

// room makes room at one end, and reports whether there is some. Elements are moved only
// if at least as many places become free, so a push costs little on average.
func (c *chunk[E, L]) room(front bool) bool {
	n, size := c.hi-c.lo, len(c.buf)
	switch {
	case front && c.lo > 0, !front && c.hi < size:
		return true
	case size > 0 && n <= size/2:
	case size < maxChunk:
		size = min(max(2*size, 4), maxChunk)
	default:
		return false
	}
	at := 0
	if front {
		at = size - n
	}
	c.move(size, at)
	return true
}

// withRoom returns a chunk at one end of the list, with room at that end, or nil if it is full.
func (l *List) withRoom(p, c int, front bool) *listChunk {
	if pg := l.pages[p]; pg.isCold(c) && pg.closed(c) {
		return nil
	}
	if ch := l.edit(p, c); ch.room(front) {
		return ch
	}
	return nil
}

// Push adds an element at one end.
func (l *List) Push(s string, front bool) {
	if front {
		l.PushFront(s)
	} else {
		l.PushBack(s)
	}
}

// Pop removes the element at one end; there must be one.
func (l *List) Pop(front bool) string {
	if front {
		return l.popFront()
	}
	return l.PopBack()
}

// Announce calls the before of Walk for the element that Pop would return.
func (l *List) Announce(front bool, before func(bytes int)) {
	p, c := l.end(!front)
	l.pages[p].announce(c, firstIndex(l.pages[p].lenOf(c), !front), before)
}

// PushFront adds an element ahead of all.
func (l *List) PushFront(s string) {
	if len(l.pages) == 0 {
		l.appendChunk(l.newChunk())
	}
	ch := l.withRoom(0, 0, true)
	if ch == nil {
		ch = &listChunk{buf: make([]string, maxChunk), lo: maxChunk, hi: maxChunk, epoch: l.epoch}
		if pg := l.page(0); len(pg.chunks) < maxPage {
			pg.chunks = slices.Insert(pg.chunks, 0, ch)
		} else {
			l.pages = slices.Insert(l.pages, 0, &listPage{chunks: []*listChunk{ch}, epoch: l.epoch})
		}
	}
	ch.lo--
	ch.buf[ch.lo] = s
	l.grew(0, 1, Overhead+len(s))
}

// PushBack adds an element behind all.
func (l *List) PushBack(s string) {
	if len(l.pages) == 0 {
		l.appendChunk(l.newChunk())
	}
	p, c := l.end(true)
	ch := l.withRoom(p, c, false)
	if ch == nil {
		ch = &listChunk{buf: make([]string, maxChunk), epoch: l.epoch}
		l.appendChunk(ch)
	}
	ch.buf[ch.hi] = s
	ch.hi++
	l.grew(len(l.pages)-1, 1, Overhead+len(s))
}

// popFront removes the first element; there must be one.
func (l *List) popFront() string {
	ch := l.edit(0, 0)
	s := ch.buf[ch.lo]
	ch.buf[ch.lo] = ""
	ch.lo++
	if l.grew(0, -1, -Overhead-len(s)); ch.len() == 0 {
		l.dropChunk(0, 0)
	}
	l.shrink(len(ch.buf))
	return s
}

// PopBack removes the last element; there must be one.
func (l *List) PopBack() string {
	p, c := l.end(true)
	ch := l.edit(p, c)
	ch.hi--
	s := ch.buf[ch.hi]
	ch.buf[ch.hi] = ""
	if l.grew(p, -1, -Overhead-len(s)); ch.len() == 0 {
		l.dropChunk(p, c)
	}
	l.shrink(len(ch.buf))
	return s
}

// shrink follows a removal from a chunk with so many places. It gives their memory back if the whole list needs few.
func (l *List) shrink(places int) {
	if l.n <= places/4 && places > maxChunk/8 && l.n > 0 && l.cold == 0 {
		l.repack()
	}
}

// repack puts all elements into one chunk.
func (l *List) repack() {
	elems := make([]string, 0, l.n)
	for pg, c := range l.runs(false) {
		elems = append(elems, pg.elems(c)...)
	}
	l.pages = []*listPage{{chunks: []*listChunk{l.newChunk(elems...)}, n: l.n, epoch: l.epoch}}
}

// IndexOf turns an index that may count from the back into one from the front,
// and reports whether there is such an element.
func (l *List) IndexOf(i int64) (int, bool) {
	if i < 0 {
		i += int64(l.Size())
	}
	return int(i), i >= 0 && i < int64(l.Size())
}

// Reach returns the steps of finding an element by its index.
func (l *List) Reach() int { return cost.Lookup + packedPages(l.n)/8 }

// RemovalWork returns the steps of closing the gap that a removed element leaves: in its chunk, its
// page and the list of pages.
func (l *List) RemovalWork() int { return l.Reach() + min(l.n, maxChunk) + packedPages(l.n) }

// locate returns where the element at index i is: its page, its chunk and its place among
// the chunk's elements. It counts pages from the nearer end: a queue is used at its ends.
func (l *List) locate(i int) (p, c, at int) {
	if i < l.n/2 {
		for i >= l.pages[p].n {
			i -= l.pages[p].n
			p++
		}
	} else {
		p = len(l.pages) - 1
		i -= l.n - l.pages[p].n
		for i < 0 {
			p--
			i += l.pages[p].n
		}
	}
	pg := l.pages[p]
	if pg.cold != nil {
		for runs := pg.cold.runs; i >= int(runs[c].n); c++ {
			i -= int(runs[c].n)
		}
		return p, c, i
	}
	for _, ch := range pg.chunks {
		if i < ch.hi-ch.lo {
			break
		}
		i -= ch.hi - ch.lo
		c++
	}
	return p, c, i
}

// At returns the element at index i, which must exist.
func (l *List) At(i int) string {
	p, c, at := l.locate(i)
	return l.pages[p].elems(c)[at]
}

// Set replaces the element at index i, which must exist.
func (l *List) Set(i int, s string) {
	p, c, at := l.locate(i)
	old := &l.edit(p, c).elems()[at]
	l.taken += len(s) - len(*old)
	*old = s
}

// Insert puts s ahead of the element at index i, or behind all.
func (l *List) Insert(i int, s string) {
	switch i {
	case 0:
		l.PushFront(s)
		return
	case l.n:
		l.PushBack(s)
		return
	}
	p, c, at := l.locate(i)
	ch := l.edit(p, c)
	if len(ch.elems()) == maxChunk {
		p, c, at = l.split(p, c, at)
		ch = l.edit(p, c)
	}
	switch {
	case ch.hi < len(ch.buf):
	case ch.lo > 0:
		ch.move(len(ch.buf), 0)
	default:
		ch.move(min(max(2*len(ch.buf), 4), maxChunk), 0)
	}
	at += ch.lo
	copy(ch.buf[at+1:ch.hi+1], ch.buf[at:ch.hi])
	ch.buf[at] = s
	ch.hi++
	l.grew(p, 1, Overhead+len(s))
}

// RemoveEqualFrom removes up to limit elements that equal s, from the front or from the back, and
// returns how many. The first of them is at the index from. Chunks without such an element stay shared.
func (l *List) RemoveEqualFrom(s string, from, limit int, back bool) int {
	n := 0
	p, c, _ := l.locate(from)
	for {
		n += l.dropFromPage(p, c, s, limit-n, back)
		if p += direction(back); n == limit || p < 0 || p == len(l.pages) {
			break
		}
		if c = 0; back {
			c = l.pages[p].size() - 1
		}
	}
	l.joinPages()
	l.shrink(l.frontPlaces())
	return n
}

// dropFromPage does the work of RemoveEqual in one page from chunk c on. The page may be
// empty then.
func (l *List) dropFromPage(p, c int, s string, limit int, back bool) int {
	n := 0
	for ; c >= 0 && c < l.pages[p].size() && n < limit; c += direction(back) {
		if slices.Contains(l.pages[p].elems(c), s) {
			n += l.dropEqual(p, c, s, limit-n, back)
		}
	}
	if n > 0 {
		l.joinChunks(p)
	}
	return n
}

// dropEqual does the work of RemoveEqual in one chunk, which may be empty then.
func (l *List) dropEqual(p, c int, s string, limit int, back bool) int {
	ch := l.edit(p, c)
	n, left := len(ch.elems()), limit
	drop := func(v string) bool {
		if v != s || left == 0 {
			return false
		}
		left--
		return true
	}
	if back {
		slices.Reverse(ch.elems())
	}
	kept := slices.DeleteFunc(ch.elems(), drop) // clears the rest
	ch.hi = ch.lo + len(kept)
	if back {
		slices.Reverse(kept)
	}
	n -= len(kept)
	l.grew(p, -n, -n*(Overhead+len(s)))
	return n
}

// small reports whether a chunk may be joined with another small one. The result is at
// most half full, so that it is not split again by the next insertions.
func (c *chunk[E, L]) small() bool { return c.cold == nil && c.len() <= maxChunk/4 }

// joinChunks drops the chunks of a page that are empty after elements were removed from
// the middle, and joins neighbours that are small, so that a list does not become mostly
// structure. The page must not be shared.
func (l *List) joinChunks(p int) {
	all := l.pages[p].chunks
	kept := all[:0]
	for _, ch := range all {
		last := len(kept) - 1
		switch {
		case ch.lo == ch.hi:
		case last >= 0 && kept[last].small() && ch.small():
			kept[last] = l.newChunk(slices.Concat(kept[last].elems(), ch.elems())...)
		default:
			kept = append(kept, ch)
		}
	}
	clear(all[len(kept):])
	l.pages[p].chunks = kept
}

// joinPages is joinChunks for pages.
func (l *List) joinPages() {
	kept := l.pages[:0]
	for _, pg := range l.pages {
		last := len(kept) - 1
		switch {
		case pg.n == 0:
		case last >= 0 && kept[last].size()+pg.size() <= maxPage/2:
			joined := &listPage{n: kept[last].n + pg.n, epoch: l.epoch}
			joined.chunks = append(kept[last].copyChunks(), pg.copyChunks()...)
			kept[last] = joined
		default:
			kept = append(kept, pg)
		}
	}
	clear(l.pages[len(kept):])
	l.pages = kept
}

// Trim keeps the elements of the indexes from up to, not including, to. It looks
// at those that stay or at those that go, whichever are fewer.
func (l *List) Trim(from, to int) {
	if from >= to {
		l.pages, l.n, l.taken, l.cold = nil, 0, 0, 0
		return
	}
	few := to-from < l.n-(to-from) && l.cold == 0 // cold chunks know their bytes
	left := 0
	if few {
		l.Each(from, func(i int, s string) bool {
			left += Overhead + len(s)
			return i+1 < to
		})
	}
	back := l.n - to
	l.cut(from, false, !few, l.edit)
	l.cut(back, true, !few, l.edit)
	if few {
		l.taken = left
	}
	l.shrink(l.frontPlaces())
}

// frontPlaces returns the size of the first chunk's buffer, or 0.
func (l *List) frontPlaces() int {
	if l.n == 0 || l.cold > 0 {
		return 0
	}
	return len(l.pages[0].chunks[0].buf)
}

// Each calls f with the elements from index i on, with their indexes, until it
// returns false.
func (l *List) Each(i int, f func(i int, s string) bool) { l.Walk(i, false, nil, f) }

// EachBack is Each towards the front.
func (l *List) EachBack(i int, f func(i int, s string) bool) { l.Walk(i, true, nil, f) }

// Walk is Each or EachBack. Before, unless it is nil, is told the size of each large element before that is loaded,
// whether or not it is cold.
func (l *List) Walk(i int, back bool, before func(bytes int), f func(i int, s string) bool) {
	step := direction(back)
	for i >= 0 && i < l.n {
		p, c, at := l.locate(i)
		pg := l.pages[p]
		for ; c >= 0 && c < pg.size(); c += step {
			var elems []string
			if at < 0 {
				at = pg.lenOf(c) - 1
			}
			for n := pg.lenOf(c); at >= 0 && at < n; at, i = at+step, i+step {
				if pg.announce(c, at, before); elems == nil {
					elems = pg.elems(c)
				}
				if !f(i, elems[at]) {
					return
				}
			}
			at = min(step, 0)
		}
	}
}

// EndBytes returns what n elements at one end count for in Bytes. It loads at most one chunk.
func (l *List) EndBytes(n int, front bool) (bytes int) {
	for p, c := l.end(!front); n > 0; c += direction(!front) {
		if c < 0 {
			p, c = p-1, l.pages[p-1].size()-1
		} else if c == l.pages[p].size() {
			p, c = p+1, 0
		}
		pg := l.pages[p]
		switch length := pg.lenOf(c); {
		case length <= n && pg.isCold(c):
			bytes += pg.run(c).bytes
		case front:
			bytes += l.layout.bytes(pg.elems(c)[:min(n, length)])
		default:
			bytes += l.layout.bytes(pg.elems(c)[max(length-n, 0):])
		}
		n -= pg.lenOf(c)
	}
	return bytes
}

// Sizes calls f with the sizes of the first n elements; val is 0.
func (l *List) Sizes(n int, f func(key, val int)) {
	l.Each(0, func(i int, s string) bool {
		f(len(s), 0)
		return i+1 < n
	})
}

// FitsListpack reports whether Redis's compact encoding of the list has at most max bytes.
func (l *List) FitsListpack(max int) bool {
	bytes := emptyListpack
	l.Each(0, func(_ int, s string) bool {
		bytes += listpackSize(s)
		return bytes <= max
	})
	return bytes <= max
}

func (l *List) Encode(e *Encoder) {
	e.Uvarint(uint64(l.n))
	l.encode(e)
}

// DecodeList reads what Encode wrote.
func DecodeList(d *Decoder, epoch uint64) Container {
	l := NewList(epoch)
	left := d.Uvarint()
	if left == 0 {
		d.Fail("list without elements")
	}
	tail := tailSpiller{of: l}
	for left > 0 && d.Err == nil {
		r, n := d.run(left)
		if left -= n; r != nil {
			l.appendRun(r)
			continue
		}
		for ; n > 0 && d.Err == nil; n-- {
			s := d.String()
			l.PushBack(s)
			p, c := l.end(true)
			tail.added(d, Overhead+len(s), l.pages[p].lenOf(c), len(l.pages))
		}
	}
	return l
}

func (l *List) Check() error {
	cold, err := l.check(func(ch *listChunk, _ []string) error {
		for i, s := range ch.buf {
			if s != "" && (i < ch.lo || i >= ch.hi) {
				return errors.New("it keeps what it lost")
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return errors.Join(checkBytes(l.taken, l.n, l.Sizes), checkCold(MemoryOf(l), l.taken, cold))
}

// End returns the element that Pop would.
func (l *List) End(front bool) string {
	p, c := l.end(!front)
	elems := l.pages[p].elems(c)
	return elems[firstIndex(len(elems), !front)]
}

// Pinned is that of MemoryOf.
func (l *List) Pinned() int { return stubsHeap(l.n, l.taken) }

// Cold is that of MemoryOf.
func (l *List) Cold() int { return l.cold }
