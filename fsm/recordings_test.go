package fsm_test

import (
	"testing"

	"github.com/trivetdb/trivet/test/older/recording"
	"github.com/trivetdb/trivet/test/random"
)

// A recordedRun is a recording and its case.
type recordedRun struct {
	*recording.Recording
	c *recording.Case
}

func (r recordedRun) check() error { return r.Check(r.c) }

// recordedRuns returns the recordings. Those of long cases need the tag long.
func recordedRuns(t *testing.T) (runs []recordedRun) {
	t.Helper()
	files, err := recording.Load("testdata/recorded")
	if err != nil {
		t.Fatal(err)
	}
	newest := 0
	for _, f := range files {
		for _, r := range f.Recordings {
			newest = max(newest, r.Level)
			if c := f.Case(r.Case); !c.Long || random.Long {
				runs = append(runs, recordedRun{r, c})
			}
		}
	}
	for _, f := range files {
		if missing := f.Missing(newest); len(missing) > 0 {
			t.Errorf("%s has no recording of %v: go run ./test/older/record", f.Path, missing)
		}
	}
	return runs
}

// TestRecordings replays logs at each released level, and wants the replies, messages, state, steps and replication
// stream that the releases had. Anything else would make nodes differ in a rolling upgrade. So a failure is never fixed
// by recording again: the new behaviour needs a new level.
func TestRecordings(t *testing.T) {
	t.Parallel()
	for _, r := range recordedRuns(t) {
		t.Run(r.Run.String(), func(t *testing.T) {
			if !r.c.Long { // those need much memory
				t.Parallel()
			}
			if err := r.check(); err != nil {
				t.Errorf("%v\nTo see what the releases did: go run ./test/older/record %v", err, r.Run)
			}
		})
	}
}
