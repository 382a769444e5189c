package sim

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/trivetdb/trivet/node/internal/clock"
)

// wrongClocks are the machines whose clocks have ever been wrong.
type wrongClocks struct {
	mu    sync.Mutex
	names map[string]bool
}

func (w *wrongClocks) skew(m *member, by time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.names == nil {
		w.names = map[string]bool{}
	}
	w.names[m.Name] = true
	m.SkewClock(by)
}

func (w *wrongClocks) count() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.names)
}

func (f *fault) skewClock() {
	by := pick[time.Duration](f.rand, 1, -1) * between(f.rand, 10*time.Millisecond, time.Hour)
	f.clocks.skew(f.victim, by)
	f.hold(fmt.Sprintf("the clock is off by %v", by), func() { f.victim.SkewClock(0) })
}

// skewClocks has the first machines share a bad time server. That is always the same minority, or a majority, or all.
func (f *fault) skewClocks() {
	const years = 365 * 24 * time.Hour
	by := pick[time.Duration](f.rand, 1, -1) * between(f.rand, time.Second, 20*years)
	var wrong []*member
	for _, m := range f.members() {
		if m.number < f.scenario.WrongClocks {
			wrong = append(wrong, m)
			f.clocks.skew(m, by+between(f.rand, time.Millisecond, 300*time.Millisecond))
		}
	}
	f.lasts += 2 * time.Second // a clock is believed only if it stays wrong
	f.hold(fmt.Sprintf("the clocks of %v are off by %v", names(wrong), by), func() {
		for _, m := range wrong {
			m.SkewClock(0)
		}
	})
}

// times watch the cluster's time. Stream IDs only grow. A minority's clocks never put the time ahead or have it set
// back. Once all clocks are right, the time is too.
type times struct{ wrong *wrongClocks }

const (
	// timeSlack allows for reading a clock across a slow network.
	timeSlack         = clock.MaxSkew + time.Second
	timeReturnsWithin = time.Minute
)

var askTime = command{"EVAL", "local t = redis.call('TIME') return t[1] * 1000 + math.floor(t[2] / 1000)", "0"}

func (ts times) work(ctx context.Context, c *client) {
	var last [2]uint64
	for c.think(ctx) {
		c.think(ctx) // half as often as other workloads
		if reply, result := c.do(command{"XADD", "times", "MAXLEN", "1", "*", "f", "v"}); result == done {
			var id [2]uint64
			if _, err := fmt.Sscanf(reply.Str, "%d-%d", &id[0], &id[1]); err != nil || id[0] < last[0] || id[0] == last[0] && id[1] <= last[1] {
				c.trace.violate("a stream ID does not grow: %s after %v", reply.Str, last)
			}
			last = id
		}
		reply, result := c.do(askTime)
		if ahead := time.Until(time.UnixMilli(reply.Int)); result == done && ahead > timeSlack && ts.minority(c) {
			c.trace.violate("a minority moves the time: it is %v ahead", ahead)
		}
	}
}

func (ts times) minority(c *client) bool { return 2*ts.wrong.count() < c.scenario.Nodes }

func (ts times) check(c *client) {
	for _, m := range c.members() {
		if n := m.running(); n != nil && n.Status().Time.SetBackMillis > 0 && ts.minority(c) {
			c.trace.violate("a minority moves the time: %s says %+v", m.Name, n.Status().Time)
		}
	}
	for end := time.Now().Add(timeReturnsWithin); ; time.Sleep(200 * time.Millisecond) {
		asked := time.Now()
		reply, ok := c.insist(askTime...)
		told := time.UnixMilli(reply.Int)
		if !ok || time.Until(told) < timeSlack && asked.Sub(told) < timeSlack {
			return
		}
		if time.Now().After(end) {
			c.trace.violate("the time does not return: it is off by %v", time.Until(told))
			return
		}
	}
}

func TestTimeIsSetBack(t *testing.T) {
	runUntil(t, "set the cluster's time back", func(s *scenario) { s.Faults, s.WrongClocks = []string{"clocks"}, 2 })
}
