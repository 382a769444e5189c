package virtual

import (
	"math/rand/v2"
	"runtime/debug"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// Test runs f in a bubble of its own, with a calm world. Cleanups that f registers run before
// the world is closed.
func Test(t *testing.T, r *rand.Rand, f func(*testing.T, *World)) {
	t.Helper()
	Run(t, func(t *testing.T) {
		w := NewWorld(r, Calm)
		t.Cleanup(w.Close)
		f(t, w)
	})
}

const (
	// stuckAfter is for how many seconds of real time virtual time may stand still. Work takes no virtual time, and
	// comparing large states can take a minute under the race detector on a busy machine.
	stuckAfter = 300
	// longest is how much virtual time a test may take. The timers of a node never run out, so
	// synctest itself cannot tell that a test waits in vain.
	longest = time.Hour
)

// Run is synctest.Test with a watchdog. Virtual time stops for good if a goroutine spins, or
// waits for a sync.Mutex whose holder sleeps. The watchdog then panics with all stacks.
func Run(t *testing.T, f func(*testing.T)) {
	t.Helper()
	var ticks atomic.Int64
	done := make(chan struct{})
	defer close(done)
	go watch(t.Name(), &ticks, done)
	synctest.Test(t, func(t *testing.T) {
		stop := make(chan struct{})
		t.Cleanup(func() { close(stop) })
		go func() {
			for tick, end := time.Tick(100*time.Millisecond), time.After(longest); ; ticks.Add(1) {
				select {
				case <-tick:
				case <-end:
					crash(t.Name() + ": still waiting after " + longest.String() + " of virtual time")
				case <-stop:
					return
				}
			}
		}()
		f(t)
	})
}

// watch counts its own wakeups instead of reading the clock, so that a suspended process is not
// taken for a stuck one.
func watch(name string, ticks *atomic.Int64, done <-chan struct{}) {
	for last, still := int64(0), 0; still < stuckAfter; still++ {
		select {
		case <-done:
			return
		case <-time.After(time.Second):
		}
		if now := ticks.Load(); now != last {
			last, still = now, 0
		}
	}
	crash(name + ": virtual time stands still; look for a goroutine that waits for a sync.Mutex or sync.RWMutex, and for who holds it")
}

func crash(why string) {
	debug.SetTraceback("all")
	panic(why)
}
