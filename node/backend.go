package node

import (
	"context"
	"io"
	"os"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/backup"
	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/server"
	"github.com/trivetdb/trivet/resp"
)

// A Node is the server.Backend of its sessions. Each method hands over to the part that does the work.

// Write implements server.Backend.
func (n *Node) Write(ctx context.Context, db int, g *fsm.Group) ([]resp.Value, uint64, error) {
	if n.external.standby.pending() || n.firstVoter.waits() {
		return nil, 0, server.ErrNoLeader
	}
	return n.replica.Write(ctx, db, g)
}

// Read implements server.Backend.
func (n *Node) Read(ctx context.Context, r fsm.Request, linearizable bool) (resp.Value, error) {
	return n.replica.Read(ctx, r, linearizable)
}

// CatchUp implements server.Backend.
func (n *Node) CatchUp(ctx context.Context, linearizable bool) (now int64, err error) {
	return n.replica.CatchUp(ctx, linearizable)
}

// Settle implements server.Backend.
func (n *Node) Settle(ctx context.Context) error { return n.replica.AwaitCurrent(ctx) }

// Listen implements server.Backend.
func (n *Node) Listen(number uint64, db int, w fsm.Wait, wake func()) server.Place {
	return n.replica.Blocked().Add(number, db, w, wake)
}

// HasLeader implements server.Backend.
func (n *Node) HasLeader() bool {
	leader, _ := n.group.Leaders().Current()
	return leader.ID != ""
}

// Level implements server.Backend.
func (n *Node) Level() uint64 { return n.replica.Level() }

// Leads implements server.Backend.
func (n *Node) Leads() bool { return n.group.Leads() }

// Leader implements server.Backend.
func (n *Node) Leader(ctx context.Context) (server.Member, error) { return n.status.leader(ctx) }

// Trouble implements server.Backend.
func (n *Node) Trouble() string { return n.status.trouble() }

// Status implements server.Backend.
func (n *Node) Status() server.Status { return n.status.local() }

// Members implements server.Backend.
func (n *Node) Members(ctx context.Context) []server.Member { return n.status.members(ctx) }

// Size implements server.Backend.
func (n *Node) Size() int { return len(n.group.Members()) }

// Report implements server.Backend.
func (n *Node) Report(ctx context.Context) server.ClusterStatus { return n.status.report(ctx) }

// Ask implements server.Backend.
func (n *Node) Ask(ctx context.Context, question []byte) (answers [][]byte) {
	return n.links.broadcast(ctx, n.group.Members(), question)
}

// Followers implements server.Backend.
func (n *Node) Followers(ctx context.Context, index uint64, enough int) int {
	return n.replica.AwaitFollowers(ctx, index, enough)
}

// Replicas implements server.Backend.
func (n *Node) Replicas() []server.Member { return n.status.connected() }

// Digest implements server.Backend.
func (n *Node) Digest() (uint64, string, error) { return n.replica.Digest() }

// Save implements server.Backend.
func (n *Node) Save(context.Context) error { return n.replica.Snapshot() }

// Backup implements server.Backend.
func (n *Node) Backup(ctx context.Context) (*fsm.Frozen, backup.Header, error) {
	return n.backups.take(ctx)
}

// BackedUp implements server.Backend.
func (n *Node) BackedUp(at time.Time) { n.backups.record(at) }

// Scratch implements server.Backend.
func (n *Node) Scratch() (*os.File, error) { return n.backups.scratch() }

// RestoreBackup implements server.Backend.
func (n *Node) RestoreBackup(ctx context.Context, f io.ReadSeeker, o backend.RestoreOptions) (backend.Restored, error) {
	how := restoreIfEmpty
	if o.Force {
		how = restoreForce
	}
	return n.backups.restore(ctx, f, how, n.external.policy, o.Users)
}

// PrepareLink implements server.Backend.
func (n *Node) PrepareLink(ctx context.Context, l fsm.Link) (fsm.Link, error) {
	return n.external.prepare(ctx, l)
}

// SaveAs implements server.Backend.
func (n *Node) SaveAs(ctx context.Context, name string) error { return n.backups.saveAs(ctx, name) }

// LoadFrom implements server.Backend.
func (n *Node) LoadFrom(ctx context.Context, name string, merge bool) (bool, error) {
	return n.backups.loadFrom(ctx, name, merge, n.external.policy)
}

// Remove implements server.Backend.
func (n *Node) Remove(ctx context.Context, name string, sure bool) error {
	return n.membership.Remove(ctx, name, sure)
}

// Promote implements server.Backend.
func (n *Node) Promote(ctx context.Context, name string) error {
	return n.membership.Promote(ctx, name)
}

// Transfer implements server.Backend.
func (n *Node) Transfer(ctx context.Context, name string) error {
	return n.membership.Transfer(ctx, name)
}

// Keep makes a voter the leader and its copy of the data the valid one, as RAFT KEEP does. Members
// that differ from it are replaced after Keep has returned.
func (n *Node) Keep(ctx context.Context, name string) error {
	m, err := n.membership.Find(name)
	if err != nil {
		return err
	}
	return n.auditor.Keep(ctx, m)
}
