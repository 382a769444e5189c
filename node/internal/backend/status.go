package backend

import (
	"net"
	"strconv"
)

// A Member is one node of the cluster.
type Member struct {
	Name    string `json:"name"`
	ID      string `json:"id"`      // raft's ID: the name, and what tells its data directories apart
	Role    string `json:"role"`    // leader, follower or candidate; "" if the node does not answer
	Voter   bool   `json:"voter"`   // counts for the quorum
	Alive   bool   `json:"alive"`   // answered just now
	Term    uint64 `json:"term"`    // raft's
	Applied uint64 `json:"applied"` // index of the log entry that its state holds
	Lag     uint64 `json:"lag"`     // log entries behind the leader
	Peer    string `json:"peer"`    // addresses, as host:port, for other nodes
	Redis   string `json:"redis"`   // for Redis clients: the main port, which is the plain one if there are two
	Classic string `json:"classic"` // for classic clients; "" if that port is off
	HTTP    string `json:"http"`    // for probes and metrics
	Ports
	Version       string        `json:"version"`
	Machine       string        `json:"machine,omitempty"` // that it runs on; "" if it does not say
	Paused        string        `json:"paused,omitempty"`  // what CLIENT PAUSE holds back there: write or all
	Configuration Configuration `json:"configuration,omitempty"`
	// Level is the cluster's level in the node's state, NewestLevel the highest one that
	// its version knows; see fsm.NewestLevel.
	Level       uint64 `json:"level"`
	NewestLevel uint64 `json:"newest_level"`
	DiskFull    bool   `json:"disk_full"` // no room for the next segment of its log
	// JobsHeld means that blocking pops wait, because the cluster is full and has no space for more results.
	JobsHeld bool `json:"jobs_held,omitempty"`
	// SharedHosts lists addresses whose jobs it has slowed in the last hour, because they may have both workers and producers.
	SharedHosts string `json:"shared_hosts,omitempty"`
	// UnlistedHosts lists addresses that have taken jobs in that time as a user who is not in worker-users.
	UnlistedHosts string `json:"unlisted_hosts,omitempty"`
	// Stranded means that it has fallen behind, and has no disk space for the leader's snapshot. It does not help to commit.
	Stranded bool `json:"stranded,omitempty"`
	// Behind means that it is still catching up with the leader, so that it cannot stand in for another voter yet.
	Behind bool `json:"behind,omitempty"`
	// Displaced means that another node answers at its address, as after a start with an empty data directory.
	Displaced bool `json:"displaced,omitempty"`
	// Damaged means that its snapshot or cold data are damaged: it serves no clients and does not lead, but still votes, until it has a fresh copy.
	Damaged bool `json:"damaged,omitempty"`
	// Dropped is the path, on its machine, of the oldest backup that it has made of committed writes which the cluster has lost; "" for none.
	Dropped string `json:"dropped,omitempty"`
	// Restored says that it has begun its cluster with a restore, and refuses writes until enough others are voters.
	Restored bool `json:"restored,omitempty"`
	// BusyMillis is how long it has been applying its current log entry; 0 for less than a second.
	BusyMillis int64 `json:"busy_ms"`
	Usage
	SnapshotTime int64 `json:"snapshot_time"` // of its newest snapshot, Unix seconds; 0 for none
	BackupTime   int64 `json:"backup_time"`   // of the cluster's last backup that it knows of, Unix seconds; 0 for none
	// Diverged means that its data differs from the majority's: it serves no clients, and is being
	// replaced. Disputed means that it differs from another voter's, and no copy has a majority.
	Diverged     bool  `json:"diverged"`
	Disputed     bool  `json:"disputed"`
	AuditTime    int64 `json:"audit_time"`    // when a majority last shared the digest of its data, Unix seconds; 0 if not since its start
	EvidenceTime int64 `json:"evidence_time"` // of the diverged copy that it keeps on disk, Unix seconds; 0 for none
}

// Usage is what a node has and uses of its machine, in bytes; 0 for not known.
type Usage struct {
	Disk        uint64 `json:"disk_bytes"`      // the size of the file system that its data are on
	DiskFree    uint64 `json:"disk_free_bytes"` // what is left of that
	Memory      uint64 `json:"memory_bytes"`    // that its process takes
	MemoryLimit uint64 `json:"memory_limit_bytes"`

	// SecondsToFull is when the disk will be full at the recent rate; 0 if it is not filling.
	SecondsToFull int64 `json:"disk_seconds_to_full"`

	// Where its data is; see fsm.Footprint.
	Resident    int64 `json:"resident_bytes"`
	Cold        int64 `json:"cold_bytes"`
	Pinned      int64 `json:"pinned_bytes"`
	PinnedLimit int64 `json:"pinned_limit_bytes"`
}

// A Status is what a node knows of itself.
type Status struct {
	Member
	Removed      bool           `json:"removed"`         // taken out of the cluster by an operator: serves no clients
	Cluster      string         `json:"cluster"`         // identity of the cluster, "" before there is one
	LeaderID     string         `json:"leader_id"`       // "" for none known
	LeaderRedis  string         `json:"leader_redis"`    // address for Redis clients, "" for not known
	CommitIndex  uint64         `json:"commit_index"`    // raft's
	LastIndex    uint64         `json:"last_index"`      // of the log
	LastTerm     uint64         `json:"last_term"`       // of the log
	FirstIndex   uint64         `json:"first_index"`     // of the log
	SnapshotAt   uint64         `json:"snapshot_index"`  // index of the newest snapshot
	LogBytes     int64          `json:"log_bytes"`       // of entries since the newest snapshot
	Unsaved      uint64         `json:"unsaved_changes"` // changes of keys since the newest snapshot
	LastContact  int64          `json:"last_contact_ms"` // milliseconds since the leader was heard of; 0 at the leader, -1 for never
	Peers        int            `json:"peers"`           // members besides this one
	Keys         map[int][2]int `json:"keys"`            // database -> keys, keys that expire; only databases with keys
	ExpiredKeys  uint64         `json:"expired_keys"`
	EvictedKeys  uint64         `json:"evicted_keys"`
	DataBytes    int64          `json:"data_bytes"`     // of keys and values, the estimate that maxmemory limits
	Batches      uint64         `json:"batches"`        // batches proposed by this node
	Entries      uint64         `json:"entries"`        // entries applied by this node
	Resent       uint64         `json:"batches_resent"` // batches that this node sent more than once
	LeaderChange uint64         `json:"leader_changes"` // leaders seen since the start
	Link         *LinkStatus    `json:"link,omitempty"` // nil unless the cluster follows a primary
	Feed         FeedStatus     `json:"feed"`
	Rejection    string         `json:"rejection,omitempty"` // why the other members refuse its connections
	Strangers    []string       `json:"strangers,omitempty"` // nodes at its join addresses that are members of another cluster

	IgnoredPrimary string `json:"ignored_primary,omitempty"` // its --standby-of, if the cluster was in use and does not follow that

	// Refused says why producers get errors. Only a ClusterStatus has RefusedQueueLimit, and the first FullQueues.
	Refused    []Refusal   `json:"refused,omitempty"`
	FullQueues []FullQueue `json:"full_queues,omitempty"`

	Time TimeStatus `json:"time"`

	Databases []Database `json:"databases,omitempty"`
	// Overridden names the settings of its configuration that CONFIG SET has given another value.
	Overridden  []string `json:"overridden_settings,omitempty"`
	LeaderPorts Ports    `json:"-"` // see LeaderRedisFor

	// These are only for INFO.
	ExpiredFields uint64 `json:"-"`
	PopsInTransit int    `json:"-"`
}

// A TimeStatus says how the cluster's time, by which keys expire, compares with the voters' clocks.
type TimeStatus struct {
	AheadMillis   int64 `json:"ahead_ms"`        // of the clocks of a majority; 0 if it is not, or if that is not known
	SetBackMillis int64 `json:"set_back_ms"`     // the last step back; 0 for none
	SetBackAge    int64 `json:"set_back_age_ms"` // how long ago that was
}

// A ClusterStatus is what RAFT STATUS answers, as JSON.
type ClusterStatus struct {
	Node     Status    `json:"node"`               // the one that answers
	Members  []Member  `json:"members"`            // all, with that one
	Problems []Problem `json:"problems,omitempty"` // see Diagnose
}

// A LinkStatus describes the link of a cluster that follows a primary. All its nodes show the same.
type LinkStatus struct {
	Primary string `json:"primary"` // its address
	Standby bool   `json:"standby"` // it is a trivet
	State   string `json:"state"`   // connecting, syncing, up, paused or stopped
	Detail  string `json:"detail"`  // why, or how far
	ID      string `json:"id"`      // of the primary's stream; "" before a full sync has ended
	Offset  int64  `json:"offset"`  // up to which it is applied
	// LagMillis is how old a write may be that the data lack; -1 if that is not known. An idle Redis
	// is heard from every 10 s, and a trivet every second.
	LagMillis int64 `json:"lag_ms"`

	Cluster    string `json:"cluster,omitempty"`     // the identity of the trivet whose data it has; "" if not known
	Incomplete bool   `json:"incomplete,omitempty"`  // the data are a part of a full sync
	MayReplace bool   `json:"may_replace,omitempty"` // an operator has agreed that the next full sync replaces the data
}

// A FeedStatus describes the replication stream, and the external replicas of one node.
type FeedStatus struct {
	ID        string            `json:"id"` // "" while nobody follows the cluster
	Offset    int64             `json:"offset"`
	Replicas  []ExternalReplica `json:"replicas"`
	FullSyncs uint64            `json:"full_syncs"` // that this node has sent
	Resumed   uint64            `json:"resumed"`    // how often a replica needed none

	// ArchiveAge is that of the newest moment that the cluster's archive can restore, in seconds; nil without an archive.
	ArchiveAge *int64 `json:"archive_age_seconds,omitempty"`
	// ArchiveGap is when the archiver last found a gap, in Unix seconds; 0 if it never has.
	ArchiveGap int64 `json:"archive_gap_time,omitempty"`

	// PreviousID is that of the former primary's stream, after a promotion.
	PreviousID string `json:"previous_id,omitempty"`
	// PreviousOffset is how much of that stream the cluster had.
	PreviousOffset int64 `json:"previous_offset,omitempty"`
}

// An ExternalReplica is a Redis or a standby that follows a node.
type ExternalReplica struct {
	Addr     string `json:"addr"`
	Standby  bool   `json:"standby"`
	Online   bool   `json:"online"`    // its full sync is over
	LagBytes int64  `json:"lag_bytes"` // of the stream that it has not acknowledged
}

// SplitAddr splits host:port. It returns "" and 0 if addr is none.
func SplitAddr(addr string) (host string, port int64) {
	host, text, err := net.SplitHostPort(addr)
	if err != nil {
		return "", 0
	}
	port, _ = strconv.ParseInt(text, 10, 32)
	return host, port
}

// PortOf returns the port of host:port, and "0" if addr is none.
func PortOf(addr string) string {
	_, port := SplitAddr(addr)
	return strconv.FormatInt(port, 10)
}
