package queues

import (
	"fmt"
	"maps"
	"slices"
)

// A chordPart is a result that a chord waits for, and that a job or one that follows it will give.
type chordPart struct {
	chord string
	index int
	// lacks returns how many parts of the chord are neither queued nor finished, and how many it has.
	lacks func(queued map[int]bool) (missing, size int, _ error)
}

// A flowCheck finds the chords and flows that a plan leaves incomplete.
type flowCheck struct {
	queued  map[string]map[int]bool // the parts of each chord
	chords  map[string]chordPart    // of which a part is added
	added   map[uint64]bool         // the keys of jobs
	waiters map[string][]string     // added jobs, with their decision.gone
	parents map[string]bool         // jobs that have stopped waiting, although a child is added
}

func newFlowCheck() *flowCheck {
	return &flowCheck{map[string]map[int]bool{}, map[string]chordPart{}, map[uint64]bool{}, map[string][]string{}, map[string]bool{}}
}

func (f *flowCheck) note(it item, d decision, added bool) {
	for _, part := range d.parts {
		if f.queued[part.chord] == nil {
			f.queued[part.chord] = map[int]bool{}
		}
		if f.queued[part.chord][part.index] = true; added {
			f.chords[part.chord] = part
		}
	}
	if added && it.job {
		f.added[fingerprint(it.name)] = true
	}
	if added && d.gone != nil {
		f.waiters[it.name] = d.gone
	}
	if added && d.formerParent != "" {
		f.parents[d.formerParent] = true
	}
}

// incomplete returns a sentence for each.
func (f *flowCheck) incomplete() (all []string, _ error) {
	for _, chord := range slices.Sorted(maps.Keys(f.chords)) {
		missing, size, err := f.chords[chord].lacks(f.queued[chord])
		if err != nil {
			return nil, err
		}
		if missing > 0 {
			all = append(all, fmt.Sprintf("the chord %.200s lacks %d of its %d parts, which were running or in another queue then. "+
				"Its callback waits for them: unless they are still running, restore an earlier moment too, or that queue", printable(chord), missing, size))
		}
	}
	for _, parent := range slices.Sorted(maps.Keys(f.parents)) {
		if !f.added[fingerprint(parent)] {
			all = append(all, fmt.Sprintf("the job %.200s no longer waits for its children. "+
				"Restore its queue in the same command, and delete it first if it is queued or has failed", printable(parent)))
		}
	}
	for _, job := range slices.Sorted(maps.Keys(f.waiters)) {
		gone := f.waiters[job]
		if i := slices.IndexFunc(gone, func(key string) bool { return !f.added[fingerprint(key)] }); i >= 0 {
			all = append(all, fmt.Sprintf("the job %.200s waits again for %.200s, which has ended since. "+
				"Restore that job's queue too, or choose a later moment instead", printable(job), printable(gone[i])))
		}
	}
	return all, nil
}
