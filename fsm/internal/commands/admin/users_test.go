package admin_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
)

func TestScriptsOfUsers(t *testing.T) {
	m := fsmtest.New(t)
	m.SetUser("joe", "on", "nopass", "~k*", "%R~r*", "&c*", "+@all", "-@dangerous", "+eval")
	const (
		command = "ERR The user executing the script can't run this command or subcommand"
		key     = "ERR The user executing the script can't access at least one of the keys mentioned in the command arguments"
		channel = "ERR The user executing the script can't publish to the channel mentioned in the command"
	)
	for _, tt := range []struct{ script, want string }{
		{"return redis.call('SET', 'k', 'v')", "OK"},
		{"return redis.call('GET', 'r')", ""},
		{"return redis.call('COPY', 'r', 'k1')", ""},
		{"return redis.pcall('COPY', 'k', 'r')", key},
		{"return redis.pcall('SET', 'r', 'v')", key},
		{"return redis.pcall('GET', 'x')", key},
		{"return redis.pcall('MSET', 'k', 1, 'x', 2)", key},
		{"return redis.pcall('SET', 'x', 'v')", key},
		{"return redis.pcall('KEYS', '*')", command},
		{"return redis.pcall('FLUSH')", command},
		{"return redis.pcall('PUBLISH', 'd', 'm')", channel},
		{"return redis.pcall('PUBLISH', 'c', 'm')", ""},
		{"return redis.pcall('PING')", "PONG"},
		{"return redis.pcall('CONFIG', 'GET', 'x')", "ERR This Redis command is not allowed from script"},
		{"return tostring(redis.acl_check_cmd('GET', 'k'))", "true"},
		{"return tostring(redis.acl_check_cmd('GET', 'x'))", "false"},
		{"return tostring(redis.acl_check_cmd('KEYS', '*'))", "false"},
		{"return tostring(redis.acl_check_cmd('CONFIG', 'GET', '*'))", "false"},
	} {
		if v := m.As("joe", tt.script); v.Str != tt.want {
			t.Errorf("%s: %+v, want %q", tt.script, v, tt.want)
		}
	}
	var refused []string
	for _, r := range m.State.TakeRefusals() {
		refused = append(refused, r.User+" "+r.Reason.String()+" "+r.Object)
		if r.Origin != fsmtest.Origin.ID {
			t.Errorf("%+v is not of the origin", r)
		}
	}
	want := []string{"joe key r", "joe key r", "joe key x", "joe key x", "joe key x", "joe command keys", "joe command flushdb", "joe channel d"}
	if !slices.Equal(refused, want) {
		t.Errorf("refused %q", refused)
	}
	if v := m.As("nobody", "return redis.call('PING')"); !strings.HasPrefix(v.Str, command) {
		t.Errorf("a user who is not there: %+v", v)
	}
	if v := m.As("default", "return redis.call('KEYS', '*')"); v.IsError() {
		t.Errorf("the default user: %+v", v)
	}
	r := fsm.Request{Command: fsm.Lookup("EVAL_RO"), Args: fsmtest.Bulks("EVAL_RO", "return redis.pcall('GET', 'x')", "0"), User: "joe"}
	if v := m.State.Read(r); v.Str != key {
		t.Errorf("EVAL_RO: %+v", v)
	}
}

// The users outlive a snapshot, and are a part of the state's bytes.
func TestUsersInSnapshots(t *testing.T) {
	m := fsmtest.New(t)
	plain := fsmtest.Encoded(t, m.State)
	frozen := m.State.Freeze()
	m.SetUser("joe", "on", ">one", ">two", "~a", "%R~b", "&c", "+@all", "-get", "+select|a b", "(+get ~x %W~y allchannels)", "()")
	m.SetUser("ann", "skip-sanitize-payload", "allkeys", "allchannels", "+@read", "-@write", "+config|get")
	m.SetUser("", "reset", "nopass")
	m.SetUser("default", "-@dangerous")
	if !m.State.Users().Get("default").Configured {
		t.Error("the password of the default user is not the configured one any more")
	}
	back := fsmtest.Restored(t, m.State)
	for _, name := range m.State.Users().Names() {
		if got, want := back.Users().Get(name).Line(), m.State.Users().Get(name).Line(); got != want {
			t.Errorf("%q, after a restore %q", want, got)
		}
	}
	var b bytes.Buffer
	if err := frozen.Encode(&b); err != nil || !bytes.Equal(b.Bytes()[:len(plain)-4], plain[:len(plain)-4]) {
		t.Errorf("the view changed: %v", err)
	}
	m.SetUser("default", "="+acl.Hash([]byte("flag")), ">own")
	if u := m.State.Users().Get("default"); u.Configured || !u.Admits(acl.Hash([]byte("flag"))) || !u.Admits(acl.Hash([]byte("own"))) || u.Admits("") {
		t.Errorf("the default user is %s", u.Line())
	}
	fsmtest.Restored(t, m.State)
}

func TestRestoredUsersAreAsWritten(t *testing.T) {
	m := fsmtest.New(t)
	m.SetUser("joe", "+get")
	good := string(fsmtest.Encoded(t, m.State))
	for _, change := range [][2]string{{"+get", "+GET"}, {"+get", "nope"}, {"joe", "j e"}, {"default", "defaulu"}} {
		bad := fsmtest.Sealed([]byte(strings.Replace(good, change[0], change[1], 1)))
		if _, err := fsm.Decode(bytes.NewReader(bad)); err == nil {
			t.Errorf("%q for %q is read", change[1], change[0])
		}
	}
}

// TestCategoriesOfLevels has commands whose categories became Redis's with
// LevelAnswers: below, scripts are denied what they always were.
func TestCategoriesOfLevels(t *testing.T) {
	for level, denied := range map[uint64]bool{fsm.LevelAnswers - 1: true, fsm.LevelAnswers: false} {
		m := fsmtest.New(t)
		m.State = fsm.NewStateAt(level)
		m.SetUser("joe", "on", "nopass", "allkeys", "+@all", "-@read")
		if v := m.As("joe", "return redis.call('XINFO', 'HELP')"); v.IsError() != denied {
			t.Errorf("level %d: XINFO HELP answers %v to who may not read", level, v)
		}
		m.SetUser("ann", "on", "nopass", "allkeys", "+@all", "-@keyspace")
		if v := m.As("ann", "return redis.call('MEMORY', 'USAGE', 'none')"); v.IsError() != denied {
			t.Errorf("level %d: MEMORY USAGE answers %v to who lacks @keyspace", level, v)
		}
	}
}

func TestQueueCommandsAreInList(t *testing.T) {
	for level, inList := range map[uint64]bool{fsm.LevelAnswers: false, fsm.LevelBacklog: true} {
		m := fsmtest.New(t)
		m.State = fsm.NewStateAt(level)
		m.SetUser("with", "on", "nopass", "allkeys", "+eval", "+@list")
		m.SetUser("without", "on", "nopass", "allkeys", "+@all", "-@list")
		const add = "return redis.call('QUEUE', 'ADD', KEYS[1], 'job')"
		if with, without := m.As("with", add, "q"), m.As("without", add, "q"); with.IsError() == inList || without.IsError() != inList {
			t.Errorf("level %d: QUEUE ADD answers %v with @list, and %v without", level, with, without)
		}
	}
}

func TestRowsNameKnownCategories(t *testing.T) {
	for _, c := range exec.Table {
		for _, name := range c.Categories {
			if bare, ok := strings.CutPrefix(name, "@"); !ok || !slices.Contains(acl.Categories, bare) {
				t.Errorf("%s is in %q, which no rule can name", c.Name, name)
			}
		}
	}
}

// TestDatabaseRulesWaitForTheirLevel wants the error that older versions give, and then users who outlive a snapshot.
func TestDatabaseRulesWaitForTheirLevel(t *testing.T) {
	for _, rule := range []string{"db=1,255", "resetdbs", "alldbs", "(+get db=2)"} {
		m := fsmtest.New(t)
		m.SetUser("joe", rule)
		if got, want := fsmtest.Restored(t, m.State).Users().Get("joe").Line(), m.State.Users().Get("joe").Line(); got != want {
			t.Errorf("%q, after a restore %q", want, got)
		}
		m = fsmtest.New(t)
		m.State = fsm.NewStateAt(fsm.FeatureUserDatabases.Level() - 1)
		v := m.Write(0, 0, fsm.Lookup("ACL|SETUSER"), fsmtest.Bulks("ACL", "SETUSER", "joe", rule), nil)
		if want := "ERR Error in ACL SETUSER modifier '" + rule + "': Syntax error"; v.Str != want {
			t.Errorf("too early, %s answers %q", rule, v.Str)
		}
	}
}
