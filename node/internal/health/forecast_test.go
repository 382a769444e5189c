package health

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"
)

// TestForecast follows a disk for some time, and checks every estimate after a point.
func TestForecast(t *testing.T) {
	const (
		mib  = 1 << 20
		size = 1 << 40
	)
	// segments is the log's share: it grows by whole segments, and is cut at intervals.
	segments := func(s int64) int64 { return s % 420 / 140 * 68 * mib }
	for _, c := range []struct {
		name        string
		used        func(second int64) int64
		snapshot    func(second int64) bool
		from, until time.Duration
		rate        float64 // bytes per second
	}{
		{name: "idle", used: func(int64) int64 { return 0 }, until: 14 * time.Hour},
		{name: "log segments", used: segments, until: 14 * time.Hour},
		{name: "large snapshots", used: func(s int64) int64 { return max(0, s%3600-3000) * 10 * mib },
			snapshot: func(s int64) bool { return s%3600 >= 3000 || s%3600 == 0 }, until: 14 * time.Hour},
		{name: "one large file", used: func(s int64) int64 { return min(s/1000, 1) * 9000 * mib }, until: 14 * time.Hour},
		{name: "draining", used: func(s int64) int64 { return (50_000 - s) * mib }, until: 13 * time.Hour},
		{name: "burst", used: func(s int64) int64 { return max(0, s-3600)*20*mib + segments(s) }, from: 64 * time.Minute, until: 2 * time.Hour, rate: 20 * mib},
		{name: "weekend", used: func(s int64) int64 { return s*50_000 + segments(s) }, from: 4 * time.Hour, until: 20 * time.Hour, rate: 50_000},
		{name: "burst is over", used: func(s int64) int64 { return min(s, 3600)*20*mib + segments(s) }, from: 64 * time.Minute, until: 20 * time.Hour},
	} {
		var f forecast
		start := time.Unix(1e9, 0)
		for at := time.Duration(0); at < c.until; at += 5 * time.Second {
			s := int64(at.Seconds())
			free := size - c.used(s)
			f.observe(start.Add(at), free, c.snapshot != nil && c.snapshot(s))
			got := float64(f.secondsLeft(free))
			if want := float64(free) / c.rate; at >= c.from && (c.rate == 0 && got != 0 || c.rate > 0 && (got < want*0.75 || got > want*1.25)) {
				t.Errorf("%s: after %v, %.0f s are left, want %.0f", c.name, at, got, want)
				break
			}
		}
		if len(f.peaks) > 3*maxPeriod {
			t.Errorf("%s: %d steps are kept", c.name, len(f.peaks))
		}
	}
}

// growingLog is a Store whose log has the given size.
type growingLog struct {
	Store
	bytes int64
}

func (s growingLog) LogBytes() int64    { return s.bytes }
func (s growingLog) Reserved() int64    { return 100 * 10 << 20 }
func (s growingLog) Snapshotting() bool { return false }

// TestSecondsToFull counts the space that cold data takes, but not the log, which a snapshot will cut.
// The disk is full when only the reserve is left.
func TestSecondsToFull(t *testing.T) {
	for toLog, want := range map[int64]int64{0: 600, 1: 0} {
		synctest.Test(t, func(t *testing.T) {
			const rate, size = 10 << 20, 1000 * 10 << 20
			used := int64(0)
			d := NewDisk(func() (uint64, uint64, error) { return size, uint64(size - used), nil }, slog.New(slog.DiscardHandler))
			for range 300 {
				used += rate
				d.measureUsage(growingLog{bytes: toLog * used}, false)
				time.Sleep(time.Second)
			}
			if got := d.Usage().SecondsToFull; got != want {
				t.Errorf("%d s are left, want %d", got, want)
			}
		})
	}
}
