package consensus

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/store"
)

// A StateMachine is what the log is applied to. Level may be called at any time. The other
// methods are called by one goroutine at a time, in the order of the log.
type StateMachine interface {
	// MakeRoom comes before Apply, and may wait until the disk has space for what the entry writes. Only during
	// the call can checkpoint be used, which takes a snapshot at once.
	MakeRoom(index uint64, checkpoint func() error)
	// Apply applies a committed entry that is durable on this node. On the node that proposed
	// the entry, Propose returns the result.
	Apply(index uint64, data []byte) any
	// SetMembers applies a committed change of the members.
	SetMembers(index uint64, members []peer.Member)
	// Fail says that a committed entry cannot be applied, so no later one may be either.
	Fail(error)
	// Snapshot must be quick, since nothing is applied meanwhile.
	Snapshot() (Snapshot, error)
	// Restore replaces the state by what a Snapshot wrote.
	Restore(io.Reader) error
}

// A Snapshot is a frozen state on its way to the disk. Its methods run beside Apply.
type Snapshot interface {
	Write(io.Writer) error
	Saved()   // called if what was written is durable, and is what the next start loads
	Release() // always called last
}

// An adapter lets Raft drive a StateMachine.
type adapter struct {
	machine StateMachine
	dir     *store.Dir
	backlog *backlog
	replay  *replayQueue
	// committed hears of each command. It is nil for a replay that goes beyond what is committed.
	committed func(*raft.Log)

	checkpoints checkpointer
	checkpoint  func() error // checkpoints.save, kept so that no entry allocates it
}

func newAdapter(m StateMachine, dir *store.Dir, b *backlog, replay *replayQueue) *adapter {
	a := &adapter{machine: m, dir: dir, backlog: b, replay: replay, checkpoints: checkpointer{machine: m, dir: dir}}
	a.checkpoint = a.checkpoints.save
	return a
}

// Apply implements raft.FSM. A leader's log may still be syncing the entry; see
// store.Dir.DeferSyncs.
func (a *adapter) Apply(l *raft.Log) any {
	defer a.replay.applied(l.Index)
	if err := a.dir.Durable(l.Index); err != nil {
		err = fmt.Errorf("log entry %d: %w", l.Index, err)
		a.machine.Fail(err)
		return err
	}
	if a.committed != nil {
		a.committed(l)
	}
	a.backlog.begin(l.Index)
	defer a.backlog.end(l.Index)
	a.machine.MakeRoom(l.Index, a.checkpoint)
	a.checkpoints.applied(l)
	return a.machine.Apply(l.Index, l.Data)
}

// StoreConfiguration implements raft.ConfigurationStore.
func (a *adapter) StoreConfiguration(index uint64, c raft.Configuration) {
	a.checkpoints.configured(index, c)
	a.machine.SetMembers(index, membersOf(c.Servers))
}

// Restore implements raft.FSM.
func (a *adapter) Restore(r io.ReadCloser) error {
	defer r.Close()
	a.checkpoints.restored()
	return a.machine.Restore(r)
}

// Snapshot implements raft.FSM.
func (a *adapter) Snapshot() (raft.FSMSnapshot, error) {
	s, err := a.machine.Snapshot()
	if err != nil {
		return nil, err
	}
	return persister{s, a.dir.NewestSnapshot}, nil
}

type persister struct {
	Snapshot
	newest func() raft.SnapshotMeta
}

// Persist implements raft.FSMSnapshot.
func (p persister) Persist(sink raft.SnapshotSink) error {
	if err := p.Write(sink); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	if err := sink.Close(); err != nil {
		return err
	}
	// Snapshots of one index are ordered by the wall clock. If that has gone back, the next start loads the
	// previous one, and needs its segments.
	if p.newest().ID == sink.ID() {
		p.Saved()
	}
	return nil
}

// ErrNothingNew means that no snapshot was taken because nothing has been applied.
var ErrNothingNew = raft.ErrNothingNewToSnapshot

// ErrTooEarly means that no snapshot was taken because a committed change of the members is not applied yet.
var ErrTooEarly = errors.New("a change of the members has yet to be applied; try again")

// Snapshot takes a snapshot and cuts the log behind it, keeping the last trailing entries.
func (g *Group) Snapshot(trailing uint64) error {
	if err := g.timeouts.reload(g.raft, func(c *raft.ReloadableConfig) { c.TrailingLogs = trailing }); err != nil {
		return fmt.Errorf("raft refused its configuration: %w", err)
	}
	err := g.raft.Snapshot().Error()
	if err != nil && strings.HasPrefix(err.Error(), "cannot take snapshot now") { // Raft has no value for it
		return ErrTooEarly
	}
	return err
}

// Recover makes this node the only voter. It applies the whole log to m, which is thrown away
// afterwards, and saves the result as a snapshot. It runs before Open.
func Recover(cfg Config, m StateMachine) error {
	if err := cfg.Dir.StateDamage(); err != nil {
		return fmt.Errorf("this node's data is damaged, so recover another node or restore a backup: %w", err)
	}
	self := raft.Server{ID: cfg.Dir.RaftID(), Address: raft.ServerAddress(cfg.Addr)}
	_, encoder := raft.NewInmemTransport(self.Address) // it only encodes addresses
	return raft.RecoverCluster(raftConfig(cfg), newAdapter(m, cfg.Dir, &backlog{}, newReplayQueue()), cfg.Dir.Log(), cfg.Dir.Stable(), cfg.Dir.Snapshots(),
		encoder, raft.Configuration{Servers: []raft.Server{self}})
}

// StoredMembers returns the newest configuration in the data directory. It runs before Open.
func StoredMembers(cfg Config) ([]peer.Member, error) {
	conf := raftConfig(cfg)
	conf.NoSnapshotRestoreOnStart = true // so no state machine is needed
	_, encoder := raft.NewInmemTransport(raft.ServerAddress(cfg.Addr))
	stored, err := raft.GetConfiguration(conf, nil, cfg.Dir.Log(), cfg.Dir.Stable(), cfg.Dir.Snapshots(), encoder)
	return membersOf(stored.Servers), err
}
