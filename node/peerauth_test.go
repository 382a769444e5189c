package node

import (
	"errors"
	"io"
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/transport"
)

// withPassword configures a node on loopback that has a password, or "" for none, and no peer secret.
func withPassword(password string) func(*Config) {
	return func(conf *Config) { conf.PeerSecret, conf.Password, conf.onLoopback = "", password, true }
}

// admits reports whether the node's peer port answers a process that knows no secret.
func (m *member) admits(stranger *transport.Mux) bool {
	_, err := stranger.Link(m.addresses.peer).Call(m.c.t.Context(), []byte{peer.CallStatus})
	return err == nil
}

// awaitPorts waits until all peer ports are open or closed, and the other secrets are dropped.
func (c *cluster) awaitPorts(open bool) {
	c.t.Helper()
	stranger := c.guest(transport.Options{})
	for _, m := range c.members {
		if m.Node != nil {
			until(c.t, m.host+"'s peer port changes", func() bool { return m.admits(stranger) == open })
		}
	}
	stranger.Close()
	time.Sleep(3 * time.Second)
}

// writes checks that every running node can write, with its own password.
func (c *cluster) writes() {
	c.t.Helper()
	c.settled()
	for _, m := range c.members {
		if m.Node == nil {
			continue
		}
		conn := m.client(login("", m.conf.Password))
		if err := conn.Incr(c.t.Context(), "n").Err(); err != nil {
			c.t.Fatalf("%s: %v", m.host, err)
		}
		conn.Close()
	}
}

// restartEach restarts one node after another with a change, and writes in between.
func (c *cluster) restartEach(change func(*Config)) {
	c.t.Helper()
	for _, m := range c.members {
		m.stop()
		change(&m.conf)
		m.start()
		c.writes()
	}
}

// refusesNode starts a node that must not get in, and returns its log.
func (c *cluster) refusesNode(change func(*Config)) string {
	c.t.Helper()
	var log lockedBuffer
	m := c.add(change)
	m.conf.Log = slog.New(slog.NewTextHandler(&log, nil))
	m.start()
	never(c.t, "the node got in", 3*time.Second, func() bool { return m.membership.Joined() || len(m.gossip.Peers()) > 0 })
	m.stop()
	c.members = c.members[:len(c.members)-1]
	return log.String()
}

// admitsNode adds a node, and waits until it is a member.
func (c *cluster) admitsNode(change func(*Config)) *member {
	c.t.Helper()
	m := c.add(change)
	m.conf.DataDir += "-new" // refusesNode may have used this host
	m.start()
	until(c.t, "the new node joins", m.membership.Joined)
	return m
}

// TestPasswordClosesPeerPort checks that a new cluster is never open, not even while it forms or
// restarts.
func TestPasswordClosesPeerPort(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := newCluster(t, 3, withPassword("s3cret"))
		stranger := c.guest(transport.Options{})
		c.members[0].start()
		never(t, "a node that waits for the others is open", 2*time.Second, func() bool { return c.members[0].admits(stranger) })
		c.members[1].start()
		c.members[2].start()
		c.writes()
		for name, guest := range map[string]*transport.Mux{"no secret": stranger, "another secret": c.guest(transport.Options{}, foreignSecret)} {
			for _, m := range c.members {
				for what, call := range c.calls() {
					if reply, err := guest.Link(m.addresses.peer).Call(t.Context(), call); !errors.Is(err, transport.ErrNotSent) {
						t.Errorf("%s, %s at %s: %q, %v", name, what, m.host, reply, err)
					}
				}
				if _, err := guest.DialRaft(t.Context(), m.addresses.peer, ""); err == nil || !strings.Contains(err.Error(), "must know its password") {
					t.Errorf("%s, raft at %s: %v", name, m.host, err)
				}
			}
		}
		for password, want := range map[string]string{"": "a password, and this one has none", "guess": "a different password"} {
			if log := c.refusesNode(withPassword(password)); !strings.Contains(log, want) {
				t.Errorf("with the password %q, the log does not say %q:\n%s", password, want, log)
			}
		}
		c.members[1].kill()
		c.members[1].start()
		never(t, "a restarted node is open", 2*time.Second, func() bool { return c.members[1].admits(stranger) })
		c.admitsNode(withPassword("s3cret"))
	})
}

// TestPeerPortFollowsPassword adds, changes and removes the password with rolling restarts.
func TestPeerPortFollowsPassword(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, withPassword(""))
		c.awaitPorts(true)
		c.restartEach(withPassword("first"))
		c.awaitPorts(false)

		// One node is down during two changes, and returns with the first password.
		late := c.members[2]
		late.stop()
		c.members = c.members[:2]
		for _, password := range []string{"second", "third"} {
			c.restartEach(withPassword(password))
			c.awaitPorts(false)
		}
		c.members = append(c.members, late)
		late.start()
		c.writes()
		c.restartEach(withPassword("third"))
		c.awaitPorts(false)
		c.refusesNode(withPassword("first"))
		if stored, err := late.dir.PeerSecrets(); len(stored) != 1 || err != nil {
			t.Errorf("%d secrets are stored: %v", len(stored), err)
		}

		c.restartEach(withPassword(""))
		c.awaitPorts(true)
		c.admitsNode(withPassword(""))
	})
}

// TestPeerPortUnderRestrictedDefaultUser also revokes a password of the users file while a member is down.
func TestPeerPortUnderRestrictedDefaultUser(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		const restricted = "user default on nopass -@all +ping\n"
		logs, file := nodeLogs{}, saveFile(t, restricted)
		c := startCluster(t, 3, func(conf *Config) {
			withPassword("")(conf)
			logs.record(conf)
			conf.UsersFile = file
		})
		a, late := c.members[0], c.members[2]
		expect := func(text string) {
			t.Helper()
			until(t, "the log says "+text, func() bool { return len(logs.with(a, text)) > 0 })
		}
		setPassword := func(password string) {
			if err := os.WriteFile(file, []byte(restricted+"user ops on >"+password+" ~* &* +@all\n"), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		expect("no user has a password")
		setPassword("first")
		c.awaitPorts(false)
		for _, m := range c.members { // so that the password is one that they started with
			m.stop()
			m.start()
			c.settled()
		}

		late.stop()
		setPassword("second")
		expect(`still accepts a revoked password" reason="these members are down or have another password: c"`)
		late.start()
		expect("no longer accepts the revoked password")
		if stored, err := a.dir.PeerSecrets(); len(stored) != 1 || err != nil {
			t.Errorf("%d secrets are stored: %v", len(stored), err)
		}
	})
}

// TestPeerPortFollowsUsers sets the password with ACL SETUSER. Connections from before end, and
// the port stays closed across a restart, when the node has not loaded its users yet.
func TestPeerPortFollowsUsers(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, withPassword(""))
		a, stranger := c.members[0], c.guest(transport.Options{})
		held, err := stranger.DialRaft(t.Context(), a.addresses.peer, "")
		if err != nil || !a.admits(stranger) {
			t.Fatalf("without a password: %v", err)
		}
		defer held.Close()
		a.acl("SETUSER", "worker", "on", ">weak", "~jobs:*", "+@list")
		a.acl("SETUSER", "default", ">s3cret")
		c.awaitPorts(false)
		held.SetReadDeadline(time.Now().Add(time.Second))
		if _, err := held.Read(make([]byte, 1)); !errors.Is(err, io.EOF) || a.admits(stranger) {
			t.Errorf("connections from before are still open: %v", err)
		}
		for _, m := range c.members {
			m.kill()
		}
		a.start()
		never(t, "a restarted node is open", 2*time.Second, func() bool { return a.admits(stranger) })
		c.members[1].start()
		c.members[2].start()
		c.settled()
		c.refusesNode(withPassword("weak"))
		c.admitsNode(withPassword("s3cret"))
	})
}

// TestPeerAuthModes moves a cluster with a password between all ways to protect its peer port.
func TestPeerAuthModes(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, withPassword("s3cret"))
		for _, step := range [][2]string{
			{AuthOff, ""}, {AuthRequired, ""}, {AuthMixed, testSecret}, {AuthRequired, testSecret}, {AuthMixed, testSecret}, {AuthRequired, ""},
		} {
			c.restartEach(func(conf *Config) { conf.PeerAuth, conf.PeerSecret = step[0], step[1] })
			c.awaitPorts(step[0] != AuthRequired)
		}
	})
}

// TestSecretWithByteOrderMark mixes a file with a mark and one without.
func TestSecretWithByteOrderMark(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 2, func(conf *Config) {
			if conf.Name == "a" {
				conf.PeerSecret, conf.PeerSecretFile = "", saveFile(t, "\ufeff"+testSecret+" \r\n")
			}
		})
		if log := c.refusesNode(func(conf *Config) { conf.PeerSecret = foreignSecret }); !strings.Contains(log, "a different peer secret") {
			t.Errorf("the log does not name the peer secret:\n%s", log)
		}
	})
}
