package backend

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
var ErrFull = fmt.Errorf("no disk space for the log: %w", ErrNoLeader)

// ErrUnknown means that a write was proposed, and that its outcome could not be learned in
// time. The client's connection must be closed without a reply: any reply might be wrong.
var ErrUnknown = errors.New("outcome unknown")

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
	// get fewer replies, or none: its other commands were not applied. One that MayRead
	// may be answered without an entry.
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

	// Listen has wake called whenever a client in a blocking command should look at its place, or try again. The number
	// is that of its wait; see fsm.Group.AddWait. Wake must not block.
	Listen(number uint64, db int, w fsm.Wait, wake func()) Place

	// Level returns the cluster's level, as this node's state has it.
	Level() uint64
}

// A Place is where a blocked client hears from the state.
type Place interface {
	// Served returns the reply that the state has for the client, and the index of its entry. That is 0 if there is none yet.
	Served() (reply resp.Value, index uint64)
	// Stale reports whether that reply is so old that a later entry may have returned its element.
	Stale() bool
	// Returned reports whether this node has applied such an entry.
	Returned() bool
	// Watch follows each attempt that has found nothing. InState says that the client waits in the state. Otherwise it is
	// woken when this node's own state has something for it.
	Watch(inState bool)
	// Behind reports whether this node applies the log too late for either.
	Behind() bool
	// Leave gives the place up.
	Leave()
}

// Cluster is what a node knows of itself and the other members.
type Cluster interface {
	// Leads reports whether this node is the leader, as far as it knows.
	Leads() bool

	// HasLeader reports whether it knows of any.
	HasLeader() bool

	// Leader returns the leader, and waits a short time for one.
	Leader(ctx context.Context) (Member, error)

	// Trouble says in a sentence why commands get ErrNoLeader.
	Trouble() string

	// Status describes this node, without asking others.
	Status() Status

	// Members asks all members to describe themselves.
	Members(ctx context.Context) []Member

	// Size returns the number of members, without asking them.
	Size() int

	// Report describes this node and all members, and says what is wrong.
	Report(ctx context.Context) ClusterStatus

	// Ask sends a question to the servers of all other members (Server.Answer), and returns
	// the answers that come before ctx ends, and nil for each member that gives none but may be running.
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

	// RestoreBackup replaces the state of all nodes by a backup, after checking all of it. If there
	// are keys already, it is refused without Force. Clients may write meanwhile; what they
	// write before the end is replaced, too.
	RestoreBackup(ctx context.Context, f io.ReadSeeker, o RestoreOptions) (Restored, error)

	// PrepareLink returns a link that an operator has asked for as the log is to record it.
	PrepareLink(ctx context.Context, l fsm.Link) (fsm.Link, error)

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

// Reached reports whether the cluster has a level. A node that has just started does not know,
// and first waits for its state.
func Reached(ctx context.Context, node Data, level uint64) bool {
	if node.Level() < level {
		_, _ = node.CatchUp(ctx, true) // without a leader, the level that is known has to do
	}
	for polls := 0; node.Level() == 0 && level > 0 && polls < 40 && ctx.Err() == nil; polls++ { // a new cluster is about to raise it
		time.Sleep(50 * time.Millisecond)
	}
	return node.Level() >= level
}

// A Spooled is a backup in a file from Scratch. A restore empties it once all of it is in the log, so that the new
// data can have its disk space.
type Spooled struct{ *os.File }
