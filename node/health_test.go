package node

import (
	"errors"
	"log/slog"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/trivetdb/trivet/node/store/faulty"
)

// renewed waits until the node asks to be started anew, and does that. Between is
// called before the old one is stopped.
func (m *member) renewed(t *testing.T, between func()) {
	t.Helper()
	select {
	case err := <-m.Fatal():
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
}

// unready waits until the node is not ready for a reason.
func (m *member) unready(t *testing.T, why string) {
	t.Helper()
	until(t, "not ready: "+why, func() bool {
		code, body := m.ready()
		return code == http.StatusServiceUnavailable && strings.Contains(body, why)
	})
}

// onDisks gives each of three nodes a disk of its own.
func onDisks(t *testing.T, changes ...func(*Config)) (*cluster, map[*member]*faulty.Disk) {
	of, change := disks()
	c := startCluster(t, 3, func(conf *Config) {
		change(conf)
		for _, change := range changes {
			change(conf)
		}
	})
	all := map[*member]*faulty.Disk{}
	for _, m := range c.members {
		all[m] = of[m.conf.Name]
	}
	return c, all
}

// TestDiskHangs has a leader's disk answer no more: another leads within seconds,
// and the node says what is wrong with it and is started anew.
func TestDiskHangs(t *testing.T) {
	t.Parallel()
	c, disks := onDisks(t)
	leader := c.settled()
	other := c.others(leader)[0]
	other.must("SET", "k", "v")
	disks[leader].Hold()
	began := time.Now()
	go leader.client().Set(t.Context(), "k", "w", 0) // its sync does not end
	leader.unready(t, "the disk has not stored")
	until(t, "a write", func() bool { return other.client().Set(t.Context(), "k", "x", 0).Err() == nil })
	t.Logf("writes go on after %v", time.Since(began))
	leader.renewed(t, func() { disks[leader].Release(nil) }) // else raft would not stop; a process does
	c.settled()
	c.sameState()
}

// TestDiskSlow has a leader's disk take much longer than the others', and longer than a
// heartbeat timeout, under steady writes: another leads, and no write is refused.
func TestDiskSlow(t *testing.T) {
	t.Parallel()
	c, disks := onDisks(t, quickElections)
	leader := c.settled()
	disks[leader].Delay(5 * slowSync)
	began := time.Now()
	conn := c.others(leader)[0].client()
	until(t, "another leader", func() bool {
		if err := conn.Incr(t.Context(), "k").Err(); err != nil {
			t.Fatal(err)
		}
		return !leader.Leads()
	})
	t.Logf("another leads after %v", time.Since(began))
	disks[leader].Delay(0)
	c.settled()
	c.sameState()
}

// TestDiskSlowAgain has the first handover of a slow leader fail. It tries again soon: only a
// handover that has happened is followed by the long pause.
func TestDiskSlowAgain(t *testing.T) {
	t.Parallel()
	log := newRecord()
	c, disks := onDisks(t, func(conf *Config) { conf.Log = slog.New(log) })
	leader := c.settled()
	conn := leader.client()
	write := func() {
		if err := conn.Incr(t.Context(), "k").Err(); err != nil {
			t.Fatal(err)
		}
	}
	leader.membership.transferring.Lock() // as during an operator's transfer
	disks[leader].Delay(5 * slowSync)
	until(t, "a handover fails", func() bool { write(); return log.count("cannot hand the leadership over") > 0 })
	leader.membership.transferring.Unlock()
	if next := time.Until(*leader.health.nextHandover.Load()); next > slowRetry {
		t.Fatalf("the next try is in %v", next)
	}
	until(t, "another leader", func() bool { write(); return !leader.Leads() })
}

// TestTermNotSaved has a follower's disk fail, and then another lead: where raft
// panicked, the node is started anew.
func TestTermNotSaved(t *testing.T) {
	t.Parallel()
	c, disks := onDisks(t)
	leader := c.settled()
	ill := c.others(leader)[0]
	disks[ill].Release(syscall.EIO)
	leader.must("SET", "k", "v")
	until(t, "its log cannot be stored", func() bool { return ill.dir.Fault() != nil })
	leader.kill()
	ill.renewed(t, func() { disks[ill].Release(nil) })
	leader.start()
	c.settled()
	c.sameState()
}

// TestCandidateWithLeader has a node stand for election that hears from its leader
// meanwhile, and never again: it forgets that leader.
func TestCandidateWithLeader(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, nil)
	leader := c.settled()
	m := c.others(leader)[0]
	c.isolate(m)
	pass := func(command any) {
		m.trans.intake.pass(raft.RPC{Command: command, RespChan: make(chan raft.RPCResponse, 1)})
	}
	until(t, "a candidate with a leader", func() bool {
		pass(leader.timeoutNow())
		header := leader.timeoutNow().RPCHeader
		for range 10 {
			pass(&raft.AppendEntriesRequest{RPCHeader: header, Term: m.raft.CurrentTerm()})
			if _, id := m.raft.LeaderWithID(); id == leader.id && m.raft.State() == raft.Candidate {
				return true
			}
		}
		return false
	})
	until(t, "it has no leader", func() bool { _, id := m.raft.LeaderWithID(); return id == "" })
	c.net.HealAll()
	c.settled()
	c.sameState()
}

// TestNoProgress has a follower hear nothing of its leader but heartbeats. It is not
// ready, says so, and is started anew.
func TestNoProgress(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, nil)
	leader := c.settled()
	deaf := c.others(leader)[0]
	deaf.trans.intake.close()
	leader.must("SET", "k", "v")
	deaf.unready(t, "nothing was applied for")
	deaf.renewed(t, func() {})
	until(t, "it is ready", func() bool { code, _ := deaf.ready(); return code == http.StatusOK })
	c.sameState()
}

// TestPulse checks that time in which nobody looked counts little.
func TestPulse(t *testing.T) {
	p := pulse{last: time.Now().Add(-time.Hour)}
	p.look(1, true, true, true, false)
	p.look(1, true, true, true, false)
	if stalled, refused, faulty := p.get(); stalled > 3*watchPeriod || refused > 3*watchPeriod || faulty > 3*watchPeriod {
		t.Errorf("%v, %v, %v after an hour of sleep", stalled, refused, faulty)
	}
	p.look(1, false, false, false, false)
	if stalled, refused, faulty := p.get(); stalled+refused+faulty != 0 {
		t.Errorf("%v, %v, %v while all is well", stalled, refused, faulty)
	}
}

// TestPulseFull has a node without room fall behind for long: it is not ready, and it is
// not started anew before it had time to catch up with room.
func TestPulseFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := pulse{last: time.Now()}
		watch := func(d time.Duration, full bool) {
			for range d / watchPeriod {
				time.Sleep(watchPeriod)
				p.look(1, true, false, true, full)
			}
		}
		watch(2*renewTime, true)
		if stalled, _, faulty := p.get(); stalled != stallTime || faulty != 0 {
			t.Errorf("without room: %v, %v", stalled, faulty)
		}
		watch(renewTime-stallTime, false)
		if stalled, _, faulty := p.get(); stalled != renewTime || faulty != renewTime-stallTime {
			t.Errorf("with room again: %v, %v", stalled, faulty)
		}
	})
}
