package node

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

// flip changes a bit of the node's log, which is stopped.
func (m *member) flip() {
	m.c.t.Helper()
	segments, err := filepath.Glob(filepath.Join(m.conf.DataDir, "wal", "*.wal"))
	if err != nil || len(segments) == 0 {
		m.c.t.Fatalf("segments of the log: %v, %v", segments, err)
	}
	b, err := os.ReadFile(segments[0])
	if err != nil {
		m.c.t.Fatal(err)
	}
	b[2000] ^= 4
	if err := os.WriteFile(segments[0], b, 0o600); err != nil {
		m.c.t.Fatal(err)
	}
}

// TestDamagedMember has one node of three find its log damaged at the start: it joins
// its cluster as a new member, by itself, and deletes what was damaged once it is whole.
func TestDamagedMember(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, nil)
	fill(t, c.members[0], 40)
	c.sameState()
	m := c.members[2]
	was := m.id()
	m.stop()
	m.flip()
	c.members[0].must("SET", "k", "v")
	m.start()
	if m.id() == was || len(m.dir.Aside()) != 1 {
		t.Fatalf("%s is still %s; set aside: %q", m.host, was, m.dir.Aside())
	}
	c.settled()
	if n := len(c.members[0].group.Members()); n != 3 {
		t.Errorf("%d members", n)
	}
	until(t, "the damaged data are deleted", func() bool { return len(m.dir.Aside()) == 0 })
	m.must("SET", "k", "w")
	c.sameState()
}

// TestDamagedAll has all nodes of a cluster find their logs damaged: they do not make
// an empty cluster of it, and what was set aside is there for people to look at.
func TestDamagedAll(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, nil)
	fill(t, c.members[0], 40)
	c.sameState()
	for _, m := range c.members {
		m.stop()
		m.flip()
	}
	for _, m := range c.members {
		m.start()
	}
	for _, m := range c.members {
		m.unready(t, "its data was damaged and has been set aside")
	}
	never(t, "a cluster without data", 3*time.Second, func() bool {
		for _, m := range c.members {
			if len(m.group.Members()) > 0 {
				return true
			}
		}
		return false
	})
	for _, m := range c.members {
		if segments, err := filepath.Glob(filepath.Join(m.dir.Aside()[0], "wal", "*.wal")); err != nil || len(segments) == 0 {
			t.Errorf("%s: no log is set aside: %v", m.host, err)
		}
	}
}
