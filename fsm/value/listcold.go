package value

import (
	"math"
	"slices"
)

func (r *coldRun) elems(keep bool) []string {
	return r.Load(keep, r.decodeElems).([]string)
}

func (r *coldRun) decodeElems(record []byte) any {
	d := NewRecordDecoder(record)
	elems := make([]string, r.n)
	for i := range elems {
		elems[i] = d.String()
	}
	d.EndRecord()
	return elems
}

// bytes returns what the chunk's elements count for in Container.Bytes.
func (c *chunk) bytes() int {
	if c.cold != nil {
		return c.cold.bytes
	}
	n := 0
	for _, s := range c.elems() {
		n += Overhead + len(s)
	}
	return n
}

// closed reports whether a push is to begin a new chunk instead of loading this one.
func (r *coldRun) closed() bool { return r != nil && (r.n == maxChunk || r.bytes >= maxRun/2) }

// coldChunk allocates a chunk together with its run.
func coldChunk(r coldRun) *chunk {
	both := &struct {
		chunk chunk
		run   coldRun
	}{run: r}
	both.chunk = chunk{hi: r.n, cold: &both.run}
	return &both.chunk
}

// thaw returns a resident copy of a cold chunk, which the caller puts in its place.
func (l *List) thaw(r *coldRun) *chunk {
	if l.thawed > maxThawed {
		l.thawed = 0
		l.respill(&Spiller{Store: r.Segment.Store, Left: math.MaxInt})
	}
	l.thawed += r.bytes
	l.cold -= r.bytes
	return l.newChunk(slices.Clone(r.elems(false))...)
}

// readAhead prefetches for a consumer if a cold chunk is at an end of the list.
func (l *List) readAhead(p, c int) {
	switch last := len(l.pages) - 1; {
	case p == 0 && c == 0:
		for c += chunksAhead; p < last && c >= l.pages[p].size(); p++ {
			c -= l.pages[p].size()
		}
	case p == last && c == l.pages[p].size()-1:
		for c -= chunksAhead; p > 0 && c < 0; p-- {
			c += l.pages[p-1].size()
		}
	default:
		return
	}
	if pg := l.pages[p]; c >= 0 && c < pg.size() {
		pg.at(c).cold.prefetch((*coldRun).decodeElems)
	}
}

// respill spills the chunks that need not be split for it. All indexes stay as they are.
func (l *List) respill(w *Spiller) {
	for p := range l.pages {
		for c, ch := range l.pages[p].chunks { // none of a condensed page
			if ch.cold == nil && ch.len() > 0 && (ch.len() == 1 || ch.bytes() <= maxRun) {
				l.spillChunk(w, p, c)
			}
		}
	}
}

func (l *List) spillChunk(w *Spiller, p, c int) {
	ch := l.pages[p].chunks[c]
	r := coldRun{Stub: w.Put(ch.encodeElems), n: ch.len(), bytes: ch.bytes()}
	l.page(p).chunks[c] = coldChunk(r)
	l.cold += r.bytes
}

func (c *chunk) encodeElems(e *Encoder) {
	for _, s := range c.elems() {
		e.String(s)
	}
}

// spill implements spillable. The cursor is a page.
func (l *List) spill(w *Spiller, cursor uint64) (next uint64, done bool) {
	for p := int(cursor); p < len(l.pages); p++ {
		if w.movesAny(l.pages[p].cold) {
			l.page(p)
		}
		for c := 0; c < len(l.pages[p].chunks); c++ {
			switch ch := l.pages[p].chunks[c]; {
			case ch.cold != nil && w.Moves(ch.cold.Stub):
				l.page(p).chunks[c] = coldChunk(*w.moveRun(ch.cold))
			case ch.cold != nil || !w.Resident:
				continue
			case ch.len() > 1 && ch.bytes() > maxRun:
				l.split(p, c, 0)
				c = -1 // the page may have been split, too
				continue
			default:
				l.spillChunk(w, p, c)
			}
			if w.Left <= 0 {
				return uint64(p), false
			}
		}
		w.Left -= VisitWork * max(len(l.pages[p].chunks), 1)
		l.condense(p)
		if w.Left <= 0 {
			return uint64(p + 1), p+1 == len(l.pages)
		}
	}
	return 0, true
}

func (l *List) eachStub(f func(Stub)) {
	for _, pg := range l.pages {
		for c := range pg.size() {
			if pg.cold != nil {
				f(pg.cold.run(c).Stub)
			} else if r := pg.chunks[c].cold; r != nil {
				f(r.Stub)
			}
		}
	}
}

// appendRun adds a cold chunk behind all elements.
func (l *List) appendRun(r *coldRun) {
	l.appendChunk(coldChunk(*r)).n += r.n
	l.n += r.n
	l.taken += r.bytes
	l.cold += r.bytes
}
