package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/random"
)

const (
	isOK       = "+OK\r\n"
	isQueued   = "+QUEUED\r\n"
	noDatabase = "-NOPERM No permissions to access database\r\n"
)

// startTeams returns a server with the user team, who may do anything in databases 1 and 3, and an administrator.
func startTeams(t *testing.T) (f *fixture, root *wire) {
	f = start(t, Options{})
	root = dial(t, f.redis)
	root.ask("ACL SETUSER team on >pw ~* &* +@all db=1,3", isOK)
	return f, root
}

func textOf(v resp.Value) string { return string(v.Append(nil, resp.Canonical)) }

// run sends commands that must not fail.
func (w *wire) run(lines ...string) {
	w.t.Helper()
	for _, line := range lines {
		if v := w.value(line); v.IsError() {
			w.t.Fatalf("%s: %s", line, v.Str)
		}
	}
}

// pushes returns what a client of RESP3 is sent before the reply to a PING.
func (w *wire) pushes() (all string) {
	for v := w.value("PING"); v.Kind == resp.Push; v = w.next() {
		all += textOf(v)
	}
	return all
}

// TestConfinedUserReachesNoOtherDatabase sends every command with generated arguments, in transactions and scripts,
// from the user's database and from the one that it logs in to. Nothing of the others may show or change.
func TestConfinedUserReachesNoOtherDatabase(t *testing.T) {
	f, root := startTeams(t)
	r := random.New(t)
	others := func() (all string) {
		for _, db := range []string{"0", "2"} {
			root.run("SELECT " + db)
			for _, line := range []string{"DBSIZE", "GET k", "LRANGE l 0 -1", "PTTL k", "PTTL l", "GET secret", "FUNCTION LIST", "ACL LIST"} {
				all += textOf(root.value(line))
			}
		}
		return all
	}
	root.run("CONFIG SET slowlog-log-slower-than 0", "SET k secret", "RPUSH l secret", "SET secret 1", "SELECT 2", "SET k secret", "RPUSH l secret", "SET secret 1",
		`FUNCTION LOAD "#!lua name=lib\nredis.register_function('f', function() return 1 end)"`)
	before := others()
	words := strings.Fields("k k l new * 0 0 1 2 2 -1 DB REPLACE lib")
	ofConnection := []string{"CLIENT|REPLY", "HELLO"} // they change how replies come
	for _, row := range spec.All() {
		if row.Flags&(spec.Internal|spec.ClassicOnly|spec.Container|spec.Unqueued|spec.Subscriber) != 0 || slices.Contains(ofConnection, row.Name) {
			continue
		}
		team := f.as("team")
		tries := random.Size(4, 100)
		if row.Reach != nil || row.Name == "KEYS" || row.Name == "GET" {
			tries = 200
		}
		for try := range tries {
			args := strings.Split(row.Name, "|")
			for n := max(row.Arity, -row.Arity+r.IntN(3)); len(args) < n; {
				args = append(args, words[r.IntN(len(words))])
			}
			if row.Name == "COPY" && try%2 == 0 {
				args = append(args[:3], "DB", words[r.IntN(len(words))])
			}
			line := strings.Join(args, " ")
			if try == tries/2 {
				team.value("SELECT 1")
			}
			for _, line := range []string{
				"SET k own", "MULTI", line, "GET k", "EXEC", "MULTI", line, "EXEC",
				`EVAL "return {redis.pcall(unpack(ARGV)), redis.pcall('GET', 'k')}" 0 ` + line,
				`EVAL_RO "return {redis.pcall(unpack(ARGV)), redis.pcall('GET', 'k')}" 0 ` + line,
			} {
				if reply := textOf(team.value(line)); strings.Contains(reply, "secret") && !strings.HasPrefix(row.Name, "COMMAND|") {
					t.Fatalf("with %q, %s answers %q", args, line, reply)
				}
			}
		}
		team.ask("QUIT", isOK)
		if after := others(); after != before {
			t.Fatalf("%s has changed %q to %q", row.Name, before, after)
		}
	}
}

func TestDatabasesOfConnections(t *testing.T) {
	f, root := startTeams(t)
	team := f.as("team")
	team.ask("GET k", noDatabase)
	team.ask("WATCH k", noDatabase)
	team.ask("MOVE k 1", noDatabase)
	team.ask("COPY k k DB 1", noDatabase)
	team.send("MULTI\r\nSELECT 1\r\nSET k 1\r\nDISCARD\r\nGET k\r\n")
	team.expect(isOK + isQueued + isQueued + isOK + noDatabase)
	team.send("MULTI\r\nSELECT 1\r\nSET k 1\r\nEXEC\r\nMOVE k 3\r\n")
	team.expect(isOK + isQueued + isQueued + "*2\r\n" + isOK + isOK + ":1\r\n")
	team.ask("COPY k k DB 3 DB 2", noDatabase)
	team.ask("CONFIG GET maxclients", noDatabase)
	root.ask("ACL SETUSER team (+config|get)", isOK)
	team.run("CONFIG GET maxclients")

	team.send("BLPOP l 0\r\n")
	eventually(t, "the client waits", func() bool { return f.counts.Blocked.Load() == 1 })
	root.run("ACL SETUSER team db=3 clearselectors", "SELECT 1", "RPUSH l job")
	team.expect(noDatabase)
	eventually(t, "the job is back", func() bool { return root.value("LLEN l").Int == 1 })

	classic := dial(t, f.classic)
	classic.ask("+AUTH team pw", isOK)
	for _, line := range []string{"+GET k", "+DELETE k", "+FLUSH"} {
		classic.ask(line, noDatabase)
	}

	root.ask("ACL SETUSER team alldbs", isOK)
	team.ask("MONITOR", isOK)
	root.ask("ACL SETUSER team db=3", isOK)
	eventually(t, "the monitor is disconnected", func() bool { return !strings.Contains(root.value("CLIENT LIST").Str, "cmd=monitor") })
}

// TestConfinedUserHearsOfNoOtherDatabase confines a user who already listens to everything.
func TestConfinedUserHearsOfNoOtherDatabase(t *testing.T) {
	for _, listen := range []string{"PSUBSCRIBE *", "PSUBSCRIBE __key*@*", "CLIENT TRACKING ON BCAST", "CLIENT TRACKING ON"} {
		t.Run(listen, func(t *testing.T) {
			f, root := startTeams(t)
			root.run("CONFIG SET notify-keyspace-events AKE", "ACL SETUSER team alldbs")
			team := f.as("team")
			team.run("HELLO 3", "SELECT 1", listen, "MGET secret secret2 own")
			root.run("ACL SETUSER team db=1")
			for _, db := range []string{"0", "2", "10"} {
				root.run("SELECT "+db, "SET secret 1", "COPY secret secret2 DB 4", "MOVE secret 5", "HSET secret2 f v", "DEL secret secret2")
			}
			root.run("SET own 1", "MOVE own 1")
			if heard := team.pushes(); strings.Contains(heard, "secret") || !strings.Contains(heard, "own") {
				t.Errorf("it has heard %q", heard)
			}
		})
	}
}

func TestChannelsOfConfinedUser(t *testing.T) {
	f, root := startTeams(t)
	root.run("ACL SETUSER team resetchannels &__key* &own")
	listener := dial(t, f.redis)
	id := listener.value("CLIENT ID").Int
	for _, channel := range []string{"__keyspace@1__:k", "__keyspace@2__:k", "own", "secret"} {
		listener.run("SUBSCRIBE " + channel)
	}
	team := f.as("team")
	team.ask("PUBSUB CHANNELS", "*2\r\n$16\r\n__keyspace@1__:k\r\n$3\r\nown\r\n")
	team.ask("PUBSUB NUMSUB own secret", "*4\r\n$3\r\nown\r\n:1\r\n$6\r\nsecret\r\n:0\r\n")
	team.ask("PUBLISH __keyspace@2__:k del", noChannel)
	team.ask("SUBSCRIBE __keyevent@2__:del", noChannel)
	team.ask(fmt.Sprint("CLIENT TRACKING ON REDIRECT ", id), "-ERR The client ID you want redirect to does not exist\r\n")
	team.ask(fmt.Sprint("CLIENT TRACKING ON REDIRECT ", f.as("team").value("CLIENT ID").Int), isOK)
	team.run("SUBSCRIBE __keyevent@3__:del")
	root.run("ACL SETUSER team db=1")
	team.closed()
}

func TestDatabaseRulesNeedTheirLevel(t *testing.T) {
	f := start(t, Options{})
	level := fsm.FeatureUserDatabases.Level()
	f.node.set(func() { f.node.state = fsm.NewStateAt(level - 1) })
	root := dial(t, f.redis)
	for _, rule := range []string{"db=1", "ALLDBS", "(+get resetdbs)"} {
		root.ask("ACL SETUSER team on "+rule, "-"+spec.ErrorID("database-rules-level").Reply(level).Str+"\r\n")
	}
	root.ask("ACL SETUSER team ~db=1 >db=1", isOK)
}
