package action

import (
	"cmp"
	"math"
	"slices"
	"sort"

	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// selectAll passes the jobs that match a filter to take, in the order of Page, until take has
// accepted as many as a limit that is not 0. It leaves out stream entries that a group is working on.
func selectAll(q *model.Queue, c *wire.Client, s model.State, p place.Place, f model.Filter, limit int64, take func([]place.Element) (int, error)) error {
	limit = cmp.Or(limit, math.MaxInt64)
	for i, src := range p {
		// The length at the start ends the walk even if producers are faster than it.
		left, err := src.Count(c)
		if err == place.ErrUncounted {
			left = math.MaxInt64
		} else if err != nil {
			return err
		}
		w := place.Walker{C: c, Place: p[:i+1], At: place.Position{Source: i}}
		for left > 0 {
			found, err := w.Next(int(min(left, place.MaxBatch)))
			if err != nil {
				return err
			}
			if len(found) == 0 {
				break
			}
			left -= int64(len(found))
			if found, err = filter(q, c, s, f, found); err != nil {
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
func filter(q *model.Queue, c *wire.Client, s model.State, f model.Filter, found []place.Element) ([]place.Element, error) {
	if found[0].Holder == place.FromStream {
		busy, err := place.InProgress(c, q.Key, found[0].ID, found[len(found)-1].ID)
		if err != nil {
			return nil, err
		}
		found = slices.DeleteFunc(found, func(e place.Element) bool { return busy[e.ID] })
	}
	if f == (model.Filter{}) && !q.Places[s].Uncounted() {
		return found, nil
	}
	jobs, err := q.DecodeAll(c, s, found, true)
	var matching []place.Element
	for i := range jobs {
		if model.Belongs(found[i], &jobs[i], s) && f.Matches(found[i], &jobs[i]) {
			matching = append(matching, found[i])
		}
	}
	return matching, err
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
func (t *tally) claim(e place.Element) bool {
	hash := place.RefOf(e).Hash
	i := t.unused(hash)
	if i == len(t.hashes) || t.hashes[i] != hash {
		return false
	}
	t.used[i] = true
	return true
}

// release undoes a successful claim.
func (t *tally) release(e place.Element) { t.used[t.unused(place.RefOf(e).Hash)-1] = false }
