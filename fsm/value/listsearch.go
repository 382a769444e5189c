package value

import "github.com/trivetdb/trivet/fsm/cost"

// Matches is the result of a search: how many elements were found, and the indexes of the first
// and the last of them in the direction of the search.
type Matches struct{ Count, First, Last int }

// Search looks for up to limit elements that equal s, from the front or from the back.
//
// It calls charge as it goes, with one step for each element and the steps of reading those that
// are as long as s. Only the sum is the same on all nodes: the calls follow the chunks.
func (l *List) Search(s string, limit int, back bool, charge func(steps int)) Matches {
	var m Matches
	step, read := direction(back), cost.Read(len(s))
	index := firstIndex(l.n, back)
	for p := firstIndex(len(l.pages), back); p >= 0 && p < len(l.pages); p += step {
		chunks := l.pages[p].chunks
		for c := firstIndex(len(chunks), back); c >= 0 && c < len(chunks); c += step {
			for elems := chunks[c].elems(); len(elems) > 0; {
				compared, sameLength, found := searchChunk(elems, s, back)
				charge(compared + sameLength*read)
				index += compared * step
				if found {
					if m.Last = index - step; m.Count == 0 {
						m.First = m.Last
					}
					if m.Count++; m.Count == limit {
						return m
					}
				}
				if back {
					elems = elems[:len(elems)-compared]
				} else {
					elems = elems[compared:]
				}
			}
		}
	}
	return m
}

// searchChunk compares elements with s until one is equal. Job IDs tend to have one length and a
// common prefix, so it looks at the last byte first, which saves a call for most of them.
func searchChunk(elems []string, s string, back bool) (compared, sameLength int, found bool) {
	step, last := direction(back), len(s)-1
	for i := firstIndex(len(elems), back); uint(i) < uint(len(elems)); i += step {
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
