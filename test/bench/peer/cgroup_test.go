package peer

import (
	"os"
	"path/filepath"
	"testing"
)

// A machine has the memory controller in one version only, so directories stand in for both.
func TestCgroupVersions(t *testing.T) {
	for name, v := range map[string]struct{ marker, limit, events, stat string }{
		"v1": {"memory/memory.limit_in_bytes", "memory.limit_in_bytes", "memory.oom_control", "rss 1\ntotal_rss_huge 2\ntotal_rss 4096\n"},
		"v2": {"cgroup.subtree_control", "memory.max", "memory.events", "anon_thp 2\nanon 4096\n"},
	} {
		t.Run(name, func(t *testing.T) {
			write := func(path, text string) {
				if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
					t.Fatal(err)
				}
				if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			root := t.TempDir()
			write(filepath.Join(root, v.marker), "")
			c, err := newCgroup(root, 1<<20)
			if err != nil {
				t.Fatal(err)
			}
			if limit, err := os.ReadFile(filepath.Join(c.dir, v.limit)); string(limit) != "1048576" {
				t.Errorf("limit = %q, %v", limit, err)
			}
			write(filepath.Join(c.dir, v.events), "oom_kill_disable 0\noom_kill 3\n")
			write(filepath.Join(c.dir, "memory.stat"), v.stat)
			if n, err := c.OOMKills(); n != 3 {
				t.Errorf("OOMKills = %d, %v", n, err)
			}
			if n, err := c.Anonymous(); n != 4096 {
				t.Errorf("Anonymous = %d, %v", n, err)
			}
		})
	}
}
