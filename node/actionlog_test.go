package node

import (
	"bytes"
	"fmt"
	"log/slog"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
)

// nodeLogs are those of a cluster, by the nodes' names.
type nodeLogs map[string]*buffer

func (l nodeLogs) record(conf *Config) {
	l[conf.Name] = &buffer{}
	conf.Log = slog.New(slog.NewTextHandler(l[conf.Name], nil))
}

// with returns a node's lines that contain a text.
func (l nodeLogs) with(m *member, text string) []string {
	return slices.DeleteFunc(l[m.host].lines(), func(line string) bool { return !strings.Contains(line, text) })
}

func (l nodeLogs) actions(m *member) []string { return l.with(m, `msg="admin action"`) }

// awaitAction waits for a line that matches a pattern.
func (l nodeLogs) awaitAction(m *member, pattern string) {
	m.c.t.Helper()
	until(m.c.t, m.host+" logs "+pattern, func() bool { return slices.ContainsFunc(l.actions(m), regexp.MustCompile(pattern).MatchString) })
}

func TestActionLog(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		logs, ctx := nodeLogs{}, t.Context()
		c := startCluster(t, 3, logs.record)
		leader := c.settled()
		m := c.others(leader)[0]
		const name = "jo\x1b[2Je"
		m.acl("SETUSER", name, "on", ">pw", "~*", "+@all")
		joe := m.as(name)
		saved := m.backupBytes()
		savedAt := m.replica.Applied()

		// The client's node says who it was, and the others name that node.
		seen := 0
		expect := func(what, who string) {
			t.Helper()
			seen++
			var indexes []string
			for _, node := range c.members {
				until(t, node.host+" logs "+what, func() bool { return len(logs.actions(node)) >= seen })
				want := what + " " + who
				if node != m {
					want = what + `( script=true)? via=` + m.host
				}
				line := logs.actions(node)[seen-1]
				found := regexp.MustCompile(`"admin action" action=` + want + ` index=(?P<index>\d+) at=\S+$`).FindStringSubmatch(line)
				if found == nil {
					t.Fatalf("%s logs\n%s\nwant\n%s", node.host, line, want)
				}
				indexes = append(indexes, found[len(found)-1])
			}
			if len(slices.Compact(indexes)) != 1 {
				t.Errorf("%s has the indexes %v", what, indexes)
			}
		}
		do := func(args ...any) {
			t.Helper()
			if err := joe.Do(ctx, args...).Err(); err != nil && err != redis.Nil {
				t.Fatalf("%.50v: %v", args, err)
			}
		}
		const byDefault, byJoe = `source=client user=default client=\S+:\d+`, `source=client user="jo\\x1b\[2Je" client=\S+:\d+`
		expect(`"ACL SETUSER" target="jo\\x1b\[2Je"`, byDefault)
		do("MSET", "a", 1, "b", 2)
		do("FLUSHALL")
		expect("FLUSHALL keys=2", byJoe)
		do("EVAL", "redis.call('SWAPDB', 0, 1)", 0)
		expect(`SWAPDB target="db0 db1"`, byJoe+" script=true")
		do("FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('f', function() redis.call('FLUSHDB') end)")
		do("FCALL", "f", 0)
		expect("FLUSHDB target=db0", byJoe+" script=true")
		do("FUNCTION", "FLUSH")
		expect(`"FUNCTION FLUSH"`, byJoe)
		for _, size := range []int{1, 1 << 20} { // the second goes through the log in parts
			if _, err := joe.TxPipelined(ctx, func(p redis.Pipeliner) error {
				p.Set(ctx, "a", strings.Repeat("x", size), 0)
				return p.FlushDB(ctx).Err()
			}); err != nil {
				t.Fatal(err)
			}
			expect("FLUSHDB target=db0 keys=1", byJoe)
		}
		do("CONFIG", "SET", "timeout", 900)
		expect(`"CONFIG SET" target="timeout=900"`, byJoe)
		m.reply("tcp", m.conf.Classic, "FLUSH")
		expect("FLUSHDB target=db0", byDefault)
		b := &browser{t, "http://" + m.conf.HTTP, *c.http()}
		b.ask("/api/command", `{"commands":[["FLUSHALL"]]}`, http.StatusOK, "...")
		expect("FLUSHALL", `source=console user=default client=\S+`)
		do("SET", "a", 1)
		do("RAFT", "RESTORE", "BEGIN", "FORCE")
		do("RAFT", "RESTORE", "DATA", saved)
		do("RAFT", "RESTORE", "END")
		expect(fmt.Sprintf("RESTORE target=backup@%d keys=1", savedAt), byJoe)
		m.acl("DELUSER", name)
		expect(`"ACL DELUSER" target="jo\\x1b\[2Je"`, byDefault)

		// Neither a restart nor a new disk logs them again.
		leader.kill()
		leader.start()
		c.settled()
		m.kill()
		m.conf.DataDir, m.conf.Join = t.TempDir(), []string{leader.conf.Gossip}
		m.start()
		c.settled()
		c.sameState()
		for _, node := range c.members {
			if lines := logs.actions(node); len(lines) != seen {
				t.Errorf("%s has logged %d actions of %d:\n%s", node.host, len(lines), seen, strings.Join(lines, "\n"))
			}
		}
	})
}

// TestActionLogNamesTheRightClient has the flushes of many users share batches.
func TestActionLogNamesTheRightClient(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		logs := nodeLogs{}
		c := startCluster(t, 3, logs.record)
		m := c.others(c.settled())[0]
		var conns []*rawConn
		for db := range 16 {
			m.acl("SETUSER", fmt.Sprint("u", db), "on", ">pw", "~*", "+@all")
			conn := m.dial(fmt.Sprintf("AUTH u%d pw\r\nSELECT %d", db, db))
			conn.says("+OK\r\n+OK")
			conns = append(conns, conn)
		}
		for _, conn := range conns {
			conn.ask("SET a 1\r\nFLUSHDB")
		}
		for db := range conns {
			logs.awaitAction(m, fmt.Sprintf("target=db%d keys=1 source=client user=u%d ", db, db))
		}
	})
}

func TestActionLogIsBounded(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		logs := nodeLogs{}
		m := startCluster(t, 1, logs.record).members[0]
		m.acl("SETUSER", "joe", "on", ">pw", "~*", "+@all")
		const loops = 1000
		loop := func() {
			m.dial(strings.Repeat("SET a 1\r\nFLUSHDB\r\n", loops) + "PING").says("+PONG")
		}
		loop()
		m.as("joe").FlushDB(t.Context())
		if len(logs.with(m, "user=joe")) != 1 {
			t.Error("the loop hides the flush of another user")
		}
		time.Sleep(actionSummary)
		logs.awaitAction(m, "count=")
		loop()
		m.stop()
		lines, flushes, keys := logs.with(m, "action=FLUSHDB"), 0, 0
		number := func(line, key string, otherwise int) int {
			if found := regexp.MustCompile(" " + key + `=(\d+)`).FindStringSubmatch(line); found != nil {
				otherwise, _ = strconv.Atoi(found[1])
			}
			return otherwise
		}
		for _, line := range lines {
			flushes, keys = flushes+number(line, "count", 1), keys+number(line, "keys", 0)
		}
		if len(lines) > 2*actionLines+5 || flushes != 2*loops+1 || keys != 2*loops {
			t.Errorf("%d lines account for %d flushes of %d keys", len(lines), flushes, keys)
		}
	})
}

func TestActionLogOfStandby(t *testing.T) {
	t.Parallel()
	primary := startCluster(t, 1, nil).members[0]
	primary.must("SET", "k", "v")
	logs := nodeLogs{}
	m := startCluster(t, 1, func(conf *Config) {
		logs.record(conf)
		conf.UsersFile, conf.StandbyOf = saveFile(t, closedUsers), primary.conf.Redis
	}).members[0]
	logs.awaitAction(m, `"ACL SETUSER" target=app source=users-file index=`)
	logs.awaitAction(m, "FOLLOW target="+primary.conf.Redis+" source=standby-of index=")
	logs.awaitAction(m, `"FULL SYNC" source=primary index=`)
	primary.must("FLUSHALL")
	logs.awaitAction(m, "FLUSHALL keys=1 source=primary index=")
	app := m.as("app")
	app.Do(t.Context(), "REPLICAOF", "NO", "ONE")
	logs.awaitAction(m, "UNFOLLOW target="+primary.conf.Redis+" source=client user=app ")
	app.Do(t.Context(), "RAFT", "FOLLOW", primary.conf.Redis, "AUTH", "default", "s3cr3t")
	logs.awaitAction(m, "=FOLLOW target="+primary.conf.Redis+" source=client user=app ")
	if all := []byte(strings.Join(logs[m.host].lines(), "\n")); bytes.Contains(all, []byte("s3cr3t")) {
		t.Errorf("the log has a password:\n%s", all)
	}
}
