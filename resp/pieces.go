package resp

import "iter"

// Pieces yields the bytes of Append in pieces of about size bytes, so that a very large reply need
// not be in memory twice. Each piece is new memory. A string is never split, and neither is a value
// in SimpleDB.
func (v Value) Pieces(d Dialect, size int) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		p := pieces{dialect: d, size: size, yield: yield}
		if p.add(&v) && len(p.buf) > 0 {
			yield(p.buf)
		}
	}
}

type pieces struct {
	dialect Dialect
	size    int
	yield   func([]byte) bool
	buf     []byte
}

// add encodes a value, and reports whether more pieces are wanted.
func (p *pieces) add(v *Value) bool {
	if p.buf == nil {
		p.buf = make([]byte, 0, p.size+p.size/8)
	}
	mark, n, twos := v.header(p.dialect)
	if n == 0 {
		if p.buf = v.Append(p.buf, p.dialect); len(p.buf) < p.size {
			return true
		}
		full := p.buf
		p.buf = nil
		return p.yield(full)
	}
	p.buf = appendHeader(p.buf, mark, n)
	for i := range v.Elems {
		if twos && i%2 == 0 {
			p.buf = appendHeader(p.buf, '*', 2)
		}
		if !p.add(&v.Elems[i]) {
			return false
		}
	}
	return true
}

// header returns what Append writes before the elements of v, and whether it wraps each two of them
// in an array. N is 0 for a value that has to be written whole.
func (v *Value) header(d Dialect) (mark byte, n int64, twos bool) {
	n = int64(len(v.Elems))
	switch {
	case d == SimpleDB:
	case v.Kind == Array || v.Kind == Set || v.Kind == Push:
		return markOf(v.Kind, d), n, false
	case n%2 == 0 && (v.Kind == Map || v.Kind == Pairs || v.Kind == Keyed):
		return v.pairsHeader(d)
	}
	return 0, 0, false
}
