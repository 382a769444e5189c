package value

// spill implements spillable. The cursor is a page, whose record is its bytes.
func (l *LongString) spill(w *Spiller, cursor uint64) (next uint64, done bool) {
	for i := int(cursor); i < len(l.pages); i++ {
		if w.Left <= 0 {
			return uint64(i), false
		}
		switch pg := l.pages[i]; {
		case pg.cold == nil && w.Resident:
			stub := w.store(PageSize, func() { l.writePage(&w.record, i) })
			l.cold += int(stub.Size)
			l.pages[i] = &stringPage{cold: &coldString{Stub: stub}}
		case pg.cold != nil && w.Moves(pg.cold.Stub):
			l.pages[i] = &stringPage{cold: &coldString{Stub: w.Move(pg.cold.Stub)}}
		}
	}
	return 0, true
}

func (l *LongString) eachStub(f func(Stub)) {
	for _, pg := range l.pages {
		if pg.cold != nil {
			f(pg.cold.Stub)
		}
	}
}

// EncodePages writes the string into an image: the number of its pages, and each as a string or a stub.
func (l *LongString) EncodePages(e *Encoder) {
	e.Uvarint(uint64(len(l.pages)))
	for i, pg := range l.pages {
		if e.mark(pg.cold != nil); pg.cold != nil {
			e.Stub(pg.cold.Stub)
		} else {
			e.Uvarint(uint64(min(l.n-i*PageSize, PageSize)))
			l.writePage(e.w, i)
		}
	}
}

// DecodePages reads what EncodePages wrote.
func DecodePages(d *Decoder, epoch uint64) *LongString {
	l := &LongString{epoch: epoch}
	for n := d.Uvarint(); n > 0 && d.Err == nil; n-- {
		pg := &stringPage{epoch: epoch}
		pg.whole, pg.cold = d.maybeCold()
		l.pages = append(l.pages, pg)
		l.n, l.cold = l.n+lengthOf(pg.whole, pg.cold), l.cold+lengthOf("", pg.cold)
	}
	if d.Err == nil && l.Check() != nil {
		d.Fail("long string whose pages are not full")
	}
	return l
}
