//go:build faults

package faults

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/older"
)

const (
	// The releases store so many jobs in a list, and as many in keys of their own: 150 MiB in all.
	storedJobs  = 150 * backlogBatch
	storedBytes = 2 * storedJobs * backlogJob
	smallMemory = "GOMEMLIMIT=64MiB"
)

// TestReleasedDataOnSmallNode opens the data directory and a backup of each release on a node that has less than
// half as much memory.
func TestReleasedDataOnSmallNode(t *testing.T) {
	older.Each(t, func(t *testing.T, r older.Release) {
		c := cluster.New(t, "--bootstrap-expect", "1")
		n := c.Add()
		n.Program = r.Build(t, "cmd/trivet")
		n.Drop("--peer-secret") // which the first release does not know
		n.Start()
		c.Settled()
		storeJobs(t, n)
		file := filepath.Join(t.TempDir(), "all.backup")
		if out, err := exec.Command(n.Program, "backup", "--addr", n.Redis, "--output", file).CombinedOutput(); err != nil {
			t.Fatalf("backup: %v\n%s", err, out)
		}
		n.Kill() // with a snapshot, and a log behind it

		t.Run("directory", func(t *testing.T) {
			n.Program, n.Through = "", []string{"env", smallMemory}
			n.Start()
			defer n.Kill()
			conn := patient(n)
			defer conn.Close()
			c.Until("the log is applied", wholeTime, func(ctx context.Context) bool { return conn.Del(ctx, "nothing").Err() == nil })
			checkJobs(t, n)
		})
		t.Run("backup", func(t *testing.T) {
			c := cluster.New(t, "--bootstrap-expect", "1")
			n := c.Add()
			n.Through = []string{"env", smallMemory}
			n.Start()
			c.Leveled()
			if _, said, status := cluster.Run(t, "restore", file, "--addr", n.Redis); status != 0 {
				t.Fatalf("restore: %s", said)
			}
			checkJobs(t, n)
		})
	})
}

func jobKeys(first int) (keys []string) {
	for i := range backlogBatch {
		keys = append(keys, fmt.Sprint("job:", first+i))
	}
	return keys
}

func storeJobs(t *testing.T, n *cluster.Node) {
	conn := patient(n)
	defer conn.Close()
	for first := 0; first < storedJobs; first += backlogBatch {
		var jobs, pairs []any
		for i, key := range jobKeys(first) {
			jobs, pairs = append(jobs, backlogPayload(first+i)), append(pairs, key, backlogPayload(first+i))
		}
		if err := conn.RPush(t.Context(), "queue", jobs...).Err(); err != nil {
			t.Fatal(err)
		}
		if err := conn.MSet(t.Context(), pairs...).Err(); err != nil {
			t.Fatal(err)
		}
	}
}

func checkJobs(t *testing.T, n *cluster.Node) {
	check(t, mostlyCold(n, storedBytes))
	conn := patient(n)
	defer conn.Close()
	list, largest := &backlog{key: "queue", tail: storedJobs}, n.RSS()
	for first := 0; first < storedJobs; first += backlogBatch {
		if err := list.compare(conn, first); err != nil {
			t.Fatal(err)
		}
		jobs, err := conn.MGet(t.Context(), jobKeys(first)...).Result()
		if err != nil {
			t.Fatal(err)
		}
		for i, job := range jobs {
			if job != backlogPayload(first+i) {
				t.Fatalf("the key of job %d has %q", first+i, job)
			}
		}
		largest = max(largest, n.RSS())
	}
	if t.Logf("the process has up to %d MiB", largest>>20); largest > storedBytes {
		t.Error("that is more than its data")
	}
}
