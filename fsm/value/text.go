package value

import (
	"bytes"
	"io"
	"strings"
)

// A Text is a string to be read, whether it is in one piece or in parts. The zero Text is
// empty. Commands read strings through it, so none of them depends on how this node
// happens to store one.
type Text struct {
	short string
	long  *LongString // instead of short
}

// TextOf returns the text of a string in one piece.
func TextOf(s string) Text { return Text{short: s} }

// Text returns the text of l, good until that changes.
func (l *LongString) Text() Text { return Text{long: l} }

// Len returns the number of bytes.
func (t Text) Len() int {
	if t.long != nil {
		return t.long.Size()
	}
	return len(t.short)
}

// At returns the byte at a place within the text.
func (t Text) At(i int) byte {
	if t.long == nil {
		return t.short[i]
	}
	if s, b := t.long.run(i); b != nil {
		return b[0]
	} else {
		return s[0]
	}
}

// Copy fills dst with the bytes from a place on, and returns how many there are.
func (t Text) Copy(dst []byte, at int) (n int) {
	if t.long == nil {
		return copy(dst, t.short[min(at, len(t.short)):])
	}
	for n < len(dst) && at+n < t.long.Size() {
		s, b := t.long.run(at + n)
		n += copy(dst[n:], s) + copy(dst[n:], b)
	}
	return n
}

// Bit returns a bit of the text, which zeros follow.
func (t Text) Bit(at int64) bool {
	i := at >> 3
	return i < int64(t.Len()) && t.At(int(i))&(0x80>>(at&7)) != 0
}

// Fill fills dst with the bytes from a place on, and with zeros past the end.
func (t Text) Fill(dst []byte, at int) { clear(dst[t.Copy(dst, at):]) }

// Holds reports whether the bytes from a place on are those of b.
func (t Text) Holds(b []byte, at int) bool {
	if at+len(b) > t.Len() {
		return false
	}
	if t.long == nil {
		return t.short[at:at+len(b)] == string(b)
	}
	for len(b) > 0 {
		s, own := t.long.run(at)
		n := min(len(b), len(s)+len(own))
		if own == nil && s[:n] != string(b[:n]) || own != nil && !bytes.Equal(own[:n], b[:n]) {
			return false
		}
		at += n
		b = b[n:]
	}
	return true
}

// Cut returns the bytes from one place to another. It copies them if they are in parts, or if they
// would keep a longer string in memory.
func (t Text) Cut(from, to int) string {
	switch {
	case t.long != nil:
	case to-from < len(t.short)-len(t.short)/8 && len(t.short) >= MinColdString:
		return strings.Clone(t.short[from:to])
	default:
		return t.short[from:to]
	}
	var b strings.Builder
	b.Grow(to - from)
	t.long.writeTo(&b, from, to)
	return b.String()
}

// String returns the whole text, as Cut does.
func (t Text) String() string { return t.Cut(0, t.Len()) }

// Head returns the first n bytes, or all where there are fewer.
func (t Text) Head(n int) string { return t.Cut(0, min(n, t.Len())) }

// WriteTo writes the whole text. A writer that can fail keeps its error.
func (t Text) WriteTo(w textWriter) {
	if t.long != nil {
		t.long.writeTo(w, 0, t.long.n)
		return
	}
	w.WriteString(t.short)
}

// A textWriter takes both kinds of pieces of a long string without a copy.
type textWriter interface {
	io.Writer
	io.StringWriter
}

// Encode writes what Encoder.String writes of the same bytes.
func (t Text) Encode(e *Encoder) {
	if t.long != nil {
		t.long.Encode(e)
		return
	}
	e.String(t.short)
}

// Spliced returns the text with b written at a place, and with zeros before that where
// the text is shorter. The result must be shorter than LongFrom.
func (t Text) Spliced(at int, b []byte) string {
	s := t.short
	var all strings.Builder
	all.Grow(max(len(s), at+len(b)))
	all.WriteString(s[:min(at, len(s))])
	all.WriteString(zeroPage[:max(at-len(s), 0)])
	all.Write(b)
	if end := at + len(b); end < len(s) {
		all.WriteString(s[end:])
	}
	return all.String()
}
