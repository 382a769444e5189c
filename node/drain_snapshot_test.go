package node

import (
	"strings"
	"testing"
	"time"
)

// No snapshot writes jobs that workers are about to take. The space of the last one comes back once they are done.
func TestSnapshotWaitsForDrain(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		const jobs = 200
		leader := startCluster(t, 3, func(conf *Config) { conf.SnapshotBytes = "65536" }).settled()
		for range jobs {
			leader.must("LPUSH", "q", strings.Repeat("j", 4000))
		}
		time.Sleep(5 * time.Second)
		if err := leader.replica.Snapshot(); err != nil {
			t.Fatal(err)
		}
		full := leader.dir.NewestSnapshot()
		for range jobs {
			time.Sleep(20 * time.Millisecond)
			leader.must("RPOP", "q")
		}
		if now := leader.dir.NewestSnapshot(); now.Index != full.Index {
			t.Errorf("a snapshot of %d bytes was written during the drain", now.Size)
		}
		time.Sleep(2 * time.Second)
		if now := leader.dir.NewestSnapshot(); now.Size > full.Size/10 {
			t.Errorf("the snapshot of an empty queue has %d bytes", now.Size)
		}
	})
}
