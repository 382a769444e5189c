package clock

import (
	"testing"
	"testing/synctest"
	"time"
)

// TestAhead gives three voters' clocks to a node whose state has the right time.
func TestAhead(t *testing.T) {
	const h = time.Hour
	type poll map[string]time.Duration
	thrice := func(p poll) []poll { return []poll{p, p, p} }
	for name, test := range map[string]struct {
		polls []poll
		want  time.Duration
	}{
		"all are behind":                    {thrice(poll{"a": -h, "b": -h, "c": -h}), h},
		"two are behind":                    {thrice(poll{"a": 0, "b": -h, "c": -2 * h}), h},
		"two are behind, and one is silent": {thrice(poll{"a": -h, "b": -h}), h},
		"one is behind":                     {thrice(poll{"a": -h, "b": 0, "c": 0}), 0},
		"one is behind, and one is silent":  {thrice(poll{"a": -h, "b": 0}), 0},
		"only one answers":                  {thrice(poll{"a": -h}), 0},
		"all are behind for a moment":       {[]poll{{"a": 0, "b": 0}, {"a": -h, "b": -h}, {"a": -h, "b": -h}}, 0},
		"one after the other is behind":     {append(thrice(poll{"a": 0, "b": 0, "c": -h}), thrice(poll{"a": -h, "b": 0})...), 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, _ := newTestClock()
				for _, p := range test.polls {
					offsets := map[string]time.Duration{}
					for id, wrong := range p {
						offsets[id] = time.Duration(time.Now().Add(wrong).UnixNano())
					}
					c.update([]string{"a", "b", "c"}, offsets)
				}
				if by, _ := c.Ahead(time.Now().UnixMilli()); by != test.want.Milliseconds() {
					t.Errorf("ahead by %d ms, want %v", by, test.want)
				}
			})
		})
	}
}

// TestSetBack sets the time back again and again, by more than a Duration holds in all.
func TestSetBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const century = 100 * 365 * 24 * 60 * 60 * 1000
		c, _ := newTestClock()
		for range keptSamples {
			updateAll(c, map[string]time.Duration{"own": 0})
		}
		for range 5 {
			told := c.readTime(c.Now(0) + century)
			by, total := c.Ahead(0)
			c.SetBack(total + by)
			time.Sleep(time.Second)
			if now := c.Now(0); now != told+1000 || c.ClusterTime(now) != time.Now().UnixMilli() {
				t.Fatalf("a second after %d, the log's time is %d, and the cluster's %d", told, now, c.ClusterTime(now))
			}
		}
	})
}
