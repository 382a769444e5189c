package fsm

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/jobs"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/script"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/random"
	"github.com/trivetdb/trivet/test/transcript"
)

// lease takes a job and returns the name of its lease.
func (m *machine) lease(at int64, words ...string) string {
	m.t.Helper()
	v := m.do(at, append([]string{"QUEUE|TAKE", "TAKE", "1"}, words...)...)
	if len(v.Elems) != 2 || len(v.Elems[1].Elems) == 0 {
		m.t.Fatalf("%q: got %+v", words, v)
	}
	return v.Elems[1].Elems[0].Elems[0].Str
}

// A job that returns, and one that was delayed, is a push for all who follow the list.
func TestJobsAreHeardOf(t *testing.T) {
	m := newMachine(t)
	m.do(0, "SETTINGS|SET", "notify-keyspace-events", "Kl")
	m.do(1, "RPUSH", "q", "a", "b", "c")
	first := m.lease(1, "q", "LEASE", "9")
	m.lease(1, "q", "LEASE", "19")
	m.lease(1, "q", "LEASE", "99", "MAXTRIES", "1")
	m.do(1, "QUEUE|ADD", "ADD", "q", "d", "DELAY", "29")
	m.st.Listen(true)
	m.st.Track(true)
	m.st.Flow(true)
	seen := m.revision(0, "q")
	for _, step := range []struct {
		key, event string
		length     int
		do         func()
	}{
		{"q", "rpush", 1, func() { m.do(2, "QUEUE|BACK", "BACK", "q", first) }},
		{"q", "rpush", 2, func() { m.entry(20) }},
		{"q", "lpush", 3, func() { m.entry(30) }},
		{"q:dead", "lpush", 1, func() { m.entry(100) }},
	} {
		m.st.TakeMessages()
		step.do()
		if got := texts(m.st.TakeMessages()); !slices.Equal(got, []string{"__keyspace@0__:" + step.key + " " + step.event}) {
			t.Errorf("%+v: notifications %q", step, got)
		}
		want := []Signal{{DB: 0, Key: step.key}}
		if got := m.st.TakeSignals(); !slices.Equal(got, want) {
			t.Errorf("%+v: signals %v", step, got)
		}
		if got := m.st.TakeTouched(); !slices.Equal(got, want) {
			t.Errorf("%+v: touched %v", step, got)
		}
		if got := m.st.TakeFlows(); !slices.Equal(got, []Flow{{DB: 0, Key: step.key, Change: 1, Length: step.length}}) {
			t.Errorf("%+v: flows %v", step, got)
		}
	}
	if m.watches(0, "q", seen) {
		t.Error("WATCH has not noticed")
	}
}

// The leader proposes an entry when a job is due, and one entry does only so much.
func TestManyJobsAreDue(t *testing.T) {
	m := newMachine(t)
	words := []string{"RPUSH", "q"}
	for i := range 2500 {
		words = append(words, fmt.Sprint(i))
	}
	m.do(1, words...)
	before := m.do(1, "LRANGE", "q", "0", "-1")
	m.lease(1, "q", "LEASE", "9", "COUNT", "2500")
	if at, ok := m.st.NextDue(); !ok || at != 10 {
		t.Errorf("due at %d, %v", at, ok)
	}
	m.check = false
	for _, want := range []int64{1000, 2000, 2500, 2500} {
		m.entry(10)
		if got := m.do(10, "LLEN", "q"); got.Int != want {
			t.Errorf("%d jobs have returned, want %d", got.Int, want)
		}
	}
	if after := m.do(10, "LRANGE", "q", "0", "-1"); !slices.EqualFunc(before.Elems, after.Elems, func(a, b resp.Value) bool { return a.Str == b.Str }) {
		t.Error("they are in another order")
	}
	m.verify()
	m.st = restored(t, m.st)
	if at, ok := m.st.NextDue(); !ok || at != 1+jobs.UsedTime {
		t.Errorf("that the list had leases is forgotten at %d, %v", at, ok)
	}
	m.do(10, "DEL", "q")
	m.entry(10 + jobs.TriedTime)
	m.entry(10 + jobs.TriedTime)
	m.entry(10 + jobs.TriedTime)
	if _, ok := m.st.NextDue(); ok || m.st.store.Keys.DBs[keyspace.JobsDB].Size > 0 {
		t.Error("something is left")
	}
}

// A transaction that fails leaves the jobs as they were, also those that were due.
func TestJobsRollBack(t *testing.T) {
	const script = `redis.call('QUEUE', 'TAKE', 1, 'q', 'LEASE', 5)
		redis.call('QUEUE', 'ADD', 'p', 'x', 'DELAY', 5, 'ID', 'x')
		redis.call('SWAPDB', 0, 1)
		redis.call('FLUSHALL')
		while true do redis.call('TYPE', 'q') end`
	m := newMachine(t)
	m.do(1, "RPUSH", "q", "a", "b")
	m.lease(1, "q", "LEASE", "9")
	m.doSub(1, "SCRIPT|LOAD", script) // it stays in any case
	before := encoded(t, m.st)
	v := m.do(5, "EVAL", script, "0")
	if !strings.Contains(v.Str, "budget") {
		t.Fatalf("got %+v", v)
	}
	if got := m.do(5, "LRANGE", "q", "0", "-1"); len(got.Elems) != 1 || m.st.store.Keys.DBs[keyspace.JobsDB].Size != 2 {
		t.Errorf("%v in the list, %d tables", got, m.st.store.Keys.DBs[keyspace.JobsDB].Size)
	}
	if len(encoded(t, m.st)) > len(before)+200 { // the reply
		t.Error("something is left")
	}
	m.entry(10)
	if got := m.do(10, "LLEN", "q"); got.Int != 2 {
		t.Errorf("%d jobs", got.Int)
	}
}

// Scripts of older logs cannot call the commands, and get the error that they got.
func TestJobsInOldScripts(t *testing.T) {
	for level, want := range map[uint64]string{LevelParts: script.ErrInScript.Str, LevelAnswers: ""} {
		m := newMachine(t)
		m.st = NewStateAt(level)
		for _, call := range []string{"'QUEUE', 'ADD', 'q', 'a'", "'QUEUE', 'DONE', 'q', 'a'"} {
			v := m.do(1, "EVAL", "local v = redis.pcall("+call+") return type(v) == 'table' and v.err or ''", "0")
			if v.Str != want {
				t.Errorf("level %d, %s: %q, want %q", level, call, v.Str, want)
			}
		}
	}
}

// Jobs count for maxmemory. Workers go on when it is full.
func TestJobsTakeMemory(t *testing.T) {
	m := newMachine(t)
	big := strings.Repeat("x", 1000)
	m.do(1, "QUEUE|ADD", "ADD", "q", big, "DELAY", "5")
	if n := m.st.Bytes(); n < 1000 {
		t.Errorf("a delayed job has %d bytes", n)
	}
	m.do(1, "SETTINGS|SET", "maxmemory", "1000")
	if v := m.do(1, "QUEUE|ADD", "ADD", "q", "y"); v.Str != errs.OOM.Str {
		t.Errorf("got %+v", v)
	}
	m.do(6, "QUEUE|DONE", "DONE", "q", m.lease(6, "q", "LEASE", "9"))
	if n := m.st.Bytes(); n > 300 || m.st.store.Keys.DBs[keyspace.JobsDB].Size > 1 { // that the list had leases
		t.Errorf("%d bytes are left", n)
	}
	m.entry(6 + jobs.UsedTime)
	if n := m.st.Bytes(); n != 0 {
		t.Errorf("%d bytes are left later", n)
	}
}

// A list that was used with leases is known as long as it has jobs, though its workers are gone,
// and forgotten soon after.
func TestUsedLists(t *testing.T) {
	m := newMachine(t)
	m.do(1, "LPUSH", "q", "a", "b")
	m.do(1, "QUEUE|DONE", "DONE", "q", m.lease(1, "q", "LEASE", "9"))
	known := func(at int64) int { return len(m.do(at, "QUEUE|SCAN", "SCAN", "0").Elems[1].Elems) }
	at := int64(1)
	for range 3 {
		at += jobs.UsedTime
		m.entry(at)
		if known(at) != 1 {
			t.Errorf("forgotten at %d, though a job waits", at)
		}
	}
	m.do(at, "LPOP", "q")
	m.entry(at + jobs.UsedTime)
	if known(at+jobs.UsedTime) != 0 || m.st.store.Keys.DBs[keyspace.JobsDB].Size != 0 {
		t.Error("an empty list is not forgotten")
	}
}

// Whatever workers do, with snapshots in between, each job that was added is in the list, taken,
// delayed or dead until it is done.
func TestRandomJobs(t *testing.T) {
	g := newGenerator(t)
	a, b := newMachine(t), newMachine(t)
	added, done := int64(0), int64(0)
	at := int64(1000)
	both := func(words ...string) resp.Value {
		v, w := a.do(at, words...), b.do(at, words...)
		if transcript.Format(v) != transcript.Format(w) {
			t.Fatalf("%q: %+v and %+v", words, v, w)
		}
		return v
	}
	leased := func() string {
		name := "none"
		if all := both("QUEUE|PEEK", "PEEK", "q", "TAKEN", "COUNT", "99").Elems; len(all) > 0 {
			name = all[g.IntN(len(all))].Elems[0].Str
		}
		return name
	}
	dead := func() int64 { return both("LLEN", "q:dead").Int }
	for i := 0; i < random.Size(300, 3000) || (dead() == 0 || done == 0) && i < 10_000; i++ { // some seeds need more
		at += int64(g.IntN(5))
		element, ms := fmt.Sprint(g.IntN(30)), fmt.Sprint(g.IntN(40))
		switch g.IntN(10) {
		case 0:
			added += both("QUEUE|ADD", "ADD", "q", element, "ID", element, "WINDOW", ms).Int
		case 1:
			added += both("QUEUE|ADD", "ADD", "q", element, "DELAY", ms).Int
		case 2:
			both("LPUSH", "q", element)
			added++
		case 3, 4, 5:
			both("QUEUE|TAKE", "TAKE", "1", "q", "LEASE", "20", "COUNT", fmt.Sprint(1+g.IntN(4)), "MAXTRIES", "6")
		case 6:
			done += both("QUEUE|DONE", "DONE", "q", leased(), leased()).Int
		case 7:
			both("QUEUE|BACK", "BACK", "q", leased(), "DELAY", ms)
		case 8:
			both("QUEUE|BACK", "BACK", "q", leased(), "SILENT")
		case 9:
			both("QUEUE|EXTEND", "EXTEND", "q", leased(), ms)
		}
		if g.IntN(20) == 0 {
			b.st = restored(t, b.st)
		}
		if !bytes.Equal(encoded(t, a.st), encoded(t, b.st)) {
			t.Fatal("the states differ")
		}
		left := both("LLEN", "q").Int
		for _, n := range both("TX|JOBS", "q").Elems {
			left += n.Int
		}
		if left != added-done {
			t.Fatalf("%d jobs are left, %d were added, %d are done", left, added, done)
		}
	}
	if dead := dead(); dead == 0 || done == 0 {
		t.Errorf("%d jobs are dead, %d are done", dead, done)
	}
}
