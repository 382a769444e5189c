package value

import (
	"iter"

	"github.com/trivetdb/trivet/fsm/cost"
)

// Matches is the result of a search: how many elements were found, and the indexes of the first
// and the last of them in the direction of the search.
type Matches struct{ Count, First, Last int }

// searchBlock is how many elements Search compares between two charges.
const searchBlock = 256

// Search looks for up to limit elements that equal s, from the front or from the back.
//
// It charges one step for each element, and the steps of reading those that are as long as s. It
// does so in blocks that ignore the chunks, so that all nodes make the same calls of charge.
func (l *List) Search(s string, limit int, back bool, charge func(steps int)) (m Matches) {
	return l.Sift(new(Sieve), s, limit, back, charge)
}

// Sift is Search with the sieve of earlier searches.
func (l *List) Sift(sieve *Sieve, s string, limit int, back bool, charge func(steps int)) (m Matches) {
	read, seen, steps := cost.Read(len(s)), 0, 0
	sieve.wanted = mark{}
	for pg, c := range l.runs(back) {
		elems, unequal := sieve.sift(pg, c, s)
		for i := firstIndex(len(unequal), back); uint(i) < uint(len(unequal)) && m.Count < limit; i += direction(back) {
			if steps++; int(unequal[i].length) == len(s) {
				steps += read
			}
			if seen++; seen%searchBlock == 0 {
				charge(steps)
				steps = 0
			}
		}
		for len(elems) > 0 && m.Count < limit {
			compared, sameLength, found := searchChunk(elems, s, searchBlock-seen%searchBlock, back)
			if back {
				elems = elems[:len(elems)-compared]
			} else {
				elems = elems[compared:]
			}
			steps += compared + sameLength*read
			if seen += compared; seen%searchBlock == 0 {
				charge(steps)
				steps = 0
			}
			if found {
				m.add(firstIndex(l.n, back) + (seen-1)*direction(back))
			}
		}
		if m.Count == limit {
			break
		}
	}
	charge(steps)
	return m
}

func (m *Matches) add(index int) {
	if m.Count == 0 {
		m.First = index
	}
	m.Count, m.Last = m.Count+1, index
}

// runs yields the page and the index of each chunk, from the first chunk or from the last.
func (l *List) runs(back bool) iter.Seq2[*listPage, int] {
	return func(yield func(*listPage, int) bool) {
		for p := firstIndex(len(l.pages), back); p >= 0 && p < len(l.pages); p += direction(back) {
			pg := l.pages[p]
			for c := firstIndex(pg.size(), back); c >= 0 && c < pg.size(); c += direction(back) {
				if !yield(pg, c) {
					return
				}
			}
		}
	}
}

// searchChunk compares at most so many elements with s, until one is equal. Job IDs tend to have one
// length and a common prefix, so it looks at the last byte first, which saves a call for most of them.
func searchChunk(elems []string, s string, most int, back bool) (compared, sameLength int, found bool) {
	step, last := direction(back), len(s)-1
	for i := firstIndex(len(elems), back); uint(i) < uint(len(elems)) && compared < most; i += step {
		compared++
		if v := elems[i]; len(v) == len(s) {
			sameLength++
			if last < 0 || v[last] == s[last] && v == s {
				return compared, sameLength, true
			}
		}
	}
	return compared, sameLength, false
}

// direction returns what a walk adds to its index.
func direction(back bool) int {
	if back {
		return -1
	}
	return 1
}

// firstIndex returns where a walk over n things starts.
func firstIndex(n int, back bool) int {
	if back {
		return n - 1
	}
	return 0
}
