package memory

import (
	"log/slog"
	"runtime"
	"runtime/metrics"
	"testing"
	"testing/synctest"
	"time"
)

func TestCollectAfterSnapshot(t *testing.T) {
	collects := func(meanwhile int) (did bool) {
		synctest.Test(t, func(*testing.T) {
			runtime.GC() // so that none starts by itself
			CollectAfterSnapshot()
			for range meanwhile {
				runtime.GC()
			}
			forced := []metrics.Sample{{Name: "/gc/cycles/forced:gc-cycles"}}
			metrics.Read(forced)
			before := forced[0].Value.Uint64()
			time.Sleep(collectWithin)
			synctest.Wait()
			metrics.Read(forced)
			did = forced[0].Value.Uint64() > before
		})
		return did
	}
	if collects(0) {
		t.Error("it collects in a process that has not called TuneGC")
	}
	t.Setenv("GOMEMLIMIT", "off") // keeps TuneGC from changing the limit of this process
	t.Cleanup(func() { tuned.Store(false) })
	TuneGC(slog.New(slog.DiscardHandler))
	if !collects(0) {
		t.Error("it does not collect after TuneGC")
	}
	if collects(2) {
		t.Error("it collects although the runtime has done so")
	}
}

// The runtime's limit leaves room for garbage at any heap that the shares allow.
func TestSoftLimit(t *testing.T) {
	const allowed = 512 << 20
	for needed := int64(0); needed <= allowed/8*7; needed += 1 << 20 {
		if limit := softLimit(allowed, needed); limit < needed+allowed/32 || limit > allowed/20*19 || needed < allowed/2 && limit > allowed/5*4 {
			t.Fatalf("the limit is %d MiB when %d are needed", limit>>20, needed>>20)
		}
	}
}
