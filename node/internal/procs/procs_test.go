package procs

import (
	"strings"
	"testing"
	"time"
)

func TestLoads(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		span, cpu time.Duration
		sleeps    int64
		want      load
	}{
		"no clients":               {50 * ms, ms, 10, idle},
		"one client":               {50 * ms, 25 * ms, 600, light},
		"a saturated core":         {50 * ms, 45 * ms, 600, heavy},
		"large batches and syncs":  {50 * ms, 30 * ms, 70, heavy},
		"a machine without a core": {70 * ms, 10 * ms, 600, heavy},
	} {
		from := usage{time.Now(), time.Hour, 1e9}
		if got := loadBetween(from, usage{from.at.Add(c.span), from.cpu + c.cpu, from.sleeps + c.sleeps}); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestPolicy(t *testing.T) {
	for loads, want := range map[string]string{
		"illlilll":     "..11..11",
		"llllllllhlll": ".1111111..11", // a burst gets all cores at once
		"llhllllhllll": ".1....1.....", // one core did not last
	} {
		var p policy
		var got strings.Builder
		for _, l := range loads {
			got.WriteString(map[bool]string{true: "1", false: "."}[p.next(load(strings.IndexRune("ilh", l)))])
		}
		if got.String() != want {
			t.Errorf("%s: got %s, want %s", loads, &got, want)
		}
	}
}

// A load that is light on all cores and heavy on one is seldom put on one.
func TestPolicyBacksOff(t *testing.T) {
	var p policy
	l, singles := light, 0
	for range 10_000 {
		if p.next(l) {
			l, singles = heavy, singles+1
		} else {
			l = light
		}
	}
	if singles == 0 || singles > 200 {
		t.Errorf("%d of 10,000 periods were on one core", singles)
	}
}
