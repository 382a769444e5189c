package node

import (
	"cmp"
	"math"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/trivetdb/trivet/node/internal/clock"
	"github.com/trivetdb/trivet/node/internal/consensus/lead"
	"github.com/trivetdb/trivet/node/internal/web"
	"github.com/trivetdb/trivet/node/queues"
	"github.com/trivetdb/trivet/node/server"
)

// How a snapshot ended.
const (
	snapshotOK     = "ok"
	snapshotFailed = "failed"
)

// metrics are what the node itself counts. Those of raft and memberlist come through the
// sink that web.Metrics installs.
type metrics struct {
	registry    *prometheus.Registry
	sync        prometheus.Histogram // seconds that a write to the log takes
	entryBytes  prometheus.Histogram
	entryUnits  prometheus.Histogram
	longEntries prometheus.Histogram
	snapshots   *prometheus.CounterVec // by result
	faulty      *prometheus.GaugeVec   // by file; see reloader.watch
	labels      prometheus.Counter     // failures to label pods
	panics      *prometheus.CounterVec // by command; see events.Panicked
}

func newMetrics() (*metrics, error) {
	registry, err := web.Metrics()
	if err != nil {
		return nil, err
	}
	m := &metrics{
		registry: registry,
		sync: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "trivet_log_sync_seconds", Help: "Time to write entries to the log and sync it.",
			Buckets: prometheus.ExponentialBuckets(0.0001, 2, 16),
		}),
		entryBytes: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "trivet_entry_bytes", Help: "Size of the log entries that this node proposed as leader.",
			Buckets: prometheus.ExponentialBuckets(64, 4, 12),
		}),
		entryUnits: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "trivet_entry_batches", Help: "Batches in the log entries that this node proposed as leader.",
			Buckets: []float64{0, 1, 2, 3, 4, 6, 8},
		}),
		longEntries: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "trivet_long_entry_seconds", Help: "Time to apply the log entries that took a second or more.",
			Buckets: []float64{2, 5, 10, 30, 60, 120},
		}),
		snapshots: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "trivet_snapshots_total", Help: "Snapshots taken, by result.",
		}, []string{"result"}),
		faulty: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "trivet_file_faulty", Help: "1 if a configured file is invalid and its previous contents are still in use.",
		}, []string{"file"}),
		labels: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "trivet_label_failures_total", Help: "Failed attempts to label the pods with their roles.",
		}),
	}
	m.panics = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "trivet_command_faults_total", Help: "Commands aborted and undone because of a bug in trivet, by command.",
	}, []string{"command"})
	for _, result := range []string{snapshotOK, snapshotFailed} {
		m.snapshots.WithLabelValues(result) // so that the first one counts as an increase
	}
	m.registry.MustRegister(m.sync, m.entryBytes, m.entryUnits, m.longEntries, m.snapshots, m.faulty, m.labels, m.panics)
	return m, nil
}

// observe registers the metrics that are read from the node when somebody asks.
func (m *metrics) observe(n *reporter, c *clock.Clock, front *server.Server, catalog *queues.Catalog, space func() (size, free uint64, err error)) {
	gauge := func(name, help string, f func() float64) {
		m.registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, f))
	}
	counter := func(name, help string, f func() uint64) {
		m.registry.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{Name: name, Help: help},
			func() float64 { return float64(f()) }))
	}
	gauge("trivet_is_leader", "1 if this node is the leader.", func() float64 { return truth(n.group.Leads()) })
	gauge("trivet_has_leader", "1 if this node knows a leader.", func() float64 {
		to, _ := n.group.Leaders().Current()
		return truth(to != lead.Leader{})
	})
	gauge("trivet_heartbeat_timeout_seconds", "Current heartbeat timeout. It exceeds the configured value while the machine is busy.",
		func() float64 { return n.group.HeartbeatTimeout().Seconds() })
	gauge("trivet_pause_seconds", "Second-longest scheduling delay in the last 30 s.",
		func() float64 { return n.group.UsualPause().Seconds() })
	gauge("trivet_term", "Raft's term.", func() float64 { return float64(n.group.Term()) })
	gauge("trivet_commit_index", "Raft's commit index.", func() float64 { return float64(n.group.CommitIndex()) })
	gauge("trivet_applied_index", "Index of the last applied log entry.",
		func() float64 { return float64(n.replica.Applied()) })
	gauge("trivet_lag_entries", "Number of log entries by which this node trails the leader.", func() float64 {
		entries, _ := n.health.Lag()
		return float64(entries)
	})
	gauge("trivet_log_bytes", "Bytes of log entries since the newest snapshot.",
		func() float64 { return float64(n.dir.LogBytes()) })
	gauge("trivet_data_bytes", "Estimated size of keys and values, in memory or on disk, which --max-memory limits.",
		func() float64 { return float64(n.replica.Summary().Bytes) })
	gauge("trivet_data_resident_bytes", "Estimated memory that keys and values take on this node.",
		func() float64 { return float64(n.replica.Summary().Footprint.Resident) })
	gauge("trivet_data_cold_bytes", "Estimated size of the keys and values that this node keeps only on disk.",
		func() float64 { return float64(n.replica.Summary().Footprint.Cold) })
	gauge("trivet_data_pinned_bytes", "Resident data that cannot move to disk, such as large sorted sets and a few bytes of each key.",
		func() float64 { return float64(n.replica.Summary().Footprint.Pinned) })
	gauge("trivet_data_pinned_limit_bytes", "Pinned size at which writes that add data fail; 0 for no limit.",
		func() float64 { return float64(n.replica.Summary().Footprint.PinnedLimit) })
	gauge("trivet_cold_segments", "Files that hold cold data.",
		func() float64 { return float64(n.replica.ColdStats().Segments) })
	gauge("trivet_cold_disk_bytes", "Size of the files that hold cold data, including space not reclaimed yet.",
		func() float64 { return float64(n.replica.ColdStats().DiskBytes) })
	counter("trivet_cold_reads_total", "Reads of cold data from disk.",
		func() uint64 { return n.replica.ColdStats().Reads })
	counter("trivet_cold_cache_hits_total", "Reads of cold data that the cache answered.",
		func() uint64 { return n.replica.ColdStats().CacheHits })
	counter("trivet_cold_written_bytes_total", "Bytes written to the files that hold cold data.",
		func() uint64 { return n.replica.ColdStats().WrittenBytes })
	gauge("trivet_disk_time_to_full_seconds", "Time until the disk is full at the recent rate; +Inf if it is not filling.", func() float64 {
		return cmp.Or(float64(n.disk.Usage().SecondsToFull), math.Inf(1))
	})
	gauge("trivet_busy_seconds", "How long the node has been applying its current log entry; 0 for less than a second.",
		func() float64 { return n.replica.Busy().Seconds() })
	gauge("trivet_disk_full", "1 if there is no disk space for the next log segment, or only the reserve for draining is left.", func() float64 { return truth(n.disk.Full()) })
	gauge("trivet_writes_refused", "1 if writes that add data are rejected because too few nodes have disk space.", func() float64 { return truth(n.health.ShortOfSpace()) })
	gauge("trivet_jobs_held", "1 if blocking pops wait because a full cluster has no space for more results.", func() float64 { return truth(n.admission.HoldsJobs()) })
	gauge("trivet_removed", "1 if an operator removed this node. It serves no clients until it restarts.",
		func() float64 { return truth(n.membership.Removed()) })
	gauge("trivet_replica_diverged", "1 if this node's data differs from the majority's, and it is waiting to be replaced.",
		func() float64 { return truth(n.auditor.Diverged()) })
	gauge("trivet_replica_damaged", "1 if this node's snapshot or cold data are damaged, and it is waiting for a fresh copy.",
		func() float64 { return truth(n.dir.StateDamage() != nil) })
	gauge("trivet_dropped_backups", "Backups that this node has made of committed writes which the cluster has lost.",
		func() float64 { return float64(len(n.dir.Dropped())) })
	gauge("trivet_replica_disputed", "1 if this node's data differs from another voter's, and no copy has a majority.",
		func() float64 { return truth(n.auditor.Status().Disputed) })
	gauge("trivet_replica_agreed_timestamp_seconds", "When a majority last had the same digest of the data as this node; 0 if not since its start.",
		func() float64 { return float64(n.auditor.Status().Agreed) })
	gauge("trivet_replica_evidence_timestamp_seconds", "When this node diverged, if it still has the evidence on disk; otherwise 0.",
		func() float64 { return float64(n.auditor.Status().Evidence) })
	gauge("trivet_members", "Members of the cluster.", func() float64 { return float64(len(n.group.Members())) })
	counter("trivet_leader_changes_total", "Leader changes seen since startup.", n.group.Leaders().Changes)
	counter("trivet_entries_applied_total", "Log entries applied.", func() uint64 { return n.replica.Counters().Entries })
	counter("trivet_commands_ended_total", "Commands and transactions, from any node, aborted at the work, memory or reply limit.",
		func() uint64 { return n.replica.Summary().Overruns })
	counter("trivet_evicted_keys_total", "Keys that maxmemory-policy or db-maxmemory-policy has deleted before they expired.",
		func() uint64 { return n.replica.Summary().Evicted })
	gauge("trivet_level", "Cluster level, which gates new replicated behavior.", func() float64 { return float64(n.replica.Level()) })
	gauge("trivet_newest_level", "Highest level that this node advertises.", func() float64 { return float64(n.membership.ClaimedLevel()) })
	counter("trivet_batches_total", "Batches that this node proposed.", func() uint64 { return n.replica.Counters().Batches })
	counter("trivet_batches_resent_total", "Batches that this node resent.", func() uint64 { return n.replica.Counters().Resent })
	gauge("trivet_password_overridden", "1 if the default user's rules override this node's configured password.",
		func() float64 { return truth(n.passwords.overridden.Load()) })
	gauge("trivet_peer_auth_mixed", "1 if --peer-auth admits peers without the peer secret.",
		func() float64 { return truth(n.cfg.PeerAuth != AuthRequired) })
	gauge("trivet_peer_port_open", "1 if clients need a password but local processes can use the peer port without it, as during an upgrade.",
		func() float64 { return truth(n.keyring != nil && n.keyring.Exposed()) })
	counter("trivet_peer_unproved_total", "Peer connections admitted without the secret because --peer-auth is mixed.", n.links.mux.Unproved)
	counter("trivet_peer_refused_total", "Rejected connections to the peer port.", n.links.mux.Refused)
	gauge("trivet_max_memory_bytes", "Data size at which writes that add data fail; 0 for no limit.",
		func() float64 { return float64(n.replica.Summary().MaxMemory) })
	m.registry.MustRegister(databaseCollector(n.replica), overriddenCollector(n), clusterCollector(n.group, n.links.peers), clockCollector(c), diskCollector(space),
		newCollector(n.external.collect, externalDescs...), problemsCollector(n), timeCollector(n.replica),
		&cachedCollector{log: n.cfg.Log, Collector: newQueueLengths(n.cfg, n.replica, nil), replica: n.replica})
	if n.cfg.QueueNames == "yes" {
		m.registry.MustRegister(&cachedCollector{log: n.cfg.Log, Collector: &queues.Collector{Do: stateReader{n.replica, front, catalog, n.stopping}.connect}, replica: n.replica})
	}
}

func truth(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
