package keyspace

import (
	"fmt"

	"github.com/trivetdb/trivet/fsm/value"
)

// hashDeadlines has the earliest deadline of each hash whose fields expire. A heap only finds the
// first of them, so databases of jobs also keep them sorted.
type hashDeadlines struct {
	value.Deadlines
	sorted *value.SortedSet // keys by deadline; nil in other databases. No view shares it.
}

// newJobDB returns an empty database for job tables.
func newJobDB() DB {
	return DB{Hashes: hashDeadlines{sorted: value.NewSortedSet(0)}}
}

func (h *hashDeadlines) Add(d *value.Deadline) {
	h.Deadlines.Add(d)
	if h.sorted != nil {
		h.sorted.Put(d.Key, float64(d.At))
	}
}

func (h *hashDeadlines) Move(d *value.Deadline, at int64) {
	h.Deadlines.Move(d, at)
	if h.sorted != nil {
		h.sorted.Put(d.Key, float64(at))
	}
}

func (h *hashDeadlines) Remove(d *value.Deadline) {
	h.Deadlines.Remove(d)
	if h.sorted != nil {
		h.sorted.Remove(value.Item{Score: float64(d.At), Member: d.Key})
	}
}

// Ends calls f with the keys of the first n and the last n deadlines that have passed, in order and
// once each. The deadlines must be those of a database of jobs.
func (h *hashDeadlines) Ends(now int64, n int, f func(key string)) {
	passed := h.sorted.Count(func(it value.Item) bool { return it.Score <= float64(now) })
	visit := func(it value.Item) { f(it.Member) }
	h.sorted.Each(0, min(n, passed), false, visit)
	h.sorted.Each(max(n, passed-n), passed, false, visit)
}

// Has reports whether a deadline is among these, for tests.
func (h *hashDeadlines) Has(d *value.Deadline) bool {
	if h.sorted != nil {
		if at, _ := h.sorted.Score(d.Key); at != float64(d.At) {
			return false
		}
	}
	return h.Deadlines.Has(d)
}

// Check reports an invariant that does not hold, for tests.
func (h *hashDeadlines) Check() error {
	if h.sorted != nil && h.sorted.Size() != h.Len() {
		return fmt.Errorf("%d of %d deadlines are sorted", h.sorted.Size(), h.Len())
	}
	return h.Deadlines.Check()
}
