package memory

import (
	"math"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"testing"
	"time"
)

func TestNextGOGC(t *testing.T) {
	for _, c := range []struct {
		name         string
		live         uint64
		share        float64
		before, want int
	}{
		{"empty", 0, 0, 0, 400},
		{"small and busy", 24 << 20, 1, 200, 200},
		{"large and quiet", 1 << 30, 0.001, 100, 25},
		{"large, with some work", 1 << 30, 0.1, 25, 50},
		{"large and busy", 1 << 30, 1, 25, 100},
	} {
		if got := nextGOGC(c.live, c.live, c.before, c.share); got != c.want {
			t.Errorf("%s: GOGC is %d, want %d", c.name, got, c.want)
		}
	}
}

// TestPacer grows the heap and expects GOGC to fall.
func TestPacer(t *testing.T) {
	t.Setenv("GOGC", "")
	before := debug.SetGCPercent(maxGOGC)
	t.Cleanup(func() { debug.SetGCPercent(before) })
	startPacer(t.Context(), math.MaxInt64)
	debug.SetGCPercent(maxGOGC)
	data := make([]byte, 100/minGOGC*targetGarbage)
	percent := []metrics.Sample{{Name: "/gc/gogc:percent"}}
	for end := time.Now().Add(time.Minute); ; time.Sleep(time.Millisecond) {
		runtime.GC()
		if metrics.Read(percent); percent[0].Value.Uint64() <= busyGOGC {
			break
		} else if time.Now().After(end) {
			t.Fatalf("GOGC is %d", percent[0].Value.Uint64())
		}
	}
	runtime.KeepAlive(data)
}

func TestHeapKeepsItsPeak(t *testing.T) {
	p, began := new(pacer), time.Now()
	for _, c := range []struct {
		name  string
		after time.Duration
		live  uint64
		want  int
	}{
		{"before an eviction", 0, 96 << 20, 50},
		{"after it", time.Second, 48 << 20, 200},
		{"nearly empty", 2 * time.Second, 0, maxGOGC},
		{"growing again", keepPeak, 72 << 20, 100},
		{"the peak has lapsed", keepPeak + time.Second, 48 << 20, 100},
		{"a new peak", keepPeak + 2*time.Second, 400 << 20, 25},
		{"below that", 2 * keepPeak, 250 << 20, 100},
	} {
		if p = p.next(began.Add(c.after), c.live, c.live, 0); p.gogc != c.want {
			t.Errorf("%s: GOGC is %d, want %d", c.name, p.gogc, c.want)
		}
	}
}

func TestGarbageLeavesRoomForRequests(t *testing.T) {
	const garbage = 40 << 20
	p, now := &pacer{garbage: garbage}, time.Now()
	for live := uint64(8 << 20); live < 400<<20; live += live / 4 {
		now = now.Add(time.Second)
		if p = p.next(now, live, live, p.cpuSeconds+1); live*uint64(p.gogc)/100 > garbage || p.gogc < 10 {
			t.Errorf("GOGC is %d for a busy heap of %d MiB", p.gogc, live>>20)
		}
	}
}

func TestLoadGetsNoGarbageForBytesWithoutPointers(t *testing.T) {
	const live = 1 << 30
	if got := nextGOGC(live, live/20, busyGOGC, 1); got != minGOGC {
		t.Errorf("GOGC is %d", got)
	}
}
