package node

import (
	"io"
	"net/http"
	"strings"
	"testing"
)

// fetch requests a path of the node. login is "user:password@", or empty.
func (m *member) fetch(login, path string) (code int, body string) {
	m.c.t.Helper()
	r, err := m.c.http().Get("http://" + login + m.conf.HTTP + path)
	if err != nil {
		m.c.t.Fatal(err)
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	if err != nil {
		m.c.t.Fatal(err)
	}
	return r.StatusCode, string(text)
}

func TestProfilesNeedAnAdministrator(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := newCluster(t, 2, nil)
		m := c.members[0]
		m.start()
		for _, login := range []string{"", ":any@"} {
			if code, _ := m.fetch(login, "/debug/pprof/"); code != http.StatusUnauthorized {
				t.Errorf("%q at a node that does not know the users yet: %d", login, code)
			}
		}
		c.members[1].start()
		until(t, "a node without a password has profiles", func() bool {
			code, _ := m.fetch("", "/debug/pprof/")
			return code == http.StatusOK
		})
		m.acl("SETUSER", "app", "on", ">pw", "~*", "+@all", "-@admin", "+raft|status")
		m.acl("SETUSER", "ops", "on", ">pw", "+@admin")
		m.acl("SETUSER", "default", ">pw")
		for login, want := range map[string]int{"": 401, ":wrong@": 401, "app:pw@": 403, "ops:pw@": 200, ":pw@": 200} {
			for _, path := range []string{"/debug/pprof/", "/debug/pprof/symbol", "/debug/pprof/threadcreate?debug=1"} {
				if code, body := m.fetch(login, path); code != want {
					t.Errorf("%s%s: %d %.80q, want %d", login, path, code, body, want)
				}
			}
		}
		if code, _ := m.fetch(":pw@", "/debug/pprof/cmdline"); code != http.StatusNotFound {
			t.Errorf("the command line: %d", code)
		}
	})
}

// TestQueueNamesInMetrics checks the first scrape, with and without --queue-discovery-metrics.
func TestQueueNamesInMetrics(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 1, func(conf *Config) { conf.QueueMetrics = []string{"listed"} })
		m := c.members[0]
		for _, name := range []string{"mail", "\x1b[31mred"} {
			m.must("SADD", "queues", name)
			m.must("LPUSH", "queue:"+name, `{"class":"Mail"}`)
		}
		_, text := m.fetch("", "/metrics")
		if !strings.Contains(text, `queue="mail"`) || !strings.Contains(text, `queue="\"\\x1b[31mred\""`) || strings.Contains(text, "\x1b") {
			t.Errorf("a queue is missing, or its name is not escaped:\n%q", text[max(0, strings.Index(text, "trivet_queue_")):][:1500])
		}
		m.stop()
		m.conf.QueueNames = "no"
		m.start()
		until(t, "the node is ready", m.Serves)
		if _, text := m.fetch("", "/metrics"); strings.Contains(text, "mail") || !strings.Contains(text, `trivet_queue_length{db="0",key="listed"}`) {
			t.Error("the metrics name a queue that is not listed, or lack the one that is")
		}
	})
}
