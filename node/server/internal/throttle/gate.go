package throttle

import (
	"sync"
	"time"
)

const (
	// pauseFactor is how many times as long as an overrun the pause after it lasts. So the suspects
	// at a gate together get a twentieth of the time.
	pauseFactor = 19
	// maxPause limits how long a request that would succeed again may be kept out.
	maxPause = 5 * time.Minute
)

func pause(wasted time.Duration) time.Duration { return min(pauseFactor*wasted, maxPause) }

// A Gate lets suspects run one at a time, and closes for a while after each overrun.
type Gate struct {
	mu      sync.Mutex
	running bool
	opens   time.Time
}

// Enter reports whether a suspect may run now. If so, the caller must call Leave.
func (g *Gate) Enter() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.running || time.Now().Before(g.opens) {
		return false
	}
	g.running = true
	return true
}

// Leave ends a turn. Wasted is how long it took if it ended at a limit, and otherwise 0.
func (g *Gate) Leave(wasted time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.running, g.opens = false, time.Now().Add(pause(wasted))
}

func (g *Gate) open() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.opens = time.Time{}
}
