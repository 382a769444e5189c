package tick

import (
	"testing"
	"testing/synctest"
	"time"
)

// TestEvery starts two periods at different times. Each tick of the longer is one of the shorter.
func TestEvery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		short, long := map[int64]bool{}, map[int64]bool{}
		stop := make(chan struct{})
		go Every(stop, 100*time.Millisecond, func() { short[time.Now().UnixNano()] = true })
		time.Sleep(37 * time.Millisecond)
		go Every(stop, 500*time.Millisecond, func() { long[time.Now().UnixNano()] = true })
		time.Sleep(5 * time.Second)
		synctest.Wait()
		close(stop)
		if len(long) != 10 {
			t.Errorf("%d ticks", len(long))
		}
		for at := range long {
			if !short[at] {
				t.Errorf("a tick alone, at %d", at)
			}
		}
	})
}
