package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/backup"
	"github.com/trivetdb/trivet/resp"
)

// ErrNoLeader means that a command was certainly not applied, because no leader could be
// reached in time.
var ErrNoLeader = errors.New("no leader")

// ErrFull is an ErrNoLeader: the leader's log has no room.
var ErrFull = fmt.Errorf("no room in the log: %w", ErrNoLeader)

// ErrUnknown means that a write was proposed, and that its outcome could not be learned in
// time. The client's connection must be closed without a reply: any reply might be wrong.
var ErrUnknown = errors.New("outcome unknown")

// NotSure begins the error of a removal that is only carried out if its consequences are
// confirmed.
//
// Deprecated: Use spec.ErrorID("removal-unconfirmed").
const NotSure = "not without YES: "

// A Backend is the node as its sessions see it. All methods may be called from many
// goroutines. Those with a context return ErrNoLeader if they need a leader and find none.
type Backend interface {
	Data
	Cluster
	Operator
}

// Data is the path of commands to the replicated state.
type Data interface {
	// Write has the group's commands applied exactly once, with nothing in between. It
	// returns a reply for each command, and the index of their log entry. The group must not
	// change before Write returns. Errors are ErrNoLeader and ErrUnknown. A group that Yields may
	// get fewer replies, or none: its other commands were not applied.
	Write(ctx context.Context, db int, g *fsm.Group) (replies []resp.Value, index uint64, err error)

	// Read answers a read from this node's state, once that holds all that any client of
	// this node was told of. A linearizable read waits until it holds all that was
	// acknowledged anywhere before the call. Read fills in the request's Seed, and Now if
	// that is 0.
	Read(ctx context.Context, r fsm.Request, linearizable bool) (resp.Value, error)

	// CatchUp does the waiting of Read, so that the Read that follows need not. It returns
	// the Now of such a read.
	CatchUp(ctx context.Context, linearizable bool) (now int64, err error)

	// Settle waits until this node's state holds all that was acknowledged anywhere before
	// the node was started.
	Settle(ctx context.Context) error

	// Ready reports whether a blocking command should be tried at once: it finds something,
	// or fails, and nobody else waits for the same.
	Ready(db int, w fsm.Wait) bool

	// Queue adds a blocked client to those of all nodes, who are served in the order of
	// their arrival. The node calls turn when the client should try again, by Write. First
	// says that a key has the wrong type, which only a client that has just come is told.
	// Turn must not block.
	Queue(db int, w fsm.Wait, turn func(first bool)) Place

	// Taken waits a short time for the clients that were given a turn for a key, until they
	// have taken what is there.
	Taken(ctx context.Context, db int, key []byte)

	// Level returns the cluster's level, as this node's state has it.
	Level() uint64
}

// A Place is that of a blocked client among those that wait.
type Place interface {
	// Known is closed when the leader knows of the client, and the client has had the turn
	// that was there for it on arrival. It stays open while earlier clients try.
	Known() <-chan struct{}
	// Stay keeps the place, after a turn that found nothing.
	Stay()
	// Leave gives the place up: the client was served, or has gone.
	Leave()
}

// Cluster is what a node knows of itself and the other members.
type Cluster interface {
	// Leads reports whether this node is the leader, as far as it knows.
	Leads() bool

	// Leader returns the leader, and waits a short time for one.
	Leader(ctx context.Context) (Member, error)

	// Trouble says in a sentence why commands get ErrNoLeader.
	Trouble() string

	// Status describes this node, without asking others.
	Status() Status

	// Members asks all members to describe themselves.
	Members(ctx context.Context) []Member

	// Ask sends a question to the servers of all other members (Server.Answer), and returns
	// the answers that come before ctx ends.
	Ask(ctx context.Context, question []byte) [][]byte
}

// An Operator is what the commands of operators ask of the node.
type Operator interface {
	// Followers returns how many members besides the leader are known to have the log entry
	// at index. It returns as soon as these are enough, or when ctx ends. It asks the
	// members only if enough is more than a majority: the index is of a write that was
	// acknowledged, so a majority has it.
	Followers(ctx context.Context, index uint64, enough int) int

	// Replicas describes the other members as they answered last, without asking them. Only
	// the leader knows them all.
	Replicas() []Member

	// Digest returns the index of this node's state and a digest of its bytes, which it
	// reads all. Sound nodes have the same digest at the same index.
	Digest() (index uint64, digest string, err error)

	// Save takes a snapshot of this node's state, unless nothing has changed since the last.
	Save(ctx context.Context) error

	// Backup returns a view of the state that holds all that was acknowledged anywhere before
	// the call, and the header to store with it.
	Backup(ctx context.Context) (*fsm.Frozen, backup.Header, error)

	// BackedUp notes that a client has got a whole backup, of a time.
	BackedUp(at time.Time)

	// Scratch returns an empty file in the data directory that is deleted when it is closed.
	Scratch() (*os.File, error)

	// Restore replaces the state of all nodes by a backup, after checking all of it. If there
	// are keys already, it is refused without force. Clients may write meanwhile; what they
	// write before the end is replaced, too.
	Restore(ctx context.Context, f io.ReadSeeker, force bool) (backup.Header, error)

	// SaveAs stores a backup under a name in this node's data directory. The error says what
	// is wrong with a name.
	SaveAs(ctx context.Context, name string) error

	// LoadFrom restores what SaveAs has stored, or with merge adds the keys that are missing
	// in the first database. It reports whether there is such a name.
	LoadFrom(ctx context.Context, name string, merge bool) (bool, error)

	// Remove takes a member out of the cluster, by its name or raft ID. It is refused if the
	// quorum would not be safe. If fewer than three voters would be left, or the leader has
	// to step down first, sure must be set; else the error is removal-unconfirmed, and tells the
	// consequences.
	Remove(ctx context.Context, name string, sure bool) error

	// Promote makes a member a voter.
	Promote(ctx context.Context, name string) error

	// Transfer hands the leadership to a member; "" is the one with the newest log.
	Transfer(ctx context.Context, name string) error

	// Stop asks the process to stop this node in order, as SIGTERM does. It does not wait.
	Stop()
}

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
	Redis   string `json:"redis"`   // for Redis clients
	Classic string `json:"classic"` // for classic clients
	HTTP    string `json:"http"`    // for probes and metrics
	Version string `json:"version"`
	// Level is the cluster's level in the node's state, NewestLevel the highest one that
	// its version knows; see fsm.NewestLevel.
	Level       uint64 `json:"level"`
	NewestLevel uint64 `json:"newest_level"`
	DiskFull    bool   `json:"disk_full"` // no room for the next segment of its log
	// Displaced means that another node answers at its address, as after a start with an empty data directory.
	Displaced bool `json:"displaced,omitempty"`
	// BusyMillis is how long it has been applying its current log entry; 0 for less than a second.
	BusyMillis int64 `json:"busy_ms"`
	Usage
	SnapshotTime int64 `json:"snapshot_time"` // of its newest snapshot, Unix seconds; 0 for none
	BackupTime   int64 `json:"backup_time"`   // of the last backup that a client got from it, Unix seconds; 0 for none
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
	DataBytes    int64          `json:"data_bytes"`     // of keys and values, the estimate that maxmemory limits
	Batches      uint64         `json:"batches"`        // batches proposed by this node
	Entries      uint64         `json:"entries"`        // entries applied by this node
	Resent       uint64         `json:"batches_resent"` // batches that this node sent more than once
	LeaderChange uint64         `json:"leader_changes"` // leaders seen since the start
	Link         *LinkStatus    `json:"link,omitempty"` // nil unless the cluster follows a primary
	Feed         FeedStatus     `json:"feed"`

	// These are only for INFO.
	ExpiringHashes [fsm.Databases]int `json:"-"` // by database, the hashes with fields that expire
	ExpiredFields  uint64             `json:"-"`
}
