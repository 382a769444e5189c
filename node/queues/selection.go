package queues

import (
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"math"
	"slices"
	"sort"
	"strings"

	"github.com/cespare/xxhash/v2"
)

// A ref identifies an element without holding it. A job that fails again gets a new score, and
// so a new ref. Equal elements of a list share one.
type ref struct {
	source int
	score  float64 // tells where to look in a sorted set
	hash   uint64
}

func refOf(e element) ref {
	r := ref{source: e.after.source}
	if e.holder == fromSorted {
		r.score = e.at
	}
	var h xxhash.Digest
	h.Reset()
	_, _ = h.Write(r.bytes()) // a Digest never fails
	_, _ = h.WriteString(cmp.Or(e.id, e.text))
	r.hash = h.Sum64()
	return r
}

const (
	refPrefix = "ref-"
	refSize   = 17
)

func (r ref) bytes() []byte {
	b := append(make([]byte, 0, refSize), byte(r.source))
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(b, math.Float64bits(r.score)), r.hash)
}

func (r ref) String() string { return refPrefix + base64.RawURLEncoding.EncodeToString(r.bytes()) }

func parseRef(s string) (ref, bool) {
	encoded, ok := strings.CutPrefix(s, refPrefix)
	b, err := base64.RawURLEncoding.DecodeString(encoded)
	if !ok || err != nil || len(b) != refSize {
		return ref{}, false
	}
	r := ref{int(b[0]), math.Float64frombits(binary.BigEndian.Uint64(b[1:])), binary.BigEndian.Uint64(b[9:])}
	return r, !math.IsNaN(r.score)
}

// findsByID reports whether the elements of a state are the IDs of its jobs, so that the server
// can look one up.
func (q *Queue) findsByID(s State) bool {
	l := q.library
	return l.ids && !l.hidesIDs && l.script != "" && s != Running
}

// find returns the element that equals an ID, if a list or sorted set of the place has it.
func (p place) find(c *client, id string) ([]element, error) {
	for i, s := range p {
		if s.read == nil {
			continue
		}
		kind, err := c.text("TYPE", s.key)
		e, v := element{text: id, after: position{source: i}}, any(nil)
		switch {
		case err != nil:
		case kind == "zset":
			v, err = c.call("ZSCORE", s.key, id)
			e.holder = fromSorted
			e.at, _ = decimal(v)
		case kind == "list":
			v, err = c.call("LPOS", s.key, id)
			e.holder = fromFront
			e.after.index, _ = v.(int64)
		}
		if err != nil {
			return nil, err
		}
		if v != nil {
			return []element{e}, nil
		}
	}
	return nil, nil
}

// selectAll passes the jobs that match a filter to take, in the order of Page, until take has
// accepted as many as a limit that is not 0. It leaves out stream entries that a group is working on.
func (q *Queue) selectAll(c *client, s State, p place, f Filter, limit int64, take func([]element) (int, error)) error {
	limit = cmp.Or(limit, math.MaxInt64)
	for i, src := range p {
		// The length at the start ends the walk even if producers are faster than it.
		left, err := src.count(c)
		if err == errUncounted {
			left = math.MaxInt64
		} else if err != nil {
			return err
		}
		w := walker{c: c, place: p[:i+1], at: position{source: i}}
		for left > 0 {
			found, err := w.next(int(min(left, maxBatch)))
			if err != nil {
				return err
			}
			if len(found) == 0 {
				break
			}
			left -= int64(len(found))
			if found, err = q.filter(c, s, f, found); err != nil {
				return err
			}
			for len(found) > 0 {
				n := min(int64(len(found)), limit)
				accepted, err := take(found[:n:n])
				if limit -= int64(accepted); err != nil || limit == 0 {
					return err
				}
				found = found[n:]
			}
		}
	}
	return nil
}

// filter returns the elements of a batch that an action with this filter applies to.
func (q *Queue) filter(c *client, s State, f Filter, found []element) ([]element, error) {
	if found[0].holder == fromStream {
		busy, err := c.inProgress(q.Key, found[0].id, found[len(found)-1].id)
		if err != nil {
			return nil, err
		}
		found = slices.DeleteFunc(found, func(e element) bool { return busy[e.id] })
	}
	if f == (Filter{}) && !q.places[s].uncounted() {
		return found, nil
	}
	jobs, err := q.decodeAll(c, s, found, true)
	var matching []element
	for i := range jobs {
		if belongs(found[i], &jobs[i], s) && f.matches(found[i], &jobs[i]) {
			matching = append(matching, found[i])
		}
	}
	return matching, err
}

// selectNamed passes the jobs with these refs or IDs to take, and returns the names that it has
// not found.
func (q *Queue) selectNamed(c *client, s State, p place, names []string, take func(element)) (missing []string, _ error) {
	refs, ids := map[ref]int{}, map[string]bool{}
	for _, name := range names {
		if r, ok := parseRef(name); ok {
			refs[r]++
		} else {
			ids[name] = true
		}
	}
	if err := q.selectIDs(c, s, p, names, ids, take); err != nil {
		return nil, err
	}
	for i := range p {
		if err := selectRefs(c, p[:i+1], refs, take); err != nil {
			return nil, err
		}
	}
	for _, name := range names {
		if r, ok := parseRef(name); (ok && refs[r] > 0 || ids[name]) && !slices.Contains(missing, name) {
			missing = append(missing, name)
		}
	}
	return missing, nil
}

// selectIDs removes from ids those that it finds.
func (q *Queue) selectIDs(c *client, s State, p place, order []string, ids map[string]bool, take func(element)) error {
	if p.uncounted() {
		for _, id := range order {
			if e, j, err := q.result(c, p, id); err != nil {
				return err
			} else if ids[id] && j.State == s {
				take(e)
				delete(ids, id)
			}
		}
		return nil
	}
	if q.findsByID(s) {
		for _, id := range order {
			if !ids[id] {
				continue
			}
			found, err := p.find(c, id)
			if err != nil {
				return err
			}
			for _, e := range found {
				take(e)
				delete(ids, id)
			}
		}
		return nil
	}
	for w := (walker{c: c, place: p}); len(ids) > 0; {
		found, err := w.next(maxBatch)
		if err != nil || len(found) == 0 {
			return err
		}
		if len(ids) <= fewIDs && !q.library.hidesIDs { // looking at the text is much cheaper than decoding it
			found = slices.DeleteFunc(found, func(e element) bool { return !mentions(e, ids) })
		}
		jobs, err := q.decodeAll(c, s, found, true)
		if err != nil {
			return err
		}
		for i, j := range jobs {
			if j.ID != "" && ids[j.ID] {
				take(found[i])
				delete(ids, j.ID)
			}
		}
	}
	return nil
}

const fewIDs = 20

func mentions(e element, ids map[string]bool) bool {
	for id := range ids {
		if e.id == id || strings.Contains(e.text, id) {
			return true
		}
	}
	return false
}

// selectRefs looks for refs in the last source of a place, and removes from refs those that it finds.
func selectRefs(c *client, p place, refs map[ref]int, take func(element)) error {
	last := len(p) - 1
	var scores []float64
	for r, n := range refs {
		if r.source == last {
			scores = append(scores, slices.Repeat([]float64{r.score}, n)...)
		}
	}
	if len(scores) == 0 {
		return nil
	}
	s, left, low, high := p[last], len(scores), slices.Min(scores), slices.Max(scores)
	w := walker{c: c, place: p, at: position{source: last}}
	if s.kind == "zset" {
		first := low
		if s.newest {
			first = high
		}
		var err error
		if w.at.index, err = c.seekSorted(s.key, s.newest, first); err != nil {
			return err
		}
	}
	for left > 0 {
		found, err := w.next(maxBatch)
		if err != nil || len(found) == 0 {
			return err
		}
		for _, e := range found {
			if e.holder == fromSorted && (s.newest && e.at < low || !s.newest && e.at > high) {
				return nil
			}
			if r := refOf(e); refs[r] > 0 {
				take(e)
				refs[r]--
				left--
			}
		}
	}
	return nil
}

// A tally is the set of jobs that a plan has counted, by the hashes of their refs. It takes 9
// bytes a job. Equal elements of a list are in it as often as they were counted.
type tally struct {
	hashes []uint64 // sorted by seal
	used   []bool   // for each hash, whether a step has dealt with it
}

// seal ends the counting. Unique says that a repeated hash is the same job, seen twice.
func (t *tally) seal(unique bool) {
	slices.Sort(t.hashes)
	if unique {
		t.hashes = slices.Compact(t.hashes)
	}
	t.used = make([]bool, len(t.hashes))
}

// unused returns the index of the first of the equal hashes that is not used yet, or where it
// would be. The used ones come first, so a million equal jobs need no linear search.
func (t *tally) unused(hash uint64) int {
	return sort.Search(len(t.hashes), func(i int) bool { return t.hashes[i] > hash || t.hashes[i] == hash && !t.used[i] })
}

// claim marks an element as dealt with, and reports whether it was counted and still open.
func (t *tally) claim(e element) bool {
	hash := refOf(e).hash
	i := t.unused(hash)
	if i == len(t.hashes) || t.hashes[i] != hash {
		return false
	}
	t.used[i] = true
	return true
}

// release undoes a successful claim.
func (t *tally) release(e element) { t.used[t.unused(refOf(e).hash)-1] = false }
