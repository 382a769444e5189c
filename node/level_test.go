package node

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/backup"
	"github.com/trivetdb/trivet/node/internal/membership"
	"github.com/trivetdb/trivet/node/internal/peer"
)

// old makes a node one of a version that knows no level but 0.
func old(conf *Config) { conf.unknownLevels = fsm.NewestLevel }

// raised waits until all nodes that run hold the newest level.
func (c *cluster) raised() {
	c.t.Helper()
	until(c.t, "the newest level", func() bool {
		for _, m := range c.members {
			if m.Node != nil && m.Level() != fsm.NewestLevel {
				return false
			}
		}
		return true
	})
}

// A notes is a log that tests read.
type notes struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (n *notes) Write(p []byte) (int, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.b.Write(p)
}

func (n *notes) has(part string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return strings.Contains(n.b.String(), part)
}

// TestLevelWaitsForAll raises the level once the last of three nodes is upgraded.
func TestLevelWaitsForAll(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		late := c.members[1]
		old(&late.conf)
		c.start()
		leader := c.settled()
		never(t, "raised before all know the level", time.Second, func() bool { return leader.Level() > 0 })
		for _, m := range leader.Members(t.Context()) {
			if want := m.Name != late.conf.Name; (m.NewestLevel == fsm.NewestLevel) != want {
				t.Errorf("%s says that it knows level %d", m.Name, m.NewestLevel)
			}
		}
		for _, line := range []string{"level:0", fmt.Sprintf("newest_level:%d", fsm.NewestLevel), "name=b,version=dev,level=0,newest_level=0"} {
			until(t, "the leader's INFO has "+line, func() bool { return strings.Contains(fmt.Sprint(c.settled().must("INFO", "raft")), line+"\r\n") })
		}
		late.stop()
		late.conf.unknownLevels = 0
		late.start()
		c.settled()
		c.raised()
	})
}

// TestLevelHeldBack holds the level back on one node. Once the level was raised, a
// hold has no effect but a warning.
func TestLevelHeldBack(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		holder := c.members[2]
		holder.conf.MaxLevel = "0"
		c.start()
		leader := c.settled()
		never(t, "raised past the hold", time.Second, func() bool { return leader.Level() > 0 })
		if got := holder.status.self().NewestLevel; got != 0 {
			t.Errorf("the node that holds back says that it knows level %d", got)
		}
		holder.stop()
		holder.conf.MaxLevel = ""
		holder.start()
		c.settled()
		c.raised()

		log := &notes{}
		holder.stop()
		holder.conf.MaxLevel, holder.conf.Log = "0", slog.New(slog.NewTextHandler(log, nil))
		holder.start()
		c.settled()
		c.raised()
		until(t, "a warning", func() bool { return log.has("max-level is below the cluster's level") })
		if got := holder.status.self().NewestLevel; got != fsm.NewestLevel {
			t.Errorf("at level %d the node says that it knows level %d", fsm.NewestLevel, got)
		}
		until(t, "the node is ready", func() bool { code, _ := holder.ready(); return code == http.StatusOK })
		holder.must("SET", "k", "v")
		c.sameState()
	})
}

// TestBackupAboveLevel refuses a backup that members of an older version could not read,
// until they are upgraded.
func TestBackupAboveLevel(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		late := c.members[1]
		old(&late.conf)
		c.start()
		leader := c.settled()
		head, err := backup.Header{}.Append(nil)
		if err != nil {
			t.Fatal(err)
		}
		b := bytes.NewBuffer(head)
		if err := fsm.NewStateAt(fsm.NewestLevel).Freeze().Encode(b); err != nil {
			t.Fatal(err)
		}
		_, err = leader.Restore(t.Context(), bytes.NewReader(b.Bytes()), true)
		if want := fmt.Sprintf("the backup is of level %d, and this cluster has level 0", fsm.NewestLevel); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		late.stop()
		late.conf.unknownLevels = 0
		late.start()
		c.raised()
		if _, err := c.settled().Restore(t.Context(), bytes.NewReader(b.Bytes()), true); err != nil {
			t.Errorf("at the newest level: %v", err)
		}
	})
}

// TestMaxLevel refuses what is no level, beside other faults.
func TestMaxLevel(t *testing.T) {
	for value, sound := range map[string]bool{"": true, "0": true, "1": true, "99": true, "-1": false, "x": false, "1.5": false} {
		err := (&Config{Name: "a b", BootstrapExpect: 1, PeerSecret: testSecret, MaxLevel: value}).Validate()
		if err == nil || strings.Contains(err.Error(), "max-level") == sound || !strings.Contains(err.Error(), "name") {
			t.Errorf("max-level %q: %v", value, err)
		}
	}
}

// TestTooOldToJoin refuses a node that does not know the cluster's level, through a
// follower and through the leader. Once it is upgraded it joins.
func TestTooOldToJoin(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		c.raised()
		leader := c.settled()
		_, err := peer.CallJSON[membership.JoinReply](t.Context(), c.others(leader)[0].links.call, leader.addresses.peer, peer.CallJoin,
			membership.JoinRequest{ID: "x-0123456789abcdef", Peer: "x:1"}) // what versions without levels send
		want := fmt.Sprintf("the cluster's level is %d, and x knows levels up to 0 only: upgrade it", fsm.NewestLevel)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		late, log := c.add(old), &notes{}
		late.conf.Log = slog.New(slog.NewTextHandler(log, nil))
		late.start()
		until(t, "the node says why it is not ready", func() bool {
			code, body := late.ready()
			return code == http.StatusServiceUnavailable && strings.Contains(body, "and d knows levels up to 0 only: upgrade it")
		})
		if !log.has("knows levels up to 0 only") {
			t.Error("its log does not say why it cannot join")
		}
		never(t, "it became a member", time.Second, func() bool { return len(leader.group.Members()) != 3 })
		late.stop()
		late.conf.unknownLevels = 0
		late.start()
		until(t, "it votes", func() bool { return late.status.self().Voter })
		c.raised()
		if code, body := late.ready(); strings.Contains(body, "upgrade") {
			t.Errorf("once it has joined: %d %s", code, body)
		}
	})
}

// TestTooOldToStart starts members again that do not know the level of their data:
// of one the log has the level, of one that joined late the snapshot.
func TestTooOldToStart(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 1, nil)
		c.raised()
		first := c.members[0]
		first.must("SET", "k", "v")
		if err := first.replica.Compact(); err != nil {
			t.Fatal(err)
		}
		late := c.add(func(*Config) {})
		late.start()
		until(t, "it votes", func() bool { return late.status.self().Voter })
		c.raised()
		for _, m := range []*member{late, first} {
			m.kill()
			c.net.HealAll()
			conf := m.conf
			conf.Version = "0.0.1"
			old(&conf)
			n, err := m.open(conf)
			if err == nil {
				n.Kill()
				t.Fatalf("%s started", m.host)
			}
			want := fmt.Sprintf("is at cluster level %d, and this version, 0.0.1, knows levels up to 0 only", fsm.NewestLevel)
			if !errors.Is(err, fsm.ErrNewer) || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "dev") {
				t.Errorf("%s: got %v, want %q", m.host, err, want)
			}
			m.start()
			c.leaderOf(c.members...)
		}
		first.must("SET", "k", "w")
		c.sameState()
	})
}

// TestNewCommandsAfterStart sends a command of the newest level to nodes that have just started. None of
// them says that it does not know the command, though its state is not back yet.
func TestNewCommandsAfterStart(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		c.settled()
		for _, m := range c.members {
			m.kill()
		}
		var asked sync.WaitGroup
		for _, m := range c.members {
			m.start()
			client := m.client()
			asked.Go(func() {
				if err := client.Do(t.Context(), "QUEUE", "ADD", "q", "job").Err(); err != nil {
					t.Errorf("%s: %v", m.conf.Name, err)
				}
			})
		}
		asked.Wait()
	})
}

// TestNewCommandsInNewCluster sends such a command before the cluster has raised its level for the first time.
func TestNewCommandsInNewCluster(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		c.start()
		if err := c.members[0].client().Do(t.Context(), "QUEUE", "ADD", "q", "job").Err(); err != nil {
			t.Error(err)
		}
	})
}

// TestPeerWithoutIntroduction admits release f45931dc at the one level that no older release has, and
// while the node is joining.
func TestPeerWithoutIntroduction(t *testing.T) {
	t.Parallel()
	for level, want := range map[uint64]string{0: "", 3: "too old for a rolling upgrade", 4: "too old for a rolling upgrade", 5: "", 6: "upgrade that node"} {
		simulate(t, func(t *testing.T) {
			m := newCluster(t, 1, func(conf *Config) { conf.MaxLevel = fmt.Sprint(level) }).members[0]
			m.start()
			until(t, "the level is saved", func() bool { saved, _, _ := m.dir.Level(); return saved == level })
			if err := m.links.recognize(nil); (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("at level %d: %v", level, err)
			}
		})
	}
}
