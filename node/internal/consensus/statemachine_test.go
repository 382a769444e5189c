package consensus

import (
	"errors"
	"io"
	"testing"

	"github.com/hashicorp/raft"
)

type savedSnapshot struct{ saved bool }

func (*savedSnapshot) Write(io.Writer) error { return nil }
func (s *savedSnapshot) Saved()              { s.saved = true }
func (*savedSnapshot) Release()              {}

// TestSavedOnlyIfNewest keeps a snapshot from freeing what a newer one, which the next start loads, refers to.
func TestSavedOnlyIfNewest(t *testing.T) {
	sink := &raft.DiscardSnapshotSink{}
	for newest, want := range map[string]bool{sink.ID(): true, "another": false} {
		s := &savedSnapshot{}
		p := persister{s, func() raft.SnapshotMeta { return raft.SnapshotMeta{ID: newest} }}
		if err := p.Persist(sink); err != nil || s.saved != want {
			t.Errorf("the newest is %q: saved = %t, %v", newest, s.saved, err)
		}
	}
}

// TestSnapshotTooEarly commits a change of the members just after the state was frozen. Raft then refuses the
// snapshot, with an error that only its text tells apart.
func TestSnapshotTooEarly(t *testing.T) {
	run(t, 3, func(t *testing.T, c *cluster) {
		leader, added := c.leader(), c.add()
		leader.journal.frozen.Store(new(func() {
			before := leader.CommitIndex()
			leader.raft.AddNonvoter(raft.ServerID(added.id), raft.ServerAddress(added.bed.Addr), 0, 0)
			until(t, "the change is committed", func() bool { return leader.CommitIndex() > before })
		}))
		if err := leader.Snapshot(1); !errors.Is(err, ErrTooEarly) {
			t.Errorf("got %v", err)
		}
		leader.journal.frozen.Store(nil)
		c.agree()
		leader.compact()
	})
}
