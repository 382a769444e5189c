package consensus

import (
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/trivetdb/trivet/node/internal/store"
)

// A checkpointer takes a snapshot between two entries, on the goroutine that applies them. Raft's own
// snapshots wait for that goroutine, so they cannot free the disk space that an entry waits for. Raft does
// not hear of a checkpoint and keeps its log, but it loads and sends whichever snapshot is the newest.
type checkpointer struct {
	machine StateMachine
	dir     *store.Dir
	at      raft.SnapshotMeta // where the state is: its index, its term and its members
}

func (c *checkpointer) applied(l *raft.Log) { c.at.Index, c.at.Term = l.Index, l.Term }

func (c *checkpointer) configured(index uint64, members raft.Configuration) {
	term, _ := storedLog{c.dir}.term(index)
	c.at = raft.SnapshotMeta{Index: index, Term: term, Configuration: members, ConfigurationIndex: index}
}

// restored is called when the newest snapshot is loaded.
func (c *checkpointer) restored() { c.at = c.dir.NewestSnapshot() }

func (c *checkpointer) save() error {
	at := &c.at
	if at.Term == 0 || at.ConfigurationIndex == 0 {
		return ErrNothingNew
	}
	s, err := c.machine.Snapshot()
	if err != nil {
		return err
	}
	defer s.Release()
	_, encoder := raft.NewInmemTransport("checkpoint") // it only encodes addresses
	sink, err := c.dir.Snapshots().Create(raft.SnapshotVersionMax, at.Index, at.Term, at.Configuration, at.ConfigurationIndex, encoder)
	if err != nil {
		return fmt.Errorf("create snapshot: %w", err)
	}
	return persister{s, c.dir.NewestSnapshot}.Persist(sink)
}
