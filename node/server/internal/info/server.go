package info

import (
	"cmp"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/memory"
	"github.com/trivetdb/trivet/node/server/internal/reply"
	"github.com/trivetdb/trivet/resp"
)

func writeServer(r *report) {
	up := int64(time.Since(r.Counts.Started).Seconds())
	commit, host := readBuild(), readHost()
	r.line("redis_version", r.RedisVersion)
	r.line("trivet_version", r.Version)
	r.line("redis_git_sha1", commit.revision)
	r.line("redis_git_dirty", truth(commit.dirty))
	r.line("redis_build_id", commit.id)
	r.line("redis_mode", r.Mode())
	r.line("os", host.system)
	r.line("arch_bits", strconv.IntSize)
	r.line("monotonic_clock", "POSIX clock_gettime")
	r.line("multiplexing_api", host.polls)
	r.line("go_version", runtime.Version())
	r.line("process_id", os.Getpid())
	r.line("process_supervised", "no")
	r.line("run_id", r.RunID)
	r.line("tcp_port", backend.PortOf(cmp.Or(r.asker.Port.Addr, r.RedisAddr)))
	r.line("classic_port", backend.PortOf(r.ClassicAddr))
	r.line("server_time_usec", time.Now().UnixMicro())
	r.line("uptime_in_seconds", up)
	r.line("uptime_in_days", up/86400)
	r.line("executable", host.program)
	r.line("config_file", "") // there are only flags and CONFIG SET
	for i, l := range r.Clients.Addresses() {
		r.line(fmt.Sprintf("listener%d", i), l)
	}
}

// A host is what stays the same while the process runs.
type host struct {
	system, polls, program string
	memory                 int64 // see memory.Machine
}

var readHost = sync.OnceValue(func() host {
	arch := runtime.GOARCH
	if arch == "amd64" {
		arch = "x86_64"
	}
	release, _ := os.ReadFile("/proc/sys/kernel/osrelease")
	system := strings.ToUpper(runtime.GOOS[:1]) + runtime.GOOS[1:]
	program, _ := os.Executable()
	return host{
		system:  strings.Join(append(strings.Fields(system+" "+string(release)), arch), " "),
		polls:   cmp.Or(map[string]string{"linux": "epoll", "windows": "iocp"}[runtime.GOOS], "kqueue"),
		program: program,
		memory:  memory.Machine("/"),
	}
})

// A build is what the Go toolchain has stored in the program.
type build struct {
	revision string // first digits of the commit, zeros if it is not known
	dirty    bool   // built with uncommitted changes
	id       string // differs for other sources and other tools
}

var readBuild = sync.OnceValue(func() build {
	b := build{revision: "00000000"}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return b
	}
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision" && len(s.Value) >= len(b.revision):
			b.revision = s.Value[:len(b.revision)]
		case s.Key == "vcs.modified":
			b.dirty = s.Value == "true"
		}
	}
	b.id = strconv.FormatUint(xxhash.Sum64String(info.String()), 16)
	return b
})

// Mode is what tools and clients take the node for: a node that redirects looks like one of
// Redis Cluster, one that forwards like a single server.
func (s *Reporter) Mode() string {
	if s.Redirect {
		return "cluster"
	}
	return "standalone"
}

func writePersistence(r *report) {
	r.line("loading", 0)
	r.line("async_loading", 0)
	r.line("rdb_changes_since_last_save", r.status.Unsaved)
	writeSaves(r)
	r.line("rdb_last_cow_size", 0) // there are no child processes that copy memory
	r.line("current_cow_peak", 0)
	r.line("current_cow_size", 0)
	r.line("current_cow_size_age", 0)
	r.line("current_fork_perc", "0.00")
	r.line("aof_enabled", 1)
	r.line("aof_rewrite_in_progress", 0) // the log is cut, never rewritten
	r.line("aof_rewrite_scheduled", 0)
	r.line("aof_last_rewrite_time_sec", -1)
	r.line("aof_current_rewrite_time_sec", -1)
	r.line("aof_last_bgrewrite_status", "ok")
	r.line("aof_rewrites", 0)
	r.line("aof_rewrites_consecutive_failures", 0)
	r.line("aof_last_write_status", "ok")
	r.line("aof_last_cow_size", 0)
	r.line("aof_current_size", r.status.LogBytes)
	r.line("module_fork_in_progress", 0)
	r.line("module_fork_last_cow_size", 0)
	r.line("disk_size", r.status.Disk)
	r.line("disk_free", r.status.DiskFree)
	r.line("disk_seconds_to_full", cmp.Or(r.status.SecondsToFull, -1))
}

// writeSaves writes about the snapshots that clients asked for. Those that the node takes by
// itself only change the time of the last one.
func writeSaves(r *report) {
	v := r.Counts.Saves.State()
	current, last, status := int64(-1), int64(v.Took.Seconds()), "ok"
	if v.Running {
		current = int64(time.Since(v.Began).Seconds())
	}
	if v.Failures > 0 {
		status = "err"
	}
	if v.Count == 0 && v.Failures == 0 {
		last = -1
	}
	r.line("rdb_bgsave_in_progress", truth(v.Running))
	r.line("rdb_last_save_time", r.Counts.LastSave(r.status.SnapshotTime))
	r.line("rdb_last_bgsave_status", status)
	r.line("rdb_last_bgsave_time_sec", last)
	r.line("rdb_current_bgsave_time_sec", current)
	r.line("rdb_saves", v.Count)
	r.line("rdb_saves_consecutive_failures", v.Failures)
}

// lolwut draws a trivet with as many feet as were asked for, three to nine.
func (s *Reporter) lolwut(args [][]byte) resp.Value {
	args = args[1:]
	if len(args) >= 2 && resp.Is(args[0], "VERSION") {
		if _, ok := num.Parse(args[1]); !ok {
			return reply.NotInteger
		}
		args = args[2:]
	}
	feet := int64(3)
	if len(args) > 0 {
		n, ok := num.Parse(args[0])
		if !ok {
			return reply.NotInteger
		}
		feet = min(max(n, 3), 9)
	}
	width := int(feet)*6 - 5
	var b strings.Builder
	b.WriteString("  " + strings.Repeat("_", width+2) + "\n")
	b.WriteString(" (" + strings.Repeat("_", width+2) + ")\n")
	for _, leg := range []string{"|", "|", "^"} {
		b.WriteString("   " + leg + strings.Repeat("     "+leg, int(feet)-1) + "\n")
	}
	b.WriteString("\nRedis ver. " + s.RedisVersion + ", trivet " + s.Version + "\n")
	return resp.Text(b.String())
}
