package server

import (
	"cmp"
	"crypto/sha1"
	"fmt"
	"net"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/server/netio"
	"github.com/trivetdb/trivet/resp"
)

func infoServer(r *report) {
	up := int64(time.Since(r.counts.Started).Seconds())
	arch := runtime.GOARCH
	if arch == "amd64" {
		arch = "x86_64"
	}
	release, _ := os.ReadFile("/proc/sys/kernel/osrelease")
	system := strings.ToUpper(runtime.GOOS[:1]) + runtime.GOOS[1:]
	polls := map[string]string{"linux": "epoll", "windows": "iocp"}[runtime.GOOS]
	if polls == "" {
		polls = "kqueue"
	}
	commit := readBuild()
	program, _ := os.Executable()
	r.line("redis_version", r.redisVersion())
	r.line("trivet_version", r.opts.Version)
	r.line("redis_git_sha1", commit.revision)
	r.line("redis_git_dirty", truth(commit.dirty))
	r.line("redis_build_id", commit.id)
	r.line("redis_mode", r.mode())
	r.line("os", strings.Join(append(strings.Fields(system+" "+string(release)), arch), " "))
	r.line("arch_bits", strconv.IntSize)
	r.line("monotonic_clock", "POSIX clock_gettime")
	r.line("multiplexing_api", polls)
	r.line("go_version", runtime.Version())
	r.line("process_id", os.Getpid())
	r.line("process_supervised", "no")
	r.line("run_id", r.opts.RunID)
	r.line("tcp_port", backend.PortOf(r.opts.RedisAddr))
	r.line("classic_port", backend.PortOf(r.opts.ClassicAddr))
	r.line("server_time_usec", time.Now().UnixMicro())
	r.line("uptime_in_seconds", up)
	r.line("uptime_in_days", up/86400)
	r.line("executable", program)
	r.line("config_file", "") // there are only flags and CONFIG SET
	for i, l := range r.conns.addresses() {
		r.line(fmt.Sprintf("listener%d", i), l)
	}
}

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

// mode is what tools and clients take the node for: a node that redirects looks like one of
// Redis Cluster, one that forwards like a single server.
func (s *Server) mode() string {
	if s.opts.Redirect {
		return "cluster"
	}
	return "standalone"
}

// addresses describes the listeners as INFO does.
func (c *conns) addresses() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	var found []string
	for l := range c.listeners {
		host, port, err := net.SplitHostPort(l.Addr().String())
		if err != nil {
			found = append(found, "name=unix,bind="+l.Addr().String())
			continue
		}
		found = append(found, fmt.Sprintf("name=tcp,bind=%s,port=%s", host, port))
	}
	slices.Sort(found)
	return found
}

func infoClients(r *report) {
	own := r.clientCounts()
	answers := append([]resp.Value{own}, r.elsewhere(r.ctx, [][]byte{[]byte(askCounts)})...)
	all := sums(answers)
	input, output, timed := int64(0), 0, 0
	for _, s := range r.conns.list() {
		input = max(input, s.gauges.buffer.Load(), s.usage.Get(netio.UsedByRequests))
		output = max(output, s.out.Len())
		if b := s.blocked.Load(); b != nil && !b.until.IsZero() {
			timed++
		}
	}
	r.line("connected_clients", all.Elems[0].Int)
	r.line("cluster_connections", r.clusterLinks())
	r.line("maxclients", r.maxClients())
	r.line("client_recent_max_input_buffer", input)
	r.line("client_recent_max_output_buffer", output)
	r.line("blocked_clients", all.Elems[1].Int)
	r.line("node_connected_clients", own.Elems[0].Int)
	r.line("node_blocked_clients", own.Elems[1].Int)
	paused, rest := r.pause.left()
	r.line("paused_actions", paused) // as in Valkey
	r.line("paused_timeout_milliseconds", rest.Milliseconds())
	r.line("tracking_clients", r.tracked.Active())
	infoActivity(r)
	r.line("clients_in_timeout_table", timed)
	r.line("total_blocking_keys", distinctAt(answers, 2))
	r.line("total_blocking_keys_on_nokey", distinctAt(answers, 3))
}

// activeTime is how long a client counts as active after it has sent something, as in Redis.
const activeTime = 512 * time.Millisecond

// infoActivity counts the clients of this node by what they do.
func infoActivity(r *report) {
	subscribers, watchers, active := 0, 0, 0
	keys, since := map[watchedKey]bool{}, time.Now().Add(-activeTime).UnixMilli()
	for _, s := range r.conns.list() {
		watched := s.gauges.watchedKeys()
		for _, w := range watched {
			keys[w.watchedKey] = true
		}
		subscribers += truth(s.gauges.subscribes())
		watchers += truth(len(watched) > 0)
		active += truth(s.gauges.active.Load() >= since)
	}
	r.line("pubsub_clients", subscribers)
	r.line("watching_clients", watchers)
	r.line("active_clients", active)
	r.line("total_watched_keys", len(keys))
}

// clusterLinks is Redis Cluster's count of connections between nodes: one each way.
func (r *report) clusterLinks() int {
	if !r.opts.Redirect {
		return 0
	}
	return 2 * r.status.Peers
}

func infoPersistence(r *report) {
	r.line("loading", 0)
	r.line("async_loading", 0)
	r.line("rdb_changes_since_last_save", r.status.Unsaved)
	infoSaves(r)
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

// infoSaves writes about the snapshots that clients asked for. Those that the node takes by
// itself only change the time of the last one.
func infoSaves(r *report) {
	v := r.counts.Saves.State()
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
	r.line("rdb_last_save_time", r.counts.LastSave(r.status.SnapshotTime))
	r.line("rdb_last_bgsave_status", status)
	r.line("rdb_last_bgsave_time_sec", last)
	r.line("rdb_current_bgsave_time_sec", current)
	r.line("rdb_saves", v.Count)
	r.line("rdb_saves_consecutive_failures", v.Failures)
}

func infoReplication(r *report) {
	if r.leads {
		r.line("role", "master")
		infoFollowers(r)
	} else {
		host, port := backend.SplitAddr(r.status.LeaderRedis)
		link := "up"
		if r.status.LeaderID == "" {
			link = "down"
		}
		r.line("role", "slave")
		r.line("master_host", host)
		r.line("master_port", port)
		r.line("master_link_status", link)
		r.line("master_last_io_seconds_ago", lastIO(r.status.LastContact))
		r.line("master_sync_in_progress", 0)
		r.line("slave_read_repl_offset", r.status.LastIndex)
		r.line("slave_repl_offset", r.status.Applied)
		r.line("slave_priority", 100)
		r.line("slave_read_only", truth(r.opts.Redirect))
		r.line("replica_announced", 1)
		r.line("connected_slaves", 0)
	}
	r.line("master_replid", fmt.Sprintf("%x", sha1.Sum([]byte(r.status.Cluster))))
	r.line("master_replid2", strings.Repeat("0", 40))
	r.line("master_repl_offset", r.status.Applied)
	r.line("second_repl_offset", -1)
	r.line("repl_backlog_active", 1) // the backlog is the log; offsets are indexes
	r.line("repl_backlog_first_byte_offset", r.status.FirstIndex)
	r.line("repl_backlog_histlen", r.status.LastIndex-min(r.status.LastIndex, r.status.FirstIndex-min(r.status.FirstIndex, 1)))
	infoLinks(r)
}

func lastIO(milliseconds int64) int64 {
	if milliseconds < 0 {
		return -1
	}
	return milliseconds / 1000
}

// infoFollowers lists the members that answer the leader, as Redis lists connected
// replicas. Offsets may be half a second old.
func infoFollowers(r *report) {
	var lines []string
	for _, m := range r.opts.Backend.Replicas() {
		host, port := backend.SplitAddr(m.Redis)
		lines = append(lines, fmt.Sprintf("ip=%s,port=%d,state=online,offset=%d,lag=0", host, port, m.Applied))
	}
	r.line("connected_slaves", len(lines))
	for i, line := range lines {
		r.line(fmt.Sprintf("slave%d", i), line)
	}
	r.line("master_failover_state", "no-failover")
}

// infoLinks adds fields of trivet's own, because Redis's describe Raft, by which clients find the leader.
func infoLinks(r *report) {
	if l := r.status.Link; l != nil {
		r.line("link_primary", l.Primary)
		r.line("link_state", l.State)
		r.line("link_detail", strings.Join(strings.Fields(l.Detail), " "))
		r.line("link_replid", l.ID)
		r.line("link_offset", l.Offset)
		r.line("link_lag_ms", l.LagMillis)
		r.line("link_cluster_id", l.Cluster)
		r.line("link_incomplete", truth(l.Incomplete))
		r.line("link_may_replace", truth(l.MayReplace))
	}
	feed := r.status.Feed
	if feed.ID != "" {
		r.line("feed_replid", feed.ID)
		r.line("feed_offset", feed.Offset)
	}
	if feed.PreviousID != "" {
		r.line("feed_replid2", feed.PreviousID)
		r.line("feed_offset2", feed.PreviousOffset)
	}
	r.line("external_replicas", len(feed.Replicas))
	for i, e := range feed.Replicas {
		r.line(fmt.Sprint("external_replica", i), fmt.Sprintf("addr=%s,standby=%d,online=%d,lag_bytes=%d", e.Addr, truth(e.Standby), truth(e.Online), e.LagBytes))
	}
}
