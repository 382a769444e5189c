package node

import (
	"bytes"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/node/internal/backend"
)

func TestHTTPOfConfinedUser(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		m := startCluster(t, 1, func(conf *Config) { conf.QueueMetrics = []string{"0/secret", "2/own", "3/secret"} }).members[0]
		m.acl("SETUSER", "team", "on", ">pw", "~*", "+@all", "db=2")
		m.must("EVAL", `for db, name in pairs({[0] = 'secret', [2] = 'own', [3] = 'secret'}) do
			redis.call('SELECT', db) redis.call('RPUSH', name, 'job') redis.call('LPUSH', 'huey.redis.' .. name, 'job')
		end return 1`, 0)
		for path, want := range map[string]int{
			"/metrics": http.StatusOK, "/queues": http.StatusOK, "/queues?db=2&key=own": http.StatusOK,
			"/queues?db=3": http.StatusForbidden, "/queues?name=secrex": http.StatusForbidden, "/status": http.StatusForbidden,
			"/queues/jobs?db=3&key=secret": http.StatusForbidden,
		} {
			code, body := m.fetch("team:pw@", path)
			if code != want || strings.Contains(body, `secret"`) || code == http.StatusOK && !strings.Contains(body, `"own"`) {
				t.Errorf("%s: status %d, want %d and only the user's queues in:\n%.2000s", path, code, want, body)
			}
		}
		if _, body := m.fetch("team:pw@", "/metrics"); !strings.Contains(body, `library="huey",queue="own"`) {
			t.Error("the user's queue has no metrics")
		}
	})
}

// TestUsersFileWaitsForLevel starts a node with rules that its cluster cannot have yet, as in an upgrade that changes the file too.
func TestUsersFileWaitsForLevel(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		file := saveFile(t, "user app on >pw ~* +@all\nuser team on >pw ~* +@all db=2\n")
		c := newCluster(t, 1, func(conf *Config) {
			conf.UsersFile, conf.MaxLevel = file, fmt.Sprint(fsm.FeatureUserDatabases.Level()-1)
		})
		m := c.members[0]
		m.start()
		until(t, "the node serves", m.Serves)
		untilScraped(t, "the file is reported", func() bool { return m.metric(`trivet_file_faulty{file="users"}`) == "1" })
		m.mustAs("app", "pw", "EVAL", "return 1", 0)
		if got := m.logins("app:pw", "team:pw"); got != "app:pw" {
			t.Errorf("these can log in: %s", got)
		}
		m.stop()
		m.conf.MaxLevel = ""
		m.start()
		until(t, "the line is applied", func() (applied bool) {
			m.replica.View(func(s *fsm.State) { applied = s.Users().AnyConfined() })
			return applied
		})
		untilScraped(t, "the file is fine", func() bool { return m.metric(`trivet_file_faulty{file="users"}`) != "1" })
	})
}

func TestBackupOfConfinedUser(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		m := startCluster(t, 1, nil).members[0]
		m.acl("SETUSER", "team", "on", ">pw", "~*", "+@all", "db=2,255", "(+config|get)")
		want, file := fmt.Sprint(m.acl("LIST")), m.backupBytes()
		m.acl("SETUSER", "team", "alldbs")
		if _, err := m.RestoreBackup(t.Context(), bytes.NewReader(file), backend.RestoreOptions{Users: acl.ImportAll}); err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(m.acl("LIST")); got != want {
			t.Errorf("after the restore %s, want %s", got, want)
		}
	})
}
