package cold

import (
	"testing"
	"testing/synctest"
)

// A prefetched record is loaded without another read, and a hint at a deleted segment is no fault.
func TestPrefetch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, 200)
		f.snapshot()
		go f.followHints(t.Context())
		decode := func(record []byte) any { return string(record) }
		gone, kept := f.stubs[1], f.stubs[199]
		f.must(f.disk.RemoveAll(f.path(gone.Segment.ID, whole)))
		f.Prefetch(gone, decode)
		f.Prefetch(kept, decode)
		synctest.Wait()
		reads := f.Stats().Reads
		if got := f.Load(kept, false, decode); got != string(record(199)) || f.Stats().Reads != reads {
			t.Errorf("loaded %q with %d more reads", got, f.Stats().Reads-reads)
		}
		if len(f.failures) > 0 {
			t.Errorf("the store has failed: %v", f.failures)
		}
	})
}
