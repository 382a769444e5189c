// Package confine gives a node a small machine: a cgroup that limits its memory and its disk's speed, and a
// volume of its own. It needs Linux and root. Create both before the cluster, so that they are removed after it.
package confine

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

const cgroupRoot = "/sys/fs/cgroup"

// A Cgroup limits one node, with either version of cgroups.
type Cgroup struct {
	t      testing.TB
	v2     bool
	memory string   // the memory controller's directory
	dirs   []string // those of all controllers
	peak   atomic.Int64
}

// NewCgroup creates a cgroup that allows so many bytes and no swap. If it cannot, the test fails, because
// a node would otherwise take the machine's memory instead of dying.
func NewCgroup(t testing.TB, limit int64) *Cgroup {
	t.Helper()
	_, err := os.Stat(filepath.Join(cgroupRoot, "memory", "memory.limit_in_bytes"))
	c := &Cgroup{t: t, v2: err != nil}
	c.memory = c.add("memory")
	if c.v2 {
		c.write(c.memory, "memory.max", limit)
		if _, err := os.Stat(filepath.Join(c.memory, "memory.swap.max")); !errors.Is(err, os.ErrNotExist) {
			c.write(c.memory, "memory.swap.max", 0)
		}
	} else {
		c.write(c.memory, "memory.swappiness", 0)
		c.write(c.memory, "memory.limit_in_bytes", limit)
	}
	stop := make(chan struct{})
	go c.watch(stop)
	t.Cleanup(func() { close(stop) })
	return c
}

// add returns the group's directory for a controller. Version 2 has one for all controllers.
func (c *Cgroup) add(controller string) string {
	c.t.Helper()
	parent := filepath.Join(cgroupRoot, controller)
	if c.v2 {
		parent = cgroupRoot
		c.write(parent, "cgroup.subtree_control", "+"+controller)
		if c.dirs != nil {
			return c.memory
		}
	}
	dir, err := os.MkdirTemp(parent, "trivet-test-")
	c.check(err)
	c.dirs = append(c.dirs, dir)
	c.t.Cleanup(func() {
		for range 500 { // its process may still be exiting
			if err = os.Remove(dir); err == nil {
				return
			}
			time.Sleep(20 * time.Millisecond)
		}
		c.t.Errorf("remove the cgroup: %v", err)
	})
	return dir
}

// LimitReads limits the bytes per second that are read from a volume. Call it before Through.
func (c *Cgroup) LimitReads(v *Volume, rate int) {
	c.t.Helper()
	if c.v2 {
		c.write(c.add("io"), "io.max", fmt.Sprintf("%s rbps=%d", v.device(), rate))
	} else {
		c.write(c.add("blkio"), "blkio.throttle.read_bps_device", fmt.Sprintf("%s %d", v.device(), rate))
	}
}

// Through returns a command that joins the group and then executes its arguments.
func (c *Cgroup) Through() (command []string) {
	for _, dir := range c.dirs {
		command = append(command, "sh", "-c", `echo $$ > "$0" && exec "$@"`, filepath.Join(dir, "cgroup.procs"))
	}
	return command
}

// Peak returns the most bytes that the group has held since ResetPeak. Unlike the kernel's figure, it leaves
// out the page cache, which fills up to the limit whatever the node does. It is sampled every 20 ms.
func (c *Cgroup) Peak() int64 { return c.peak.Load() }

// ResetPeak forgets the peak.
func (c *Cgroup) ResetPeak() { c.peak.Store(0) }

func (c *Cgroup) watch(stop chan struct{}) {
	for {
		select {
		case <-stop:
			return
		case <-time.After(20 * time.Millisecond):
		}
		c.peak.Store(max(c.peak.Load(), c.Held()))
	}
}

// Held returns how many bytes the group's processes hold, without the page cache.
func (c *Cgroup) Held() int64 {
	if c.v2 {
		return c.number("memory.stat", "anon")
	}
	return c.number("memory.stat", "total_rss")
}

// OOMKills returns how many processes the kernel has killed at the limit.
func (c *Cgroup) OOMKills() int64 {
	if c.v2 {
		return c.number("memory.events", "oom_kill")
	}
	return c.number("memory.oom_control", "oom_kill")
}

// number reads a named line of one of the memory controller's files.
func (c *Cgroup) number(file, name string) int64 {
	text, _ := os.ReadFile(filepath.Join(c.memory, file))
	for line := range strings.Lines(string(text)) {
		if word, value, _ := strings.Cut(strings.TrimSpace(line), " "); word == name {
			n, _ := strconv.ParseInt(value, 10, 64)
			return n
		}
	}
	return 0
}

func (c *Cgroup) write(dir, file string, value any) {
	c.t.Helper()
	c.check(os.WriteFile(filepath.Join(dir, file), fmt.Append(nil, value), 0o644))
}

func (c *Cgroup) check(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatalf("this test needs root, and cgroups of version 1 or 2 at %s: %v", cgroupRoot, err)
	}
}
