package restore

import (
	"fmt"
	"maps"
	"slices"

	"github.com/trivetdb/trivet/node/queues/internal/message"
	"github.com/trivetdb/trivet/node/queues/internal/model"
)

// A flowCheck finds the chords and flows that a plan leaves incomplete.
type flowCheck struct {
	queued  map[string]map[int]bool    // the parts of each chord
	chords  map[string]model.ChordPart // of which a part is added
	added   map[uint64]bool            // the keys of jobs
	waiters map[string][]string        // added jobs, with their Decision.Gone
	parents map[string]bool            // jobs that have stopped waiting, although a child is added
}

func newFlowCheck() *flowCheck {
	return &flowCheck{map[string]map[int]bool{}, map[string]model.ChordPart{}, map[uint64]bool{}, map[string][]string{}, map[string]bool{}}
}

func (f *flowCheck) note(it item, d model.Decision, added bool) {
	for _, part := range d.Parts {
		if f.queued[part.Chord] == nil {
			f.queued[part.Chord] = map[int]bool{}
		}
		if f.queued[part.Chord][part.Index] = true; added {
			f.chords[part.Chord] = part
		}
	}
	if added && it.job {
		f.added[model.Fingerprint(it.name)] = true
	}
	if added && d.Gone != nil {
		f.waiters[it.name] = d.Gone
	}
	if added && d.FormerParent != "" {
		f.parents[d.FormerParent] = true
	}
}

// incomplete returns a sentence for each.
func (f *flowCheck) incomplete() (all []string, _ error) {
	for _, chord := range slices.Sorted(maps.Keys(f.chords)) {
		missing, size, err := f.chords[chord].Lacks(f.queued[chord])
		if err != nil {
			return nil, err
		}
		if missing > 0 {
			all = append(all, fmt.Sprintf("the chord %.200s lacks %d of its %d parts, which were running or in another queue then. "+
				"Its callback waits for them: unless they are still running, restore an earlier moment too, or that queue", message.Printable(chord), missing, size))
		}
	}
	for _, parent := range slices.Sorted(maps.Keys(f.parents)) {
		if !f.added[model.Fingerprint(parent)] {
			all = append(all, fmt.Sprintf("the job %.200s no longer waits for its children. "+
				"Restore its queue in the same command, and delete it first if it is queued or has failed", message.Printable(parent)))
		}
	}
	for _, job := range slices.Sorted(maps.Keys(f.waiters)) {
		gone := f.waiters[job]
		if i := slices.IndexFunc(gone, func(key string) bool { return !f.added[model.Fingerprint(key)] }); i >= 0 {
			all = append(all, fmt.Sprintf("the job %.200s waits again for %.200s, which has ended since. "+
				"Restore that job's queue too, or choose a later moment instead", message.Printable(job), message.Printable(gone[i])))
		}
	}
	return all, nil
}
