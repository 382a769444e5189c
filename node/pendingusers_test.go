package node

import (
	"bytes"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/test/raw"
)

const closedUsers = "user default off\nuser app on >pw ~* &* +@all\n"

// reply sends a command on a new connection, and returns the first line of the reply.
func (m *member) reply(network, addr, line string) string {
	m.c.t.Helper()
	conn, err := m.c.dial(m.c.t.Context(), network, addr)
	if err != nil {
		m.c.t.Fatal(err)
	}
	defer conn.Close()
	c := raw.NewClient(m.c.t, conn)
	c.Conn.Send(strings.Fields(line)) // the node may have refused the connection, and said why
	text, err := c.In.ReadString('\n')
	if err != nil {
		return err.Error()
	}
	return strings.TrimSpace(text)
}

// httpCode returns the status of a GET. An empty user sends no credentials.
func (m *member) httpCode(path, user, password string) int {
	m.c.t.Helper()
	request, _ := http.NewRequest(http.MethodGet, "http://"+m.conf.HTTP+path, nil)
	if user != "" {
		request.SetBasicAuth(user, password)
	}
	r, err := m.c.http().Do(request)
	if err != nil {
		m.c.t.Fatal(err)
	}
	r.Body.Close()
	return r.StatusCode
}

// checkClosedUsers checks that every port of the node goes by closedUsers. It needs no leader.
func (m *member) checkClosedUsers(when string) {
	t := m.c.t
	t.Helper()
	for _, addr := range []string{m.conf.Redis, m.conf.Classic} {
		for _, line := range []string{"SET a 1", "GET a", "PING", "CONFIG SET maxclients 5", "RAFT STATUS", "PSYNC ? -1", "SUBSCRIBE c"} {
			if got := m.reply("tcp", addr, line); !strings.HasPrefix(got, "-NOAUTH") {
				t.Errorf("%s: %s at %s without a password: %s", when, line, addr, got)
			}
		}
	}
	if err := m.as("app").Do(t.Context(), "RAFT", "STATUS").Err(); err != nil {
		t.Errorf("%s: RAFT STATUS as app: %v", when, err)
	}
	for _, path := range []string{"/status", "/queues", "/debug/pprof/"} {
		if code := m.httpCode(path, "", ""); code != http.StatusUnauthorized {
			t.Errorf("%s: %s without a password: %d", when, path, code)
		}
	}
	if code := m.httpCode("/status", "app", "pw"); code != http.StatusOK || !m.alive("/livez") {
		t.Errorf("%s: /status as app: %d", when, code)
	}
}

// checkScript runs a script as app, which needs that user in the replicated state.
func (m *member) checkScript(when string) {
	m.c.t.Helper()
	if err := m.as("app").Eval(m.c.t.Context(), "return redis.call('SET', 'a', 1)", nil).Err(); err != nil {
		m.c.t.Errorf("%s: a script of app: %v", when, err)
	}
}

// backupBytes returns a backup of the node's cluster.
func (m *member) backupBytes() []byte {
	t := m.c.t
	t.Helper()
	view, header, err := m.Backup(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer view.Release()
	head, _ := header.Append(nil)
	file := bytes.NewBuffer(head)
	if err := view.Encode(file); err != nil {
		t.Fatal(err)
	}
	return file.Bytes()
}

func TestUsersFileCountsFromTheStart(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		file := saveFile(t, closedUsers)
		c := newCluster(t, 3, func(conf *Config) { conf.UsersFile = file })
		a := c.members[0]
		a.start()
		a.checkClosedUsers("without a cluster")
		c.members[1].start()
		c.members[2].start()
		until(t, "a leader", func() bool { return a.replica.AwaitCurrent(t.Context()) == nil })
		a.checkScript("in a new cluster")
		a.checkClosedUsers("in a new cluster")
		c.settled()

		for _, m := range c.members {
			m.kill()
		}
		a.start()
		a.checkClosedUsers("after a restart, without a leader")
		c.members[1].start()
		c.members[2].start()
		c.settled()

		lost := c.members[2]
		lost.kill()
		lost.conf.DataDir = t.TempDir()
		lost.start()
		lost.checkClosedUsers("with an empty disk")
	})
}

func TestUsersFileCountsAfterRestore(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		open := c.members[0].backupBytes()
		file := saveFile(t, closedUsers)
		for _, m := range c.members {
			m.kill()
			m.conf.UsersFile = file
			m.start()
		}
		leader := c.settled()
		until(t, "the file is applied", leader.Serves)
		app := leader.dial("AUTH app pw")
		app.says("+OK")
		if _, err := leader.Restore(t.Context(), bytes.NewReader(open), true); err != nil {
			t.Fatal(err)
		}
		for _, m := range c.members {
			m.checkClosedUsers("after a restore")
			m.checkScript("after a restore")
		}
		app.ask("PING")
		app.says("+PONG")
	})
}

// TestUsersFileCountsOnStandby follows a primary that needs no password.
func TestUsersFileCountsOnStandby(t *testing.T) {
	t.Parallel()
	primary := startCluster(t, 1, nil).members[0]
	primary.must("SET", "k", "v")
	c := newCluster(t, 1, func(conf *Config) { conf.UsersFile, conf.StandbyOf = saveFile(t, closedUsers), primary.conf.Redis })
	m := c.members[0]
	m.start()
	socket := filepath.Join(m.conf.DataDir, SocketName)
	until(t, "the full sync", func() bool {
		synced := m.replica.KeyCount() > 0
		for network, addr := range map[string]string{"tcp": m.conf.Redis, "unix": socket} {
			if got := m.reply(network, addr, "PING"); !strings.HasPrefix(got, "-NOAUTH") {
				t.Fatalf("PING at %s without a password: %s", addr, got)
			}
		}
		return synced
	})
	if got, err := m.as("app").Get(t.Context(), "k").Result(); got != "v" {
		t.Errorf("GET as app: %q, %v", got, err)
	}
}

// TestUnknownUsersAreNotGuessed cuts off a node with an empty disk, whose cluster got its users from
// ACL SETUSER. The node must neither reject a right password nor obey a client without one.
func TestUnknownUsersAreNotGuessed(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		c.members[0].acl("SETUSER", "app", "on", ">pw", "~*", "+@all")
		c.members[0].acl("SETUSER", "default", ">secret")
		m := c.members[2]
		m.kill()
		m.conf.DataDir = t.TempDir()
		c.isolate(m)
		m.start()
		for _, line := range []string{
			"AUTH secret", "AUTH app pw", "HELLO 3 AUTH app pw", "CONFIG SET maxclients 5", "CLIENT PAUSE 1", "CLIENT LIST", "MONITOR", "ACL LOG", "GET a",
		} {
			if got := m.reply("tcp", m.conf.Redis, line); !strings.HasPrefix(got, "-LOADING") {
				t.Errorf("%s: %s", line, got)
			}
		}
		if got := fmt.Sprint(m.httpCode("/status", "app", "pw"), m.httpCode("/queues", "app", "pw")); got != "503 503" {
			t.Errorf("/status and /queues as app: %s", got)
		}
		if err := m.client().Do(t.Context(), "RAFT", "STATUS").Err(); err != nil {
			t.Errorf("RAFT STATUS: %v", err)
		}
	})
}
