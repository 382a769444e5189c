package peer

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// A Cgroup limits the memory of one process and its children, page cache included.
type Cgroup struct {
	dir   string
	files cgroupFiles
}

// cgroupFiles are the names that differ between cgroup v1 and v2.
type cgroupFiles struct {
	limit, swap, events, reclaim string
	anonymous                    string // a line of memory.stat
}

var (
	cgroupV1 = cgroupFiles{"memory.limit_in_bytes", "memory.swappiness", "memory.oom_control", "memory.force_empty", "total_rss"}
	cgroupV2 = cgroupFiles{"memory.max", "memory.swap.max", "memory.events", "memory.reclaim", "anon"}
)

// NewCgroup creates a cgroup with a limit in bytes, and without swap.
func NewCgroup(limit int64) (*Cgroup, error) {
	c, err := newCgroup("/sys/fs/cgroup", limit)
	if err != nil {
		return nil, fmt.Errorf("create a memory cgroup (needs root, and the memory controller under /sys/fs/cgroup): %w", err)
	}
	return c, nil
}

func newCgroup(root string, limit int64) (*Cgroup, error) {
	parent, files := filepath.Join(root, "memory"), cgroupV1
	if _, err := os.Stat(filepath.Join(parent, files.limit)); err != nil {
		parent, files = root, cgroupV2
		if err := os.WriteFile(filepath.Join(root, "cgroup.subtree_control"), []byte("+memory"), 0o644); err != nil {
			return nil, err
		}
	}
	dir, err := os.MkdirTemp(parent, "trivet-bench-")
	if err != nil {
		return nil, err
	}
	c := &Cgroup{dir, files}
	if err := c.write(files.limit, limit); err != nil {
		return nil, errors.Join(err, c.Remove())
	}
	c.write(files.swap, 0) // a kernel without swap lacks the file
	return c, nil
}

// Wrap returns a command line that joins the cgroup and then executes the given one.
func (c *Cgroup) Wrap(command ...string) []string {
	return append([]string{"sh", "-c", `echo $$ > "$0" && exec "$@"`, filepath.Join(c.dir, "cgroup.procs")}, command...)
}

// Anonymous returns the bytes in use, without the page cache.
func (c *Cgroup) Anonymous() (int64, error) { return c.read("memory.stat", c.files.anonymous) }

// OOMKills returns how many processes the kernel has killed for lack of memory.
func (c *Cgroup) OOMKills() (int64, error) { return c.read(c.files.events, "oom_kill") }

// DropCache evicts the cgroup's page cache, as far as the kernel can.
func (c *Cgroup) DropCache() {
	c.write(c.files.reclaim, 1<<40) // v2 returns an error because it reclaims less than this
}

// Remove deletes the cgroup. It waits for processes that are still exiting.
func (c *Cgroup) Remove() (err error) {
	for range 250 {
		if err = os.Remove(c.dir); err == nil {
			return nil
		}
		time.Sleep(20 * time.Millisecond)
	}
	return err
}

func (c *Cgroup) write(file string, n int64) error {
	return os.WriteFile(filepath.Join(c.dir, file), strconv.AppendInt(nil, n, 10), 0o644)
}

func (c *Cgroup) read(file, name string) (int64, error) {
	path := filepath.Join(c.dir, file)
	text, err := os.ReadFile(path)
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(text)) {
		if value, ok := strings.CutPrefix(line, name+" "); ok {
			return strconv.ParseInt(strings.TrimSpace(value), 10, 64)
		}
	}
	return 0, fmt.Errorf("%s has no %s", path, name)
}
