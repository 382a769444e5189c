package node

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/test/random"
)

// TestNamesNeedLogin scrapes as nobody, as a restricted user and as an administrator.
func TestNamesNeedLogin(t *testing.T) {
	t.Parallel()
	for _, means := range []string{"flag", "file", "ACL"} {
		t.Run(means, func(t *testing.T) {
			simulate(t, func(t *testing.T) {
				r := random.New(t)
				marker := func() string { return fmt.Sprintf("name%016x", r.Uint64()) }
				ours, theirs, user := marker(), marker(), marker()
				m := startCluster(t, 1, func(conf *Config) {
					conf.QueueMetrics = []string{"list:" + ours, "list:" + theirs}
					switch means {
					case "flag":
						conf.Password = "pw"
					case "file":
						conf.UsersFile = saveFile(t, "user default on >pw ~* &* +@all\n")
					}
				}).members[0]
				until(t, "the node serves", m.Serves)
				if means == "ACL" {
					m.acl("SETUSER", "default", ">pw")
				}
				m.mustAs("default", "pw", "ACL", "SETUSER", user, "on", ">pw", "~*"+ours+"*", "+@all")
				for _, name := range []string{ours, theirs} {
					m.mustAs("default", "pw", "HSET", "bull:"+name+":meta", "version", "bullmq:5")
					m.mustAs("default", "pw", "LPUSH", "bull:"+name+":wait", 1)
				}
				for login, sees := range map[string][]string{"": nil, user + ":pw@": {ours}, "default:pw@": {ours, theirs}} {
					code, text := m.fetch(login, "/metrics")
					if code != http.StatusOK || !strings.Contains(text, "trivet_is_leader 1") || strings.Contains(text, "\n"+withheldMetric+" 1") != (login == "") {
						t.Errorf("%q gets %d, or the wrong %s", login, code, withheldMetric)
					}
					for _, name := range sees {
						if !strings.Contains(text, name+`",state="waiting"} 1`) || !strings.Contains(text, `key="list:`+name) {
							t.Errorf("%q lacks a queue", login)
						}
						text = strings.ReplaceAll(text, name, "")
					}
					if strings.Contains(text, ours) || strings.Contains(text, theirs) || strings.Contains(text, user) {
						t.Errorf("%q sees a name that it must not", login)
					}
				}
				if code, _ := m.fetch("default:wrong@", "/metrics"); code != http.StatusUnauthorized {
					t.Errorf("a wrong password gets %d", code)
				}
			})
		})
	}
}

func TestCountInWrongDatabase(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		m := startCluster(t, 1, func(conf *Config) { conf.QueueMetrics = []string{"celery", "0/plain", "drained", "nowhere"} }).members[0]
		until(t, "the node serves", m.Serves)
		m.acl("SETUSER", "nokeys", "on", ">pw", "~celery*", "~plain", "+@all", "-select")
		m.must("LPUSH", "drained", "job")
		m.fetch("", "/metrics")
		m.must("LPOP", "drained")
		conn := m.dial("SELECT 1")
		conn.says("+OK")
		for _, line := range []string{"SADD _kombu.binding.celery x", "LPUSH celery {}", "LPUSH plain job", "LPUSH drained job"} {
			conn.ask(line)
			conn.says(":1")
		}
		for _, c := range []struct {
			login, query string
			code         int
			has          string
		}{
			{"", "key=celery", 404, "db=1"},
			{"", "key=plain", 404, "db=1"},
			{"", "key=celery&db=1", 200, `"waiting":1`},
			{"", "key=celery&db=0", 200, `"waiting":0`},
			{"", "key=drained", 200, `"waiting":0`},
			{"", "key=nowhere", 200, `"waiting":0`},
			{"nokeys:pw@", "key=plain", 200, `"waiting":0`},
		} {
			if code, body := m.fetch(c.login, "/queues?"+c.query); code != c.code || !strings.Contains(body, c.has) {
				t.Errorf("%s%s: %d %s", c.login, c.query, code, body)
			}
		}
		for key, want := range map[string]string{"celery": "none", "plain": "0", "drained": "0", "nowhere": "0"} {
			if got := m.metric(`trivet_queue_length{db="0",key="` + key + `"}`); got != want {
				t.Errorf("the length of %s is %s, want %s", key, got, want)
			}
		}
	})
}
