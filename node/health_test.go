package node

import (
	"errors"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/trivetdb/trivet/node/internal/consensus"
	"github.com/trivetdb/trivet/node/internal/health"
)

// renewed waits until the node asks to be started anew, and does that. Between is
// called before the old one is stopped.
func (m *member) renewed(t *testing.T, between func()) (err error) {
	t.Helper()
	select {
	case err = <-m.Fatal():
		if !errors.Is(err, ErrRenew) {
			t.Fatal(err)
		}
		t.Log(err)
	case <-time.After(patience):
		t.Fatal("the node goes on")
	}
	between()
	m.kill()
	m.start()
	return err
}

// unready waits until the node is not ready for a reason.
func (m *member) unready(t *testing.T, why string) {
	t.Helper()
	until(t, "not ready: "+why, func() bool {
		code, body := m.ready()
		return code == http.StatusServiceUnavailable && strings.Contains(body, why)
	})
}

// TestDiskHangs has a leader's disk answer no more: another leads within seconds,
// and the node says what is wrong with it and is started anew.
func TestDiskHangs(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		leader := c.settled()
		other := c.others(leader)[0]
		other.must("SET", "k", "v")
		leader.machine.FreezeDisk(time.Hour)
		began := time.Now()
		go leader.client().Set(t.Context(), "k", "w", 0) // its sync does not end
		leader.unready(t, "a disk write has been hanging")
		other.must("SET", "k", "x")
		took(t, "the next write", began, consensus.DiskTimeout, consensus.DiskTimeout+2*time.Second)
		leader.renewed(t, func() { leader.machine.FreezeDisk(0) })
		c.settled()
		c.sameState()
	})
}

// TestDiskSlow has a leader's disk take much longer than the others', and longer than a
// heartbeat timeout, under steady writes: another leads, and no write is refused.
func TestDiskSlow(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		leader := c.settled()
		leader.machine.SlowDisk(5 * health.SlowSync)
		began := time.Now()
		conn := c.others(leader)[0].client()
		until(t, "another leader", func() bool {
			if err := conn.Incr(t.Context(), "k").Err(); err != nil {
				t.Fatal(err)
			}
			return !leader.Leads()
		})
		took(t, "the change of leader", began, 0, 10*time.Second)
		leader.machine.SlowDisk(0)
		c.settled()
		c.sameState()
	})
}

// TestTermNotSaved has a follower's disk fail, and then another lead: where raft
// panicked, the node is started anew.
func TestTermNotSaved(t *testing.T) {
	t.Parallel()
	of, change := disks()
	c := startCluster(t, 3, change)
	leader := c.settled()
	ill := c.others(leader)[0]
	of[ill.conf.Name].Release(syscall.EIO)
	leader.must("SET", "k", "v")
	until(t, "its log cannot be stored", func() bool { return ill.dir.Fault() != nil })
	leader.kill()
	ill.renewed(t, func() { of[ill.conf.Name].Release(nil) })
	leader.start()
	c.settled()
	c.sameState()
}

// TestNoProgress has a follower's disk hang. It still answers heartbeats, but is not ready, and is
// restarted because it applies nothing.
func TestNoProgress(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		leader := c.settled()
		stuck := c.others(leader)[0]
		stuck.machine.FreezeDisk(time.Hour)
		leader.must("SET", "k", "v")
		stuck.unready(t, "a disk write has been hanging")
		if why := stuck.renewed(t, func() { stuck.machine.FreezeDisk(0) }); !strings.Contains(why.Error(), "nothing was applied for") {
			t.Errorf("restarted for: %v", why)
		}
		until(t, "it is ready", func() bool { code, _ := stuck.ready(); return code == http.StatusOK })
		c.sameState()
	})
}
