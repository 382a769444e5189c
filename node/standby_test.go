package node

import (
	"net/http"
	"strings"
	"testing"
	"time"
)

// One write before the link is set up would keep a new standby from following.
func TestNewStandbyTakesNoWrite(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := newCluster(t, 3, func(conf *Config) { conf.StandbyOf = freeAddr(t) })
		for _, m := range c.members {
			m.start()
		}
		m := c.members[0]
		conn := m.client()
		for end := time.Now().Add(10 * time.Second); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
			if code, _ := m.ready(); code == http.StatusOK && m.replica.Link().Addr == "" {
				t.Fatal("the node is ready before the cluster is a standby")
			}
			if conn.Set(t.Context(), "k", "v", 0).Err() == nil {
				t.Fatal("a write is accepted")
			}
		}
		if code, body := m.ready(); code != http.StatusOK || m.Status().IgnoredPrimary != "" {
			t.Errorf("%s, %+v", body, m.Status())
		}
	})
}

// A cluster whose queues are empty may be in use. It knows that from its log, or from a snapshot.
func TestIgnoredStandbyFlag(t *testing.T) {
	t.Parallel()
	for _, last := range []string{"PING", "SAVE"} {
		t.Run(last, func(t *testing.T) {
			simulate(t, func(t *testing.T) {
				m := startCluster(t, 1, nil).settled()
				m.must("RPUSH", "jobs", "one")
				m.must("LPOP", "jobs")
				m.must(last)
				m.stop()
				m.conf.StandbyOf = freeAddr(t)
				m.start()
				until(t, "the status says so", func() bool { return m.Status().IgnoredPrimary == m.conf.StandbyOf })
				time.Sleep(5 * time.Second)
				m.must("SET", "k", "v")
			})
		})
	}
}

// Otherwise the cluster would turn read-only whenever that node is elected.
func TestStandbyFlagAtFollower(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		leader := c.settled()
		m := c.others(leader)[0]
		m.stop()
		m.conf.StandbyOf = freeAddr(t)
		m.start()
		until(t, "the cluster follows", func() bool { return leader.replica.Link().Addr == m.conf.StandbyOf })
		if err := leader.client().Do(t.Context(), "RAFT", "BACKUP").Err(); err == nil || !strings.HasPrefix(err.Error(), "LOADING") {
			t.Errorf("a backup before the first sync: %v", err)
		}
	})
}
