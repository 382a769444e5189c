package node

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/cookiejar"
	"strings"
	"sync"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/backup"
)

// A browser asks a node's console, and keeps cookies.
type browser struct {
	t    *testing.T
	url  string
	http http.Client
}

func (m *member) browser(t *testing.T) *browser {
	jar, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	return &browser{t, "http://" + m.conf.HTTP, http.Client{Jar: jar}}
}

// post sends JSON, and returns the status and the answer.
func (b *browser) post(path, body string, headers ...string) (int, string) {
	b.t.Helper()
	r, err := http.NewRequest("POST", b.url+path, strings.NewReader(body))
	if err != nil {
		b.t.Fatal(err)
	}
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	reply, err := b.http.Do(r)
	if err != nil {
		b.t.Fatal(err)
	}
	defer reply.Body.Close()
	text, err := io.ReadAll(reply.Body)
	if err != nil {
		b.t.Fatal(err)
	}
	return reply.StatusCode, string(text)
}

// ask fails the test unless a request is answered as expected. A want that ends with ... is
// how the answer begins.
func (b *browser) ask(path, body string, code int, want string) {
	b.t.Helper()
	got, text := b.post(path, body)
	text = strings.TrimSpace(text)
	begin, open := strings.CutSuffix(want, "...")
	if got != code || text != want && !(open && strings.HasPrefix(text, begin)) {
		b.t.Errorf("%s %s: %d %s; want %d %s", path, body, got, text, code, want)
	}
}

// A buffer is for a log that a test reads while it is written.
type buffer struct {
	sync.Mutex
	bytes.Buffer
}

func (b *buffer) Write(p []byte) (int, error) {
	b.Lock()
	defer b.Unlock()
	return b.Buffer.Write(p)
}

func (b *buffer) lines() []string {
	b.Lock()
	defer b.Unlock()
	return strings.Split(b.Buffer.String(), "\n")
}

// TestConsole uses the console's requests as its page does, with users and their rules.
func TestConsole(t *testing.T) {
	t.Parallel()
	var log buffer
	c := startCluster(t, 1, func(conf *Config) {
		conf.Password, conf.Log = "secret", slog.New(slog.NewTextHandler(&log, nil))
	})
	m := c.members[0]
	client := redis.NewClient(&redis.Options{Addr: m.conf.Redis, Password: "secret"})
	defer client.Close()
	operate := func(args ...any) string {
		t.Helper()
		v, err := client.Do(t.Context(), args...).Result()
		if err != nil {
			t.Errorf("%v: %v", args, err)
		}
		return fmt.Sprint(v)
	}
	operate("ACL", "SETUSER", "joe", "on", ">pw", "~jobs:*", "+@all", "-@dangerous", "-set")
	stranger, b, joe := m.browser(t), m.browser(t), m.browser(t)
	stranger.ask("/api/command", `{"commands":[["PING"]]}`, 401, `{"error":"NOAUTH Authentication required."}`)
	stranger.ask("/api/login", `{"user":"default","password":"wrong"}`, 401, `{"error":"WRONGPASS...`)
	b.ask("/api/login", `{"password":"secret"}`, 200, `{"user":"default"}`)
	joe.ask("/api/login", `{"user":"joe","password":"pw"}`, 200, `{"user":"joe"}`)

	// Replies as JSON, one after the other on one connection.
	b.ask("/api/command", `{"db":3,"commands":[["HSET","jobs:a","f","1"],["HGETALL","jobs:a"],["GET","no"],["INCRBYFLOAT","jobs:n","0.5"],["ZADD","z","1.5","m"],
		["ZSCORE","z","m"],["SET","b","1"],["SETBIT","b","0","1"],["GET","b"],["INCR"],["GETRANGE"],["APPEND","x",{"base64":"sQ=="}],["MULTI"],["INCR","jobs:i"],["EXEC"]]}`, 200,
		`[1,[["f","1"]],null,"0.5",1,1.5,"OK",0,{"base64":"sQ=="},{"error":"ERR wrong number of arguments for 'incr' command"},`+
			`{"error":"ERR wrong number of arguments for 'getrange' command"},1,"OK","QUEUED",[1]]`)
	b.ask("/api/command", `{"commands":[["EXISTS","b"],["BLPOP","q","0"],["SUBSCRIBE","c"],["MONITOR"],["XREAD","STREAMS","s","0"]]}`, 200,
		`[0,{"error":"ERR only commands that reply immediately are available over HTTP"},{"error":"ERR only commands...`)
	b.ask("/api/command", `{"commands":[["SETRANGE","big","9000000","x"],["GET","big"],["PING"]]}`, 200, `[9000001,{"error":"GET: the replies are longer...`)
	b.ask("/api/command", `{`, 400, `{"error":"the request is not the expected JSON...`)

	if code, text := b.post("/api/download", `{"command":["GET","big"]}`); code != 200 || len(text) != 9000001 {
		t.Errorf("a download: %d, with %d bytes", code, len(text))
	}
	b.ask("/api/download", `{"db":3,"command":["HGETALL","jobs:a"]}`, 200, "f\n1")
	b.ask("/api/download", `{"command":["GET","no"]}`, 404, `{"error":"this value no longer exists"}`)
	b.ask("/api/download", `{"command":["DEL","big"]}`, 400, `{"error":"a download takes one command that only reads...`)
	joe.ask("/api/download", `{"command":["GET","big"]}`, 403, `{"error":"NOPERM...`)

	// Rules hold, and are told in advance.
	joe.ask("/api/command", `{"commands":[["GET","jobs:x"],["GET","other"],["FLUSHALL"]]}`, 200,
		`[null,{"error":"NOPERM No permissions to access a key"},{"error":"NOPERM User joe...`)
	joe.ask("/api/refusals", `[["RPUSH","jobs:x","1"],["SET","jobs:x","1"],["RAFT","TRANSFER"]]`, 200,
		`["","User joe has no permissions to run the 'set' command","User joe has no permissions to run the 'raft|transfer' command"]`)
	if code, _ := joe.post("/api/backup", ""); code != 403 {
		t.Errorf("a backup for joe: %d", code)
	}

	// Other sites cannot use the cookie, even where a browser sends it.
	if code, _ := b.post("/api/command", `{"commands":[["FLUSHALL"]]}`, "Sec-Fetch-Site", "cross-site"); code != 403 {
		t.Errorf("from another site: %d", code)
	}
	if code, text := stranger.post("/api/command", `{"commands":[["ACL","WHOAMI"]]}`, "Authorization", "Basic am9lOnB3"); strings.TrimSpace(text) != `["joe"]` {
		t.Errorf("by a password: %d %s", code, text)
	}

	// A login ends as a connection does.
	until(t, "CLIENT LIST has the two logins alone, once the requests before have ended", func() bool {
		list := operate("CLIENT", "LIST")
		return strings.Count(list, " name=console ") == 2 && strings.Contains(list, " user=joe ")
	})
	operate("ACL", "DELUSER", "joe")
	until(t, "joe's login has ended, and is no longer just denied everything", func() bool {
		return strings.Count(operate("CLIENT", "LIST"), " name=console ") == 1
	})
	joe.ask("/api/command", `{"commands":[["PING"]]}`, 401, `{"error":"NOAUTH...`)
	operate("CLIENT", "KILL", "USER", "default", "SKIPME", "yes")
	b.ask("/api/command", `{"commands":[["PING"]]}`, 401, `{"error":"NOAUTH...`)
	b.ask("/api/login", `{"password":"secret"}`, 200, `{"user":"default"}`)
	b.ask("/api/command", `{"commands":[["PING"]]}`, 200, `["PONG"]`)
	b.ask("/api/logout", ``, 200, `{}`)
	b.ask("/api/command", `{"commands":[["PING"]]}`, 401, `{"error":"NOAUTH...`)
	checkAudit(t, log.lines())
}

// checkAudit looks for what TestConsole did in the node's log.
func checkAudit(t *testing.T, lines []string) {
	t.Helper()
	for _, want := range []string{
		`command=HSET on=jobs:a outcome=ok times=1`, `user=joe from=127.0.0.1:`, `command=FLUSHALL on="" outcome=NOPERM`, `command="RAFT BACKUP"`,
	} {
		found := false
		for _, line := range lines {
			found = found || strings.Contains(line, "console: ") && strings.Contains(line, want)
		}
		if !found {
			t.Errorf("no line in the log has %s", want)
		}
	}
	for _, line := range lines {
		_, line, _ = strings.Cut(line, " msg=") // the times may have any digits
		line, _, _ = strings.Cut(line, " at=")
		if strings.Contains(line, "secret") || strings.Contains(line, "command=GET ") || strings.Contains(line, "0.5") {
			t.Errorf("the log has %s", line)
		}
	}
}

// TestConsoleBackup downloads a backup, and looks for it in the status.
func TestConsoleBackup(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, nil)
	m := c.members[0]
	m.must("SET", "k", strings.Repeat("x", 1<<20))
	code, text := m.browser(t).post("/api/backup", "")
	from := strings.NewReader(text)
	header, err := backup.Read(from)
	if code != 200 || err != nil || header.Keys != 1 {
		t.Fatalf("%d, %+v, %v", code, header, err)
	}
	if _, err := fsm.Decode(from); err != nil {
		t.Errorf("the backup cannot be read: %v", err)
	}
	until(t, "the status says when", func() bool { return m.Status().BackupTime == header.Time.Unix() })
	until(t, "the status has the disk", func() bool { return m.Status().Disk > m.Status().DiskFree && m.Status().Memory > 0 })
	m.stop()
	m.start()
	if m.Status().BackupTime != header.Time.Unix() {
		t.Error("the time of the backup is forgotten")
	}
}

// TestPauseEverywhere pauses writes at one node, and writes at others.
func TestPauseEverywhere(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		c.members[0].must("CLIENT", "PAUSE", "600000", "WRITE")
		done := make(chan error)
		for _, m := range c.members {
			client := m.client()
			go func() { done <- client.Incr(context.Background(), "n").Err() }()
			until(t, "a write that waits at "+m.host, func() bool {
				return strings.Contains(m.must("INFO", "clients").(string), "paused_actions:write\r\n") && strings.Contains(m.must("CLIENT", "LIST").(string), "cmd=incr")
			})
		}
		if info := c.members[2].must("INFO", "clients").(string); !strings.Contains(info, "paused_nodes:3\r\nsilent_nodes:0\r\n") {
			t.Errorf("INFO says %s", info)
		}
		c.members[1].must("CLIENT", "UNPAUSE")
		for range c.members {
			if err := <-done; err != nil {
				t.Error(err)
			}
		}
	})
}

// TestSlowLogEverywhere asks one node for a command that was slow at another.
func TestSlowLogEverywhere(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		c.members[1].must("CONFIG", "SET", "slowlog-log-slower-than", "0")
		c.members[1].must("GET", "needle")
		logs := c.members[0].must("SLOWLOG", "GET", "-1", "ALLNODES").([]any)
		if text := fmt.Sprint(logs); len(logs) != 3 || strings.Count(text, "needle") != 1 || !strings.Contains(text, " default]") {
			t.Errorf("all nodes have %s", text)
		}
		if text := fmt.Sprint(c.members[0].must("SLOWLOG", "GET", "-1")); strings.Contains(text, "needle") {
			t.Errorf("one node has %s", text)
		}
	})
}

// TestPage gives browsers the console, and others a list.
func TestPage(t *testing.T) {
	t.Parallel()
	m := startCluster(t, 1, nil).members[0]
	for accept, want := range map[string]string{"text/html,*/*": "text/html; charset=utf-8", "*/*": "text/plain; charset=utf-8"} {
		r, err := http.NewRequest("GET", "http://"+m.conf.HTTP+"/", nil)
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Accept", accept)
		reply, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		reply.Body.Close()
		if got := reply.Header.Get("Content-Type"); got != want || reply.StatusCode != 200 {
			t.Errorf("%s: %d, %s", accept, reply.StatusCode, got)
		}
	}
	reply, err := http.Get("http://" + m.conf.HTTP + "/api/session")
	if err != nil {
		t.Fatal(err)
	}
	defer reply.Body.Close()
	var session struct{ User string }
	if err := json.NewDecoder(reply.Body).Decode(&session); err != nil || session.User != "default" {
		t.Errorf("%+v, %v", session, err)
	}
}
