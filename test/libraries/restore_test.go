//go:build libraries && linux

package libraries

import (
	"encoding/json"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/trivetdb/trivet/test/cluster"
)

func mustRun(t *testing.T, n *cluster.Node, args ...string) string {
	t.Helper()
	out, errs, status := cluster.Run(t, append(args, "--addr", n.Redis)...)
	if status != 0 {
		t.Fatalf("trivet %q: status %d\n%s%s", args, status, out, errs)
	}
	return out
}

// TestRestore enqueues, flushes, enqueues more and restores. The workers run both sets once, however often that is repeated.
func TestRestore(t *testing.T) {
	for _, l := range append(slices.Clip(libraries), laravel("phpredis")) {
		if !slices.Contains([]string{"laravel-phpredis", "huey", "celery", "sidekiq", "rq", "asynq", "bullmq", "dramatiq"}, l.name) {
			continue
		}
		t.Run(l.name, func(t *testing.T) {
			tools, c := l.install(t, url), cluster.Start(t, 3, "--on-follower", "forward")
			c.Leveled()
			s, file := newScenario(t, c, l, url, tools), filepath.Join(t.TempDir(), "all.backup")
			produce := func() {
				s.produce("JOBS=45", "PAUSE=0", "NO_RESULTS=yes", "STOP="+s.dir)
				if status := s.producers[len(s.producers)-1].ends(patience); status != 0 {
					t.Fatalf("a producer ended with status %d", status)
				}
			}
			produce()
			mustRun(t, s.home, "backup", "--output", file)
			var listed []struct{ Key, Name string }
			if err := json.Unmarshal([]byte(mustRun(t, s.home, "queues", "--format", "json")), &listed); err != nil {
				t.Fatal(err)
			}
			restore := []string{"restore", file, "--yes"}
			for _, q := range listed {
				if q.Key != "" {
					restore = append(restore, "--queue", q.Name)
				}
			}
			client := s.home.Client()
			defer client.Close()
			if err := client.FlushAll(t.Context()).Err(); err != nil {
				t.Fatal(err)
			}
			produce()
			t.Log(mustRun(t, s.home, restore...))
			mustRun(t, s.home, restore...)
			s.work()
			s.until("both sets have run", func(l *ledger) bool { return len(l.missing()) == 0 })
			mustRun(t, s.home, restore...)
			produce()
			s.until("a third set has run", func(l *ledger) bool { return len(l.missing()) == 0 })
			s.stopWorkers()
			if end := read(t, s.dir); len(end.repeated())+len(end.wrong) > 0 {
				t.Errorf("repeated: %v; wrong: %v", end.repeated(), end.wrong)
			}
			if l.name == "celery" || l.name == "huey" {
				script, _ := filepath.Abs("restore_chords.py")
				cmd := exec.CommandContext(t.Context(), tools.bin("python"), script, l.name, cluster.Binary(t), s.home.Redis)
				cmd.Dir = t.TempDir()
				if out, err := cmd.CombinedOutput(); err != nil {
					t.Errorf("chords: %v\n%s", err, out)
				}
			}
			if l.name == "bullmq" {
				script, _ := filepath.Abs("bullmq/restore.js")
				cmd := exec.CommandContext(t.Context(), "node", script, cluster.Binary(t), s.home.Redis, file)
				cmd.Env = append(cmd.Environ(), s.env...)
				if out, err := cmd.CombinedOutput(); err != nil {
					t.Errorf("IDs that start again: %v\n%s", err, out)
				}
			}
		})
	}
}
