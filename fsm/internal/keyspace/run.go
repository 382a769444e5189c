package keyspace

import (
	"iter"

	"github.com/trivetdb/trivet/fsm/value"
)

// A run is keys of one shard that went to disk together. Those that expire come first, in the order of their
// deadlines and names. The others follow in the order in which they were written. So expiry and workers both go
// through a run page by page, and most runs die without being written again.
type run struct {
	runPages
	first    int32 // the number of its first page in the index
	live     int32
	expiring int32 // the part of live that has a deadline

	// Of all its deadlines only the first is among those of the database, as with a pack.
	headPage int32           // counted from first
	head     *value.Deadline // nil for none
}

// runPages are the part of a run that is only ever replaced as a whole.
type runPages struct {
	pages    []pageStub // gone for one that had no live record when it was to be moved
	segments []uint32   // the low bits of the IDs of those that have the values, so that compaction reads few runs
	written  uint64     // the keyspace's index when they were written
	size     int32      // how many records there were then
	without  uint32     // the ID of a Filter that chooses none of them, or 0
}

// A run has at most maxRun records. One with less than minRun would take too much memory for each, so
// it is written again with the shard's next keys.
const minRun, maxRun = 128, 1024

// nextDue yields the live records of a run that expire, from a spot on, each with its deadline. The key of that is
// a part of the page.
func (x *pageIndex) nextDue(r *run, from spot) iter.Seq2[spot, value.Deadline] {
	return func(yield func(spot, value.Deadline) bool) {
		var found record
		for s := range x.walk(r, from, loadPage) {
			if s.parse(&found); found.at == 0 || !yield(s, found.deadline()) {
				return
			}
		}
	}
}

// headSpot returns the start of the page that has a run's first deadline.
func (r *run) headSpot() spot { return spot{number: int(r.first + r.headPage)} }

// setRunHead enters the deadline of a record on a page of a run, instead of the run's present one.
func (k *DB) setRunHead(r *run, page int, at int64, name string) {
	k.dropRunHead(r)
	r.headPage = int32(page) - r.first
	r.head = &value.Deadline{At: at, Key: name}
	k.Due.Add(r.head)
	k.unlisted--
}

func (k *DB) dropRunHead(r *run) {
	if r.head != nil {
		k.Due.Remove(r.head)
		r.head = nil
		k.unlisted++
	}
}

// advanceHead enters a run's next deadline, once the record of its first has died.
func (k *DB) advanceHead(x *pageIndex, r *run, died spot) {
	if k.dropRunHead(r); r.expiring == 0 {
		return
	}
	for s, d := range x.nextDue(r, died) {
		k.setRunHead(r, s.number, d.At, string(s.name(s.record)))
		return
	}
	panic(value.StorageFault{Err: errBadPage})
}

// passed returns how many keys of a run have expired at a time, apart from the first.
func (x *pageIndex) passed(r *run, now int64) (n int) {
	if r.head == nil || r.head.At > now {
		return 0
	}
	for _, d := range x.nextDue(r, r.headSpot()) {
		if d.At > now {
			break
		}
		n++
	}
	return n - 1
}
