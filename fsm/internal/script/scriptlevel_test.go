package script_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/internal/lua"
)

func TestScriptsOfLevels(t *testing.T) {
	for _, c := range []struct{ script, before, after string }{
		{"return redis.REDIS_VERSION .. ' ' .. redis.REDIS_VERSION_NUM", "7.2.4 459268", "8.8.0 526336"},
		{"return server.call('ECHO', server.SERVER_NAME)", "global variable 'server'", "valkey"},
		{"local t = os.clock() while os.clock() < t + 0.001 do end return 'later'", "global variable 'os'", "later"},
		{"cjson.decode_array_with_array_mt(true) return cjson.encode(cjson.decode('[]'))", "a nil value", "[]"},
		{"return cjson.encode(setmetatable({}, {__is_cjson_array = true}))", "{}", "[]"},
		{"cjson.new().encode_number_precision(1) return cjson.encode(0.25)", `"0.2"`, `"0.25"`},
		{"return cjson.encode_keep_buffer('on')", "invalid option", "(integer) 1"},
		{"return redis.call('WAITAOF', 1, 0, 0)[1]", "not allowed", "(integer) 1"},
		{"return redis.call('WAIT', 0, -1)", "(integer) 0", "timeout is negative"},
		{"return redis.acl_check_cmd('eval', 'script')", "(integer) 1", "Wrong number of args"},
		{"return redis.call('auth')", "not allowed", "Wrong number of args"},
		{"return redis.log(9, 'x')", "debug level", "log level"},
		{"local t = {} for i = 1, 50000 do t['key' .. i] = 'value' .. i end return cmsgpack.unpack(cmsgpack.pack(t)).key50000", lua.OutOfSteps, "value50000"},
	} {
		for level, want := range map[uint64]string{fsm.LevelAnswers: c.before, fsm.LevelBacklog: c.after} {
			if got := fsmtest.EvalText(&fsmtest.Machine{T: t, State: fsm.NewStateAt(level)}, c.script); !strings.Contains(got, want) {
				t.Errorf("level %d, %s: got %s, want %s", level, c.script, got, want)
			}
		}
	}
}

// A user's permission for a command does not depend on whether the script may call it.
func TestCheckCommandsThatScriptsCannotCall(t *testing.T) {
	m := fsmtest.New(t)
	m.SetUser("joe", "on", "~*", "+@all", "-config|set")
	const script = "return {redis.acl_check_cmd('config', 'get', 'a') and 1 or 0, redis.acl_check_cmd('config', 'set', 'a', 'b') and 1 or 0}"
	if v := m.As("joe", script); len(v.Elems) != 2 || v.Elems[0].Int != 1 || v.Elems[1].Int != 0 {
		t.Errorf("got %v", v)
	}
}

// A library has the same functions after the level has risen, whether or not the node has restarted.
func TestLibrariesKeepTheirGlobals(t *testing.T) {
	library := func(name string) string {
		return fmt.Sprintf("#!lua name=%s\nredis.register_function('%[1]s' .. redis.REDIS_VERSION_NUM, function() return redis.REDIS_VERSION end)", name)
	}
	m := &fsmtest.Machine{T: t, State: fsm.NewStateAt(fsm.LevelAnswers), Checks: true}
	m.DoSub(1, "FUNCTION|LOAD", library("old"))
	m.Do(1, "TX|LEVEL", "4")
	m.DoSub(1, "FUNCTION|LOAD", library("new"))
	for range 2 {
		for _, name := range []string{"old459268", "new526336"} {
			if v := m.Do(1, "FCALL", name, "0"); v.Str != "8.8.0" {
				t.Errorf("%s: %v", name, v)
			}
		}
		m.State = fsmtest.Restored(t, m.State)
	}
	lower := &fsmtest.Machine{T: t, State: fsm.NewStateAt(fsm.LevelAnswers)}
	lower.Do(0, "LOAD|BEGIN", "a", "force")
	lower.Do(0, "LOAD|PART", "a", "0", string(fsmtest.Encoded(t, m.State)))
	if v := lower.Do(0, "LOAD|END", "a", "force"); v.Str != fsmtest.ErrRestoreLevel.Str {
		t.Errorf("a backup below the level: %v", v)
	}
}

// Neither the steps nor the memory of a change grow with the libraries and scripts that there are.
func TestManyLibraries(t *testing.T) {
	library := func(i int) string {
		return fmt.Sprintf("#!lua name=lib%04d\nredis.register_function('f%04[1]d', function() return 1 end)", i)
	}
	m := fsmtest.New(t)
	m.Checks = false
	m.DoSub(1, "FUNCTION|LOAD", library(9999))
	payload := m.DoSub(1, "FUNCTION|DUMP").Str
	measure := func(script string) (steps int, allocated uint64) {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		for _, words := range [][]string{
			{"FUNCTION|DELETE", "DELETE", "lib9999"}, {"FUNCTION|RESTORE", "RESTORE", payload}, {"FUNCTION|LOAD", "LOAD", "REPLACE", library(9999)},
			{"FCALL", "f9999", "0"}, {"SCRIPT|LOAD", "LOAD", script},
		} {
			tx := fsmtest.TxOn(m.State, cost.New(cost.Limit))
			if v := fsm.Lookup(words[0]).Run(tx, fsmtest.Bulks(words...)); v.IsError() {
				t.Fatalf("%s: %v", words[0], v)
			}
			steps += tx.Meter.Spent()
		}
		runtime.ReadMemStats(&after)
		return steps, after.TotalAlloc - before.TotalAlloc
	}
	fewSteps, fewBytes := measure("return 'a'")
	for i := range 2000 {
		m.DoSub(1, "FUNCTION|LOAD", library(i))
		m.DoSub(1, "SCRIPT|LOAD", fmt.Sprint("return ", i))
	}
	if steps, bytes := measure("return 'b'"); steps != fewSteps || bytes > 2*fewBytes {
		t.Errorf("%d steps and %d bytes, but %d and %d with one library", steps, bytes, fewSteps, fewBytes)
	}
}

// A library that cannot be added leaves the others as they were.
func TestFailedReplaceKeepsLibraries(t *testing.T) {
	library := func(name, prefix string) string {
		return fmt.Sprintf("#!lua name=%s\nfor i = 1, 100 do redis.register_function('%s' .. i, function() return i end) end", name, prefix)
	}
	m := fsmtest.New(t)
	m.DoSub(1, "FUNCTION|LOAD", library("a", "a"))
	m.DoSub(1, "FUNCTION|LOAD", library("b", "b"))
	if v := m.DoSub(1, "FUNCTION|LOAD", "REPLACE", library("a", "b")); v.Str != "ERR Function b1 already exists" {
		t.Errorf("got %v", v)
	}
	for _, name := range []string{"a77", "b77"} {
		if v := m.Do(1, "FCALL", name, "0"); v.Int != 77 {
			t.Errorf("%s: %v", name, v)
		}
	}
}
