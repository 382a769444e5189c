package consensus

import (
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
