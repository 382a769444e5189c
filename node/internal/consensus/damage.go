package consensus

import (
	"errors"
	"fmt"
	"io"

	"github.com/hashicorp/raft"

	"github.com/trivetdb/trivet/node/internal/peer"
)

// A node whose state is damaged runs Raft without one. It votes and stores entries, and leads only to pass on its
// log. The leader's snapshot goes past Raft, which would delete the entries behind it.

// ErrRepaired is why a node restarts that has received a snapshot in place of its damaged state.
var ErrRepaired = errors.New("the leader's snapshot has replaced the damaged data")

func (g *Group) damaged() bool { return g.cfg.Dir.StateDamage() != nil }

// noState is the StateMachine of a node whose state is damaged.
type noState struct{}

func (noState) MakeRoom(uint64, func() error)    {}
func (noState) Apply(uint64, []byte) any         { return nil }
func (noState) SetMembers(uint64, []peer.Member) {}
func (noState) Fail(error)                       {}
func (noState) Snapshot() (Snapshot, error)      { return nil, ErrNothingNew }
func (noState) Restore(io.Reader) error          { return errors.ErrUnsupported }

// SendSnapshot sends the newest snapshot to a member whose state is damaged. Raft sends one only for
// entries that a member lacks. It returns soon after the leadership ends.
func (g *Group) SendSnapshot(id string) error {
	term := g.Term()
	if !g.leadsIn(term) {
		return ErrNotLeader
	}
	member, ok := g.Member(id)
	if !ok {
		return errNoMember
	}
	if _, busy := g.out.installing.Load(raft.ServerID(id)); busy { // opening a snapshot reads all of it
		return ErrInstalling
	}
	meta, state, err := g.cfg.Dir.Snapshots().Open(g.cfg.Dir.NewestSnapshot().ID)
	if err != nil {
		return err
	}
	defer state.Close()
	q := raft.InstallSnapshotRequest{
		RPCHeader: g.header(), SnapshotVersion: meta.Version, Term: term, LastLogIndex: meta.Index, LastLogTerm: meta.Term, Size: meta.Size,
		Configuration: raft.EncodeConfiguration(meta.Configuration), ConfigurationIndex: meta.ConfigurationIndex,
	}
	return g.out.InstallSnapshot(raft.ServerID(id), raft.ServerAddress(member.Addr), &q, &raft.InstallSnapshotResponse{}, state)
}

// replaceState saves a snapshot in place of the damaged state, and has the node restarted.
func (g *Group) replaceState(q *raft.InstallSnapshotRequest, snapshot io.Reader) error {
	meta := raft.SnapshotMeta{
		Version: q.SnapshotVersion, Index: q.LastLogIndex, Term: q.LastLogTerm, Size: q.Size,
		Configuration: raft.DecodeConfiguration(q.Configuration), ConfigurationIndex: q.ConfigurationIndex,
	}
	if err := g.cfg.Dir.ReplaceSnapshot(meta, snapshot); err != nil {
		return fmt.Errorf("save the leader's snapshot: %w", err)
	}
	g.cfg.Log.Info("received a fresh copy from the leader, and deleted the damaged data", "index", q.LastLogIndex)
	g.in.abort(ErrRepaired)
	return nil
}
