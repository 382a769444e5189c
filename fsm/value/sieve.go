package value

import "slices"

// A Sieve remembers the lengths and hashes of long elements that searches have read from cold chunks, so that
// further searches read only chunks that may match. It changes no result and no charge. The zero value is empty.
type Sieve struct {
	chunks map[Stub][]mark
	bytes  int
	wanted mark // of the running search; zero until it is needed
}

// A mark stands for an element.
type mark struct{ length, hash uint32 }

func markOf(s string) mark { return mark{uint32(len(s)), uint32(HashOf(s))} }

// In bytes.
const (
	minSieved   = 256 // an average element of a chunk
	maxSieve    = 4 << 20
	markBytes   = 8
	sievedChunk = 80
)

// sift returns the elements of chunk c, or else their marks if it knows that none equals s.
func (v *Sieve) sift(pg *listPage, c int, s string) (elems []string, unequal []mark) {
	if !pg.isCold(c) {
		return pg.elems(c), nil
	}
	r := pg.run(c)
	marks, known := v.chunks[r.Stub]
	if known && v.wanted == (mark{}) {
		v.wanted = markOf(s)
	}
	if known && !slices.Contains(marks, v.wanted) {
		return nil, marks
	}
	if elems = pg.elems(c); !known && r.bytes >= r.n*minSieved && v.bytes < maxSieve {
		v.note(r.Stub, elems)
	}
	return elems, nil
}

func (v *Sieve) note(chunk Stub, elems []string) {
	marks := make([]mark, len(elems))
	for i, s := range elems {
		marks[i] = markOf(s)
	}
	if v.chunks == nil {
		v.chunks = map[Stub][]mark{}
	}
	v.chunks[chunk], v.bytes = marks, v.bytes+sievedChunk+markBytes*len(marks)
}
