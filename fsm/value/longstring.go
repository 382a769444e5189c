package value

import (
	"fmt"
	"slices"
	"strings"
)

// A LongString is a string in parts of some kilobytes, so that a change costs what it
// changes. A key holds one once a command has changed a part of a string of LongFrom
// bytes or more. Parts are shared with frozen views as those of containers are.
//
// Whether a string is in parts must not show in replies, in what is charged or in the
// encoding: a node that has restored a snapshot has the string in one piece.
//
// Bytes that were not changed still lie in the string that was there before, which is
// kept for them as a whole. A string of several pages is evicted by page, so that a change loads
// and rewrites only one.
type LongString struct {
	pages []*stringPage // all full, save for the last
	n     int           // bytes
	cold  int           // bytes of the cold pages
	epoch uint64
}

const (
	// LongFrom is the size from which on a string is changed in parts, in bytes.
	LongFrom = 16 << 10
	// PartSize is the size of a part that is full, in bytes.
	PartSize = 4 << 10
	// PageSize is the size of a page that is full, in bytes.
	PageSize = 128 * PartSize
)

// A stringPage is up to PageSize bytes: in one piece, in parts, or cold.
type stringPage struct {
	cold  *coldString
	whole string        // never changed; empty where there are parts
	parts []*stringPart // all full, save for the last
	epoch uint64
}

// A stringPart is up to PartSize bytes: its own, or a piece of an older string.
type stringPart struct {
	old   string
	own   []byte // instead of old; with room for PartSize bytes
	epoch uint64
}

// Bytes that fill gaps.
var (
	zeroPart [PartSize]byte
	zeroPage = strings.Repeat("\x00", PageSize)
)

// NewLongString returns a long string of the bytes of s. One that is shorter than
// LongFrom must grow before anything else is done with it.
func NewLongString(s string, epoch uint64) *LongString {
	l := &LongString{n: len(s), epoch: epoch}
	for len(s) > 0 {
		n := min(len(s), PageSize)
		l.pages = append(l.pages, &stringPage{whole: s[:n], epoch: epoch})
		s = s[n:]
	}
	return l
}

func (l *LongString) Clone(epoch uint64) Container {
	return &LongString{pages: slices.Clone(l.pages), n: l.n, cold: l.cold, epoch: epoch}
}

func (l *LongString) Size() int  { return l.n }
func (l *LongString) Bytes() int { return l.n }

// page returns page i, no longer shared and in parts.
func (l *LongString) page(i int) *stringPage {
	pg := l.pages[i]
	if pg.cold != nil {
		l.cold -= int(pg.cold.Size)
		pg = &stringPage{whole: pg.cold.Load(false, decodeString).(string), epoch: l.epoch}
		l.pages[i] = pg
	} else if pg.epoch != l.epoch {
		pg = &stringPage{whole: pg.whole, parts: slices.Clone(pg.parts), epoch: l.epoch}
		l.pages[i] = pg
	}
	if pg.whole != "" {
		pg.split()
	}
	return pg
}

// split makes parts of a page that is in one piece and not shared.
func (pg *stringPage) split() {
	parts := make([]stringPart, (len(pg.whole)+PartSize-1)/PartSize)
	pg.parts = make([]*stringPart, len(parts))
	for i := range parts {
		from := i * PartSize
		parts[i].old = pg.whole[from:min(from+PartSize, len(pg.whole))]
		pg.parts[i] = &parts[i]
	}
	pg.whole = ""
}

// part returns the part in which the byte at a place is, or is to be appended. It
// is no longer shared, and has bytes of its own.
func (l *LongString) part(at int) *stringPart {
	pg := l.page(at / PageSize)
	i := at % PageSize / PartSize
	p := pg.parts[i]
	if p.own == nil || p.epoch != l.epoch {
		own := append(make([]byte, 0, PartSize), p.old...)
		p = &stringPart{own: append(own, p.own...), epoch: l.epoch}
		pg.parts[i] = p
	}
	return p
}

// put overwrites bytes from a place on. They must be there.
func (l *LongString) put(at int, b []byte) {
	for len(b) > 0 {
		n := copy(l.part(at).own[at%PartSize:], b)
		b = b[n:]
		at += n
	}
}

// Append adds bytes at the end. It takes memory by parts, so a string that grows is never
// copied as a whole.
func (l *LongString) Append(b []byte) {
	for len(b) > 0 {
		if l.n%PageSize == 0 {
			l.pages = append(l.pages, &stringPage{epoch: l.epoch})
		}
		if l.n%PartSize == 0 {
			pg := l.page(l.n / PageSize)
			pg.parts = append(pg.parts, &stringPart{own: make([]byte, 0, PartSize), epoch: l.epoch})
		}
		p := l.part(l.n)
		n := min(len(b), PartSize-len(p.own))
		p.own = append(p.own, b[:n]...)
		l.n += n
		b = b[n:]
	}
}

// extend appends zeros until there are n bytes. Whole pages of them take no memory. All
// gaps share one page of zeros, so SETRANGE far past the end is cheap, though it is
// charged in full.
func (l *LongString) extend(n int) {
	for l.n < n {
		gap := n - l.n
		if l.n%PageSize == 0 {
			gap = min(gap, PageSize)
			l.pages = append(l.pages, &stringPage{whole: zeroPage[:gap], epoch: l.epoch})
			l.n += gap
		} else {
			l.Append(zeroPart[:min(gap, PartSize-l.n%PartSize)])
		}
	}
}

// Patch overwrites bytes from a place on, and adds what is not there.
func (l *LongString) Patch(at int, b []byte) {
	l.extend(at)
	within := min(len(b), l.n-at)
	l.put(at, b[:within])
	l.Append(b[within:])
}

// run returns the bytes from a place on as far as they are in one piece, of one
// type or the other. The place must be within the string.
func (l *LongString) run(at int) (s string, b []byte) {
	pg := l.pages[at/PageSize]
	switch at %= PageSize; {
	case pg.cold != nil:
		return pg.cold.load()[at:], nil
	case pg.whole != "":
		return pg.whole[at:], nil
	}
	p := pg.parts[at/PartSize]
	if at %= PartSize; p.own != nil {
		return "", p.own[at:]
	}
	return p.old[at:], nil
}

// writeTo writes the bytes from one place to another.
func (l *LongString) writeTo(w textWriter, from, to int) {
	for from < to {
		s, b := l.run(from)
		s, b = s[:min(len(s), to-from)], b[:min(len(b), to-from)]
		w.WriteString(s)
		w.Write(b)
		from += len(s) + len(b)
	}
}

// Encode writes what Encoder.String writes of the same bytes.
func (l *LongString) Encode(e *Encoder) {
	e.Uvarint(uint64(l.n))
	for i, pg := range l.pages {
		if pg.cold != nil {
			pg.cold.CopyTo(e)
		} else {
			l.writePage(e.w, i)
		}
	}
}

func (l *LongString) writePage(w textWriter, i int) {
	l.writeTo(w, i*PageSize, min((i+1)*PageSize, l.n))
}

func (l *LongString) Check() error {
	n, cold := 0, 0
	for i, pg := range l.pages {
		inPage := lengthOf(pg.whole, pg.cold)
		cold += lengthOf("", pg.cold)
		for j, p := range pg.parts {
			size := len(p.old) + len(p.own)
			inPage += size
			switch {
			case pg.whole != "" || p.old != "" && p.own != nil:
				return fmt.Errorf("part %d of page %d is there twice", j, i)
			case size == 0 || size > PartSize || size < PartSize && j < len(pg.parts)-1:
				return fmt.Errorf("part %d of page %d has %d bytes", j, i, size)
			case p.epoch > pg.epoch:
				return fmt.Errorf("part %d of page %d is newer than its page", j, i)
			}
		}
		switch {
		case inPage == 0 || inPage > PageSize || inPage < PageSize && i < len(l.pages)-1:
			return fmt.Errorf("page %d has %d bytes", i, inPage)
		case pg.epoch > l.epoch:
			return fmt.Errorf("page %d is newer than its string", i)
		}
		n += inPage
	}
	if n != l.n || n < LongFrom {
		return fmt.Errorf("a long string counts %d bytes, and has %d", l.n, n)
	}
	return checkCold(MemoryOf(l), n, cold)
}
