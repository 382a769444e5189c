package replica

import (
	"testing"
	"testing/synctest"
	"time"
)

// A follower is awaited while it makes progress. One that has stopped delays only one cut.
func TestStragglers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		s := stragglers{needed: func() (uint64, bool) { return uint64(min(time.Since(began)/time.Second, 10)), true }}
		for _, c := range []struct {
			index uint64
			until time.Duration
		}{{8, 8 * time.Second}, {20, 10*time.Second + stragglerPause}, {30, 10*time.Second + stragglerPause}} {
			if s.await(c.index, func() bool { return false }); time.Since(began) != c.until {
				t.Errorf("entry %d was awaited until %v, not %v", c.index, time.Since(began), c.until)
			}
		}
	})
}
