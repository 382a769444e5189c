package info

import (
	"crypto/sha1"
	"fmt"
	"slices"
	"strings"

	"github.com/trivetdb/trivet/node/internal/backend"
)

func writeReplication(r *report) {
	if r.leads {
		r.line("role", "master")
		writeFollowers(r)
	} else {
		host, port := backend.SplitAddr(r.status.LeaderRedisFor(r.asker.Port.RedisTLS))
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
		r.line("slave_read_only", truth(r.Redirect))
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
	writeLinks(r)
}

func lastIO(milliseconds int64) int64 {
	if milliseconds < 0 {
		return -1
	}
	return milliseconds / 1000
}

// writeFollowers lists the members that answer the leader, as Redis lists connected
// replicas. Offsets may be half a second old.
func writeFollowers(r *report) {
	followers := slices.DeleteFunc(r.Backend.Replicas(), func(m backend.Member) bool { return m.RedisFor(r.asker.Port.RedisTLS) == "" })
	r.line("connected_slaves", len(followers))
	for i, m := range followers {
		host, port := backend.SplitAddr(m.RedisFor(r.asker.Port.RedisTLS))
		r.line(fmt.Sprintf("slave%d", i), fmt.Sprintf("ip=%s,port=%d,state=online,offset=%d,lag=0", host, port, m.Applied))
	}
	r.line("master_failover_state", "no-failover")
}

// writeLinks adds fields of trivet's own, because Redis's describe Raft, by which clients find the leader.
func writeLinks(r *report) {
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
