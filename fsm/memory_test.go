package fsm_test

import (
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
)

const oom = "OOM command not allowed when used memory > 'maxmemory'."

// fullMachine has more data than maxmemory allows.
func fullMachine(t *testing.T) *fsmtest.Machine {
	m := fsmtest.New(t)
	m.Do(1, "SET", "big", strings.Repeat("x", 2000))
	m.Do(1, "RPUSH", "list", "a", "b", "c")
	m.Do(1, "SETTINGS|SET", "maxmemory", "1000")
	return m
}

func TestMaxMemory(t *testing.T) {
	m := fullMachine(t)
	for _, line := range []string{
		"SET a 1", "SET", "RPUSH list d", "HSET h f v", "LMOVE list list LEFT RIGHT", "COPY big b",
	} {
		words := strings.Fields(line)
		if len(words) == 1 {
			words = append(words, "big", "") // even what would free memory
		}
		if v := m.Do(1, words...); v.Str != oom {
			t.Errorf("%s: %+v", line, v)
		}
	}
	for _, line := range []string{"GET big", "LPOP list", "EXPIRE list 100", "LTRIM list 0 0", "PUBLISH c x"} {
		if v := m.Do(1, strings.Fields(line)...); v.IsError() {
			t.Errorf("%s: %+v", line, v)
		}
	}
	if v := m.Do(1, "SETTINGS|FULL"); v.Int != 1 {
		t.Errorf("full: %+v", v)
	}
	m.Do(1, "DEL", "big")
	if v := m.Do(1, "SET", "a", "1"); v.IsError() {
		t.Errorf("once there is room: %+v", v)
	}
	if v := m.Do(1, "SETTINGS|FULL"); v.Int != 0 {
		t.Errorf("full: %+v", v)
	}
}

// Of a transaction all or nothing is carried out.
func TestMaxMemoryInTransactions(t *testing.T) {
	m := fullMachine(t)
	run := func(lines ...string) []string {
		g := &fsm.Group{}
		for _, line := range lines {
			words := strings.Fields(line)
			g.Add(fsm.Lookup(words[0]), fsmtest.Bulks(words...), nil)
		}
		m.Seq++
		var got []string
		for _, v := range m.Entry(1, fsm.Batch{Origin: fsmtest.Origin, Seq: m.Seq, Body: g.Append(nil, 0)})[0].Replies {
			got = append(got, v.Str)
		}
		return got
	}
	if got := run("TX|ADMIT", "SET a 1", "LPOP list"); got[0] != oom || m.Do(1, "LLEN", "list").Int != 3 {
		t.Errorf("a transaction past the limit: %q", got)
	}
	m.Do(1, "SETTINGS|SET", "maxmemory", "3000")
	long := strings.Repeat("y", 2000)
	got := run("TX|ADMIT", "SET a "+long, "SET b 1")
	if strings.Join(got, " ") != "OK OK OK" {
		t.Errorf("a transaction that passes the limit: %q", got)
	}
	if got := run("SET a 1", "SET b 1"); got[0] != oom || got[1] != oom {
		t.Errorf("after it: %q", got)
	}
}

func TestMaxMemoryInScripts(t *testing.T) {
	const (
		set     = "return redis.call('SET', KEYS[1], 'x')"
		popped  = "redis.call('RPOP', 'list'); return redis.call('SET', KEYS[1], 'x')"
		guarded = "return redis.pcall('SET', KEYS[1], 'x').err"
	)
	for _, c := range []struct{ script, want string }{
		{set, oom},
		{"#!lua\n" + set, oom},
		{"#!lua flags=allow-oom\n" + set, "OK"},
		{"#!lua flags=no-writes\nreturn redis.call('GET', 'none')", ""},
		{"return redis.call('GET', 'none')", ""},
		{popped, "OK"}, // it is not stopped in the middle
		{guarded, oom},
	} {
		m := fullMachine(t)
		if v := m.Do(1, "EVAL", c.script, "1", "k"); !strings.HasPrefix(v.Str, c.want) || c.want == "" && v.IsError() {
			t.Errorf("%s: %+v", c.script, v)
		}
	}
}

// The sum of bytes follows from the data: it is the same whatever way led to it,
// and nothing is left of what was deleted.
func TestBytes(t *testing.T) {
	g := fsmtest.NewGenerator(t)
	m := fsmtest.New(t)
	m.Checks = false
	g.Fill(m, 3000)
	m.Verify()
	if back := fsmtest.Restored(t, m.State); back.Bytes() != m.State.Bytes() || back.Bytes() == 0 {
		t.Errorf("%d bytes, %d after a restore", m.State.Bytes(), back.Bytes())
	}
	sum := int64(0)
	for db := range fsm.FirstDatabases {
		for _, key := range m.Run(m.State.Now(), db, fsm.Lookup("KEYS"), fsmtest.Bulks("KEYS", "*"), nil).Elems {
			sum += m.Run(m.State.Now(), db, fsm.Lookup("MEMORY|USAGE"), fsmtest.Bulks("MEMORY|USAGE", "MEMORY", key.Str), nil).Int
		}
	}
	if sum > m.State.Bytes() {
		t.Errorf("%d bytes, MEMORY USAGE sums up to %d", m.State.Bytes(), sum)
	}
	m.Do(m.State.Now(), "FLUSHALL")
	m.DoSub(m.State.Now(), "SCRIPT|FLUSH")
	m.DoSub(m.State.Now(), "FUNCTION|FLUSH")
	m.Verify()
	if m.State.Bytes() != 0 {
		t.Errorf("%d bytes of nothing", m.State.Bytes())
	}
}
