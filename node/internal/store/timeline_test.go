package store

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/trivetdb/trivet/test/random"
)

// extend adds terms to a log. Each begins with a no-op, and all but the last may have no command.
func extend(r *rand.Rand, log []*raft.Log, term uint64) []*raft.Log {
	log = slices.Clone(log)
	for terms := 1 + r.IntN(4); terms > 0; terms-- {
		term += 1 + r.Uint64N(2)
		log = append(log, &raft.Log{Index: uint64(len(log) + 1), Term: term, Type: raft.LogNoop})
		for range r.IntN(4) + 1/terms {
			log = append(log, entry(uint64(len(log)+1), term, 3*r.IntN(1000)))
		}
	}
	return log
}

// timelineOf returns what a node knows after a restart that has applied a log from one entry up to another.
func timelineOf(t *testing.T, log []*raft.Log, from, to int) Timeline {
	path := memoryDir(t)
	d := mustOpen(t, path, "a")
	setTerm(t, d, log[len(log)-1].Term)
	if err := d.Log().StoreLogs(log); err != nil {
		t.Fatal(err)
	}
	for _, e := range log[from:to] {
		if e.Type == raft.LogCommand {
			d.NoteCommitted(e)
		}
	}
	mustClose(t, d)
	d = mustOpen(t, path, "a")
	defer mustClose(t, d)
	return d.Timeline()
}

// Parts of one log never contradict each other. Two logs that have gone different ways always do.
func TestTimelines(t *testing.T) {
	t.Parallel()
	r := random.New(t)
	for range random.Size(15, 500) {
		shared := extend(r, nil, 0)
		term := shared[len(shared)-1].Term
		own, other := extend(r, shared, term), extend(r, shared, term)
		whole, from := timelineOf(t, own, 0, len(own)), r.IntN(len(own))
		if part := timelineOf(t, own, from, from+r.IntN(len(own)-from+1)); whole.Contradicts(part) || part.Contradicts(whole) {
			t.Fatalf("%v contradicts its part %v", whole, part)
		}
		for i, e := range other[len(shared):] {
			if e.Type == raft.LogCommand { // as the seeds of two leaders differ
				other[len(shared)+i] = entry(e.Index, e.Term, 3003)
			}
		}
		if forked := timelineOf(t, other, 0, len(other)); !whole.Contradicts(forked) || !forked.Contradicts(whole) {
			t.Fatalf("%v agrees with %v", whole, forked)
		}
	}
}
