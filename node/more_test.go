package node

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"
)

// TestMoreEntries fills up a message that has room for more small entries than raft reads for
// one, and leaves alone one of a term in which the node does not lead.
func TestMoreEntries(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, nil)
	a := c.members[0]
	first := a.raft.LastIndex() + 1
	fill(t, a, 200)
	message := func(term uint64) *raft.AppendEntriesRequest {
		q := &raft.AppendEntriesRequest{Term: term, PrevLogEntry: first - 1}
		for i := range uint64(fewEntries) {
			e := new(raft.Log)
			if err := a.dir.Log().GetLog(first+i, e); err != nil {
				t.Fatal(err)
			}
			q.Entries = append(q.Entries, e)
		}
		return q
	}
	q := message(a.raft.CurrentTerm())
	a.moreEntries(q)
	if n := uint64(len(q.Entries)); n != a.raft.LastIndex()-first+1 {
		t.Errorf("%d entries, of %d to %d", n, first, a.raft.LastIndex())
	}
	for i, e := range q.Entries {
		if e.Index != first+uint64(i) {
			t.Fatalf("entry %d stands at %d", e.Index, i)
		}
	}
	if q = message(a.raft.CurrentTerm() - 1); len(q.Entries) == fewEntries {
		a.moreEntries(q)
	}
	if len(q.Entries) != fewEntries {
		t.Errorf("%d entries in a message of an earlier term", len(q.Entries))
	}
	bytes := string(make([]byte, 300<<10))
	from := a.raft.LastIndex() + 1
	for range fewEntries + 10 {
		a.must("SET", "k", bytes)
	}
	first = from
	q = message(a.raft.CurrentTerm())
	bound(q)
	if n := len(q.Entries); n != 3 {
		t.Errorf("%d entries of 300 KB", n)
	}
	if a.moreEntries(q); len(q.Entries) != 3 {
		t.Errorf("then %d", len(q.Entries))
	}
}

// TestSnapshotAgain has a snapshot fail, and then no more: on a disk that has room for it the next is
// tried after a short pause, before clients have filled the disk with the log.
func TestSnapshotAgain(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, nil)
	a := c.members[0]
	s := *a.snapshots // for the node's own none is due
	s.least = 10_000
	dir := filepath.Join(a.cfg.DataDir, "snapshots")
	if err := os.Rename(dir, dir+".away"); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(dir, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for range 20 {
		a.must("SET", "k", string(make([]byte, 1000)))
	}
	s.takeIfDue()
	if failed := a.metric(`trivet_snapshots_total{result="failed"}`); failed != "1" {
		t.Fatalf("%s snapshots have failed", failed)
	}
	if err := errors.Join(os.Remove(dir), os.Rename(dir+".away", dir)); err != nil {
		t.Fatal(err)
	}
	s.failed = s.failed.Add(-failedPause)
	if s.takeIfDue(); a.dir.NewestSnapshot().Index == 0 {
		t.Error("no snapshot is tried again")
	}
}

// TestSnapshotLimit has a large snapshot, and then little data: a small log is worth a snapshot again,
// as the next start would have to apply all of it.
func TestSnapshotLimit(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, func(conf *Config) { conf.SnapshotBytes = "10000" })
	a := c.members[0]
	a.must("SET", "large", string(make([]byte, 300_000)))
	until(t, "a snapshot", func() bool {
		a.must("SET", "log", string(make([]byte, 1000))) // the first may have come before the large value was applied
		list, err := a.dir.Snapshots().List()
		return err == nil && len(list) > 0 && list[0].Size > 300_000
	})
	if limit := a.snapshots.limit(); limit < 300_000 {
		t.Errorf("a state of 300 KB is stored for a log of %d bytes", limit)
	}
	a.must("DEL", "large")
	if limit := a.snapshots.limit(); limit != 10_000 {
		t.Errorf("an empty state is stored for a log of %d bytes", limit)
	}
}
