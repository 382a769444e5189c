package node

import (
	"net/http"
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
			if code, _ := m.ready(); code == http.StatusOK && m.Status().Link == nil {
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

func TestIgnoredStandbyFlag(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 1, nil)
		m := c.settled()
		m.must("SET", "k", "v")
		m.stop()
		m.conf.StandbyOf = freeAddr(t)
		m.start()
		until(t, "the status says so", func() bool { return m.Status().IgnoredPrimary == m.conf.StandbyOf })
		m.must("DEL", "k")
		m.must("SET", "k", "v")
	})
}
