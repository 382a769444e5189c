package audit

import (
	"context"
	"log/slog"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/pressure"
)

// A Config is everything that an Auditor needs.
type Config struct {
	Self    string // this node's member ID
	Cluster Cluster
	Replica Replica
	Store   Store
	Views   *pressure.Views // may be nil
	Log     *slog.Logger

	Period   time.Duration // between comparisons of checksums; default 1 s
	Interval time.Duration // the least time between routine digests, and after a cancelled one; default 1 min
	PartKeys int           // how many keys a routine digest covers at most; default about a million
}

// Cluster is the Auditor's view of the other nodes. Its methods may be called concurrently.
type Cluster interface {
	// Members returns the newest configuration that this node knows.
	Members() []peer.Member
	// Leader returns the leader's ID, or "" if none is known.
	Leader() string
	// Rival returns the name of another node that leads although Members has no other voter, or "".
	Rival(ctx context.Context) string
	// Call delivers a request to Auditor.Serve at the member's address.
	Call(ctx context.Context, to peer.Member, request []byte) ([]byte, error)
	// Lead makes this node the leader.
	Lead(ctx context.Context) error
	// Yield transfers the leadership to a voter that has not diverged.
	Yield(ctx context.Context) error
	// Remove takes a member out of the cluster, and returns once a configuration without it is
	// committed, also if it was no member. It fails on a follower, and if the remaining voters
	// that answer are not a quorum.
	Remove(ctx context.Context, id string) error
}

// Replica is this node's copy of the data. Its methods may be called concurrently.
type Replica interface {
	// Locked calls f with exclusive access to the state, unless the state is unusable.
	Locked(f func(*fsm.State))
	// Quarantine sends the node's clients away, or admits them again. It must not block. The
	// node's other parts ask Auditor.Diverged.
	Quarantine(on bool)
	// Compact takes a snapshot and truncates the log, so that a new member starts from that
	// snapshot.
	Compact() error
	// Reseed sends a member a snapshot at an index or later, unless one is on its way. It fails on a follower.
	Reseed(id string, least uint64) error
	// Restart asks for a new process. It must not block.
	Restart(why error)
}

// Store keeps what has to survive a restart. Writes are durable when they return.
type Store interface {
	// Verdict returns what SetVerdict stored, or nil.
	Verdict() ([]byte, error)
	// SetVerdict stores the verdict; nil deletes it.
	SetVerdict(verdict []byte) error
	// SaveEvidence replaces earlier evidence with the verdict and the state.
	SaveEvidence(ctx context.Context, verdict []byte, state *fsm.Frozen) error
	// Discard makes the next start move all data, with the verdict, to the evidence, and
	// continue as a new member.
	Discard() error
	// MarkForked makes the next start keep the data as a backup, before Discard takes effect.
	MarkForked() error
	// StateDamage says why the node has started without its state, or returns nil.
	StateDamage() error
	// SnapshotIndex returns the index of the newest snapshot, even if that is damaged.
	SnapshotIndex() uint64
	// Evidence returns when the evidence was saved, or the zero time if there is none.
	Evidence() time.Time
	// DropEvidenceIfFull deletes the evidence if the node needs the disk space, and reports
	// whether it did.
	DropEvidenceIfFull() (bool, error)
}
