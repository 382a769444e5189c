package value

import (
	"errors"
	"fmt"
	"slices"

	"github.com/trivetdb/trivet/fsm/cost"
)

// A List has its elements in chunks, and the chunks in pages. A clone copies
// the pages' addresses, one for some 16,000 elements; pages and chunks are
// shared until they change. Only the order of the elements is part of the
// value: how they are spread over chunks is never seen, nor encoded.
//
// Reads walk over the pages as they are. Whatever changes an element gets its chunk from
// the method chunk, which copies it where a clone shares it.
type List struct {
	pages []*page
	n     int // elements
	epoch uint64
	taken int // bytes, as Container.Bytes has them

	cold   int // the part of taken that is in cold chunks
	thawed int // see maxThawed
}

// These bound what the first change after a freeze copies: a chunk, and the addresses of a
// page's chunks.
const (
	maxChunk = 128 // elements in a chunk
	maxPage  = 128 // chunks in a page
)

// A chunk is a run of elements, never empty: buf[lo:hi]. The room around them
// lets both ends grow. A cold chunk has no buf.
type chunk struct {
	buf    []string
	lo, hi int
	epoch  uint64
	cold   *coldRun
}

func (c *chunk) len() int { return c.hi - c.lo }

func (c *chunk) elems() []string {
	if c.cold != nil {
		return c.cold.elems(true)
	}
	return c.buf[c.lo:c.hi]
}

// NewList returns an empty list.
func NewList(epoch uint64) *List { return &List{epoch: epoch} }

func (l *List) Size() int  { return l.n }
func (l *List) Bytes() int { return l.taken }

// lose subtracts the bytes of elements that are removed.
func (l *List) lose(elems ...string) {
	for _, s := range elems {
		l.taken -= Overhead + len(s)
	}
}

// loseChunk subtracts the bytes of a chunk that is removed.
func (l *List) loseChunk(ch *chunk) {
	l.taken -= ch.bytes()
	if ch.cold != nil {
		l.cold -= ch.cold.bytes
	}
}

func (l *List) Clone(epoch uint64) Container {
	return &List{pages: slices.Clone(l.pages), n: l.n, epoch: epoch, taken: l.taken, cold: l.cold}
}

// page returns page p, no longer shared or condensed.
func (l *List) page(p int) *page {
	pg := l.pages[p]
	if pg.epoch != l.epoch || pg.cold != nil {
		pg = &page{chunks: pg.copyChunks(), n: pg.n, epoch: l.epoch}
		l.pages[p] = pg
	}
	return pg
}

// chunk returns chunk c of page p; both are resident and no longer shared.
func (l *List) chunk(p, c int) *chunk {
	pg := l.page(p)
	ch := pg.chunks[c]
	if ch.cold != nil {
		l.readAhead(p, c)
		ch = l.thaw(ch.cold)
		pg.chunks[c] = ch
	} else if ch.epoch != l.epoch {
		ch = &chunk{buf: slices.Clone(ch.buf), lo: ch.lo, hi: ch.hi, epoch: l.epoch}
		pg.chunks[c] = ch
	}
	return ch
}

// newChunk returns a full chunk, which keeps elems.
func (l *List) newChunk(elems ...string) *chunk {
	return &chunk{buf: elems, hi: len(elems), epoch: l.epoch}
}

// newPage returns a page of one empty chunk.
func (l *List) newPage() *page {
	return &page{chunks: []*chunk{l.newChunk()}, epoch: l.epoch}
}

// move gives c a buffer of the given size, with its elements from at on. It keeps the
// old buffer if that has the size.
func (c *chunk) move(size, at int) {
	buf := c.buf
	if len(buf) != size {
		buf = make([]string, size)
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
func (c *chunk) room(front bool) bool {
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
func (l *List) withRoom(p, c int, front bool) *chunk {
	if l.pages[p].at(c).cold.closed() {
		return nil
	}
	if ch := l.chunk(p, c); ch.room(front) {
		return ch
	}
	return nil
}

// appendChunk adds a chunk behind all, and returns its page. The caller counts its elements.
func (l *List) appendChunk(ch *chunk) *page {
	if p := len(l.pages) - 1; p < 0 || l.pages[p].size() == maxPage {
		l.pages = append(l.pages, &page{epoch: l.epoch})
		l.condense(p)
	}
	pg := l.page(len(l.pages) - 1)
	pg.chunks = append(pg.chunks, ch)
	return pg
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

// PushFront adds an element ahead of all.
func (l *List) PushFront(s string) {
	if len(l.pages) == 0 {
		l.pages = []*page{l.newPage()}
	}
	ch := l.withRoom(0, 0, true)
	if ch == nil {
		ch = &chunk{buf: make([]string, maxChunk), lo: maxChunk, hi: maxChunk, epoch: l.epoch}
		if pg := l.page(0); len(pg.chunks) < maxPage {
			pg.chunks = slices.Insert(pg.chunks, 0, ch)
		} else {
			l.pages = slices.Insert(l.pages, 0, &page{chunks: []*chunk{ch}, epoch: l.epoch})
		}
	}
	ch.lo--
	ch.buf[ch.lo] = s
	l.page(0).n++
	l.n++
	l.taken += Overhead + len(s)
}

// PushBack adds an element behind all.
func (l *List) PushBack(s string) {
	if len(l.pages) == 0 {
		l.pages = []*page{l.newPage()}
	}
	p := len(l.pages) - 1
	ch := l.withRoom(p, l.pages[p].size()-1, false)
	if ch == nil {
		ch = &chunk{buf: make([]string, maxChunk), epoch: l.epoch}
		l.appendChunk(ch)
	}
	ch.buf[ch.hi] = s
	ch.hi++
	l.page(len(l.pages)-1).n++
	l.n++
	l.taken += Overhead + len(s)
}

// popFront removes the first element; there must be one.
func (l *List) popFront() string {
	ch := l.chunk(0, 0)
	s := ch.buf[ch.lo]
	ch.buf[ch.lo] = ""
	ch.lo++
	l.lose(s)
	l.shrank(0, 0, 1)
	return s
}

// PopBack removes the last element; there must be one.
func (l *List) PopBack() string {
	p := len(l.pages) - 1
	c := l.pages[p].size() - 1
	ch := l.chunk(p, c)
	ch.hi--
	s := ch.buf[ch.hi]
	ch.buf[ch.hi] = ""
	l.lose(s)
	l.shrank(p, c, 1)
	return s
}

// shrank counts n elements less after chunk c of page p, which is not shared, has lost
// them, and removes the chunk and the page if they are empty.
func (l *List) shrank(p, c, n int) {
	l.n -= n
	pg := l.pages[p]
	pg.n -= n
	ch := pg.chunks[c]
	if ch.lo < ch.hi {
		return
	}
	pg.chunks = slices.Delete(pg.chunks, c, c+1)
	if len(pg.chunks) == 0 {
		l.pages = slices.Delete(l.pages, p, p+1)
	}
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
	c, at = l.pages[p].locate(i)
	return p, c, at
}

// At returns the element at index i, which must exist.
func (l *List) At(i int) string {
	p, c, at := l.locate(i)
	return l.pages[p].at(c).elems()[at]
}

// Set replaces the element at index i, which must exist.
func (l *List) Set(i int, s string) {
	p, c, at := l.locate(i)
	old := &l.chunk(p, c).elems()[at]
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
	ch := l.chunk(p, c)
	if len(ch.elems()) == maxChunk {
		p, c, at = l.split(p, c, at)
		ch = l.chunk(p, c)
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
	l.pages[p].n++
	l.n++
	l.taken += Overhead + len(s)
}

// split makes two chunks of one, and returns where its place at is then.
func (l *List) split(p, c, at int) (int, int, int) {
	ch, pg := l.chunk(p, c), l.page(p)
	half := ch.len() / 2
	right := l.newChunk(slices.Clone(ch.elems()[half:])...)
	clear(ch.elems()[half:])
	ch.hi = ch.lo + half
	pg.chunks = slices.Insert(pg.chunks, c+1, right)
	if at >= half {
		c, at = c+1, at-half
	}
	if len(pg.chunks) > maxPage {
		const middle = maxPage / 2
		next := &page{chunks: slices.Clone(pg.chunks[middle:]), epoch: l.epoch}
		for _, ch := range next.chunks {
			next.n += ch.len()
		}
		pg.chunks = slices.Delete(pg.chunks, middle, len(pg.chunks))
		pg.n -= next.n
		l.pages = slices.Insert(l.pages, p+1, next)
		if c >= middle {
			p, c = p+1, c-middle
		}
	}
	return p, c, at
}

// RemoveEqual removes up to limit elements that equal s, from the front or from the back, and
// returns how many. Chunks without such an element stay shared.
func (l *List) RemoveEqual(s string, limit int, back bool) int {
	first := l.Search(s, 1, back, func(int) {})
	if first.Count == 0 || limit <= 0 {
		return 0
	}
	return l.RemoveEqualFrom(s, first.First, limit, back)
}

// RemoveEqualFrom is RemoveEqual for a caller that knows the index of the first such element.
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
	return n
}

// dropFromPage does the work of RemoveEqual in one page from chunk c on. The page may be
// empty then.
func (l *List) dropFromPage(p, c int, s string, limit int, back bool) int {
	n := 0
	for ; c >= 0 && c < l.pages[p].size() && n < limit; c += direction(back) {
		if slices.Contains(l.pages[p].at(c).elems(), s) {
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
	ch := l.chunk(p, c)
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
	l.pages[p].n -= n
	l.n -= n
	l.taken -= n * (Overhead + len(s))
	return n
}

// small reports whether a chunk may be joined with another small one. The result is at
// most half full, so that it is not split again by the next insertions.
func (c *chunk) small() bool { return c.cold == nil && c.len() <= maxChunk/4 }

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
			joined := &page{n: kept[last].n + pg.n, epoch: l.epoch}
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
	front, back := from, l.n-to
	for l.cutFront(&front, !few) {
	}
	for l.cutBack(&back, !few) {
	}
	if few {
		l.taken = left
	}
}

// cutFront removes some of the first n elements, a whole page or chunk if it can, and
// reports whether there is more to do. Sum says whether to subtract the bytes of a whole
// page.
func (l *List) cutFront(n *int, sum bool) bool {
	first := l.pages[0]
	size := first.at(0).len()
	switch {
	case *n == 0:
		return false
	case *n >= first.n:
		size = first.n
		if sum {
			l.losePage(first)
		}
		l.pages = slices.Delete(l.pages, 0, 1)
		l.n -= size
	case *n >= size:
		l.loseChunk(first.at(0))
		pg := l.page(0)
		pg.chunks = slices.Delete(pg.chunks, 0, 1)
		pg.n -= size
		l.n -= size
	default:
		ch := l.chunk(0, 0)
		l.lose(ch.elems()[:*n]...)
		clear(ch.elems()[:*n])
		ch.lo += *n
		size = *n
		l.shrank(0, 0, size)
	}
	*n -= size
	return true
}

// losePage subtracts the bytes of all elements of a page.
func (l *List) losePage(pg *page) {
	for c := range pg.size() {
		l.loseChunk(pg.at(c))
	}
}

// cutBack is cutFront for the other end.
func (l *List) cutBack(n *int, sum bool) bool {
	p := len(l.pages) - 1
	c := l.pages[p].size() - 1
	last := l.pages[p]
	size := last.at(c).len()
	switch {
	case *n == 0:
		return false
	case *n >= last.n:
		size = last.n
		if sum {
			l.losePage(last)
		}
		l.pages = slices.Delete(l.pages, p, p+1)
		l.n -= size
	case *n >= size:
		l.loseChunk(last.at(c))
		pg := l.page(p)
		pg.chunks = slices.Delete(pg.chunks, c, c+1)
		pg.n -= size
		l.n -= size
	default:
		ch := l.chunk(p, c)
		l.lose(ch.elems()[size-*n:]...)
		clear(ch.elems()[size-*n:])
		ch.hi -= *n
		size = *n
		l.shrank(p, c, size)
	}
	*n -= size
	return true
}

// Each calls f with the elements from index i on, with their indexes, until it
// returns false.
func (l *List) Each(i int, f func(i int, s string) bool) {
	if i >= l.n {
		return
	}
	p, c, at := l.locate(i)
	for ; p < len(l.pages); p, c = p+1, 0 {
		for pg := l.pages[p]; c < pg.size(); c, at = c+1, 0 {
			for _, s := range pg.at(c).elems()[at:] {
				if !f(i, s) {
					return
				}
				i++
			}
		}
	}
}

// EachBack is Each towards the front.
func (l *List) EachBack(i int, f func(i int, s string) bool) {
	if i < 0 {
		return
	}
	p, c, at := l.locate(i)
	for {
		elems := l.pages[p].at(c).elems()
		for ; at >= 0; at-- {
			if !f(i, elems[at]) {
				return
			}
			i--
		}
		if c--; c < 0 {
			if p--; p < 0 {
				return
			}
			c = l.pages[p].size() - 1
		}
		at = l.pages[p].at(c).len() - 1
	}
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
	for _, pg := range l.pages {
		for c := range pg.size() {
			if pg.cold != nil {
				r := pg.cold.run(c) // unlike at, this allocates nothing
				e.run(&r, r.n)
				continue
			}
			ch := pg.chunks[c]
			if e.run(ch.cold, ch.len()); ch.cold == nil {
				ch.encodeElems(e)
			}
		}
	}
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
			last := l.pages[len(l.pages)-1].chunks
			tail.added(d, Overhead+len(s), last[len(last)-1].len(), len(l.pages))
		}
	}
	return l
}

func (l *List) Check() error {
	n, cold := 0, 0
	for p, pg := range l.pages {
		inPage := 0
		for c, ch := range pg.copyChunks() {
			inPage += len(ch.elems())
			if ch.cold != nil {
				cold += ch.bytes()
			}
			switch {
			case ch.lo >= ch.hi || len(ch.buf) > maxChunk:
				return fmt.Errorf("chunk %d of page %d has %d elements", c, p, ch.hi-ch.lo)
			case ch.epoch > pg.epoch:
				return fmt.Errorf("chunk %d of page %d is newer than its page", c, p)
			}
			for i, s := range ch.buf {
				if s != "" && (i < ch.lo || i >= ch.hi) {
					return fmt.Errorf("chunk %d of page %d keeps what it lost", c, p)
				}
			}
		}
		switch {
		case pg.size() == 0 || pg.size() > maxPage:
			return fmt.Errorf("page %d has %d chunks", p, pg.size())
		case pg.n != inPage:
			return fmt.Errorf("page %d counts %d elements, and has %d", p, pg.n, inPage)
		case pg.epoch > l.epoch:
			return fmt.Errorf("page %d is newer than its list", p)
		}
		n += inPage
	}
	if n != l.n {
		return fmt.Errorf("a list counts %d elements, and has %d", l.n, n)
	}
	return errors.Join(checkBytes(l.taken, n, l.Sizes), checkCold(MemoryOf(l), l.taken, cold))
}
