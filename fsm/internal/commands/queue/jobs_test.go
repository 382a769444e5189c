package queue_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/internal/jobs"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/random"
	"github.com/trivetdb/trivet/test/transcript"
)

// A job that returns, and one that was delayed, is a push for all who follow the list.
func TestJobsAreHeardOf(t *testing.T) {
	m := fsmtest.New(t)
	m.Do(0, "SETTINGS|SET", "notify-keyspace-events", "Kl")
	m.Do(1, "RPUSH", "q", "a", "b", "c")
	first := m.Lease(1, "q", "LEASE", "9")
	m.Lease(1, "q", "LEASE", "19")
	m.Lease(1, "q", "LEASE", "99", "MAXTRIES", "1")
	m.Do(1, "QUEUE|ADD", "ADD", "q", "d", "DELAY", "29")
	m.State.Listen(true)
	m.State.Track(true)
	m.State.Flow(true)
	seen := m.Revision(0, "q")
	for _, step := range []struct {
		key, event string
		length     int
		do         func()
	}{
		{"q", "rpush", 1, func() { m.Do(2, "QUEUE|BACK", "BACK", "q", first) }},
		{"q", "rpush", 2, func() { m.Entry(20) }},
		{"q", "lpush", 3, func() { m.Entry(30) }},
		{"q:dead", "lpush", 1, func() { m.Entry(100) }},
	} {
		m.State.TakeMessages()
		step.do()
		if got := fsmtest.Texts(m.State.TakeMessages()); !slices.Equal(got, []string{"__keyspace@0__:" + step.key + " " + step.event}) {
			t.Errorf("%+v: notifications %q", step, got)
		}
		want := []fsm.Signal{{DB: 0, Key: step.key}}
		if got := m.State.TakeSignals(); !slices.Equal(got, want) {
			t.Errorf("%+v: signals %v", step, got)
		}
		if got := m.State.TakeTouched(); !slices.Equal(got, want) {
			t.Errorf("%+v: touched %v", step, got)
		}
		if got := m.State.TakeFlows(); !slices.Equal(got, []fsm.Flow{{DB: 0, Key: step.key, Change: 1, Length: step.length}}) {
			t.Errorf("%+v: flows %v", step, got)
		}
	}
	if m.Watches(0, "q", seen) {
		t.Error("WATCH has not noticed")
	}
}

// The leader proposes an entry when a job is due, and one entry does only so much.
func TestManyJobsAreDue(t *testing.T) {
	m := fsmtest.New(t)
	words := []string{"RPUSH", "q"}
	for i := range 2500 {
		words = append(words, fmt.Sprint(i))
	}
	m.Do(1, words...)
	before := m.Do(1, "LRANGE", "q", "0", "-1")
	m.Lease(1, "q", "LEASE", "9", "COUNT", "2500")
	if at, ok := m.State.NextDue(); !ok || at != 10 {
		t.Errorf("due at %d, %v", at, ok)
	}
	m.Checks = false
	for _, want := range []int64{1000, 2000, 2500, 2500} {
		m.Entry(10)
		if got := m.Do(10, "LLEN", "q"); got.Int != want {
			t.Errorf("%d jobs have returned, want %d", got.Int, want)
		}
	}
	if after := m.Do(10, "LRANGE", "q", "0", "-1"); !slices.EqualFunc(before.Elems, after.Elems, func(a, b resp.Value) bool { return a.Str == b.Str }) {
		t.Error("they are in another order")
	}
	m.Verify()
	m.State = fsmtest.Restored(t, m.State)
	if at, ok := m.State.NextDue(); !ok || at != 1+jobs.UsedTime {
		t.Errorf("that the list had leases is forgotten at %d, %v", at, ok)
	}
	m.Do(10, "DEL", "q")
	m.Entry(10 + jobs.TriedTime)
	m.Entry(10 + jobs.TriedTime)
	m.Entry(10 + jobs.TriedTime)
	if _, ok := m.State.NextDue(); ok || fsmtest.StoreOf(m.State).Keys.DBs.At(keyspace.JobsDB).Size > 0 {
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
	m := fsmtest.New(t)
	m.Do(1, "RPUSH", "q", "a", "b")
	m.Lease(1, "q", "LEASE", "9")
	m.DoSub(1, "SCRIPT|LOAD", script) // it stays in any case
	before := fsmtest.Encoded(t, m.State)
	v := m.Do(5, "EVAL", script, "0")
	if !strings.Contains(v.Str, "budget") {
		t.Fatalf("got %+v", v)
	}
	if got := m.Do(5, "LRANGE", "q", "0", "-1"); len(got.Elems) != 1 || fsmtest.StoreOf(m.State).Keys.DBs.At(keyspace.JobsDB).Size != 2 {
		t.Errorf("%v in the list, %d tables", got, fsmtest.StoreOf(m.State).Keys.DBs.At(keyspace.JobsDB).Size)
	}
	if len(fsmtest.Encoded(t, m.State)) > len(before)+200 { // the reply
		t.Error("something is left")
	}
	m.Entry(10)
	if got := m.Do(10, "LLEN", "q"); got.Int != 2 {
		t.Errorf("%d jobs", got.Int)
	}
}

// Scripts of older logs cannot call the commands, and get the error that they got.
func TestJobsInOldScripts(t *testing.T) {
	for level, want := range map[uint64]string{fsm.LevelParts: "ERR This Redis command is not allowed from script", fsm.LevelAnswers: ""} {
		m := fsmtest.New(t)
		m.State = fsm.NewStateAt(level)
		for _, call := range []string{"'QUEUE', 'ADD', 'q', 'a'", "'QUEUE', 'DONE', 'q', 'a'"} {
			v := m.Do(1, "EVAL", "local v = redis.pcall("+call+") return type(v) == 'table' and v.err or ''", "0")
			if v.Str != want {
				t.Errorf("level %d, %s: %q, want %q", level, call, v.Str, want)
			}
		}
	}
}

// Jobs count for maxmemory. Workers go on when it is full.
func TestJobsTakeMemory(t *testing.T) {
	m := fsmtest.New(t)
	big := strings.Repeat("x", 1000)
	m.Do(1, "QUEUE|ADD", "ADD", "q", big, "DELAY", "5")
	if n := m.State.Bytes(); n < 1000 {
		t.Errorf("a delayed job has %d bytes", n)
	}
	m.Do(1, "SETTINGS|SET", "maxmemory", "1000")
	if v := m.Do(1, "QUEUE|ADD", "ADD", "q", "y"); v.Str != errs.OOM.Str {
		t.Errorf("got %+v", v)
	}
	m.Do(6, "QUEUE|DONE", "DONE", "q", m.Lease(6, "q", "LEASE", "9"))
	if n := m.State.Bytes(); n > 300 || fsmtest.StoreOf(m.State).Keys.DBs.At(keyspace.JobsDB).Size > 1 { // that the list had leases
		t.Errorf("%d bytes are left", n)
	}
	m.Entry(6 + jobs.UsedTime)
	if n := m.State.Bytes(); n != 0 {
		t.Errorf("%d bytes are left later", n)
	}
}

// A list that was used with leases is known as long as it has jobs, though its workers are gone,
// and forgotten soon after.
func TestUsedLists(t *testing.T) {
	m := fsmtest.New(t)
	m.Do(1, "LPUSH", "q", "a", "b")
	m.Do(1, "QUEUE|DONE", "DONE", "q", m.Lease(1, "q", "LEASE", "9"))
	known := func(at int64) int { return len(m.Do(at, "QUEUE|SCAN", "SCAN", "0").Elems[1].Elems) }
	at := int64(1)
	for range 3 {
		at += jobs.UsedTime
		m.Entry(at)
		if known(at) != 1 {
			t.Errorf("forgotten at %d, though a job waits", at)
		}
	}
	m.Do(at, "LPOP", "q")
	m.Entry(at + jobs.UsedTime)
	if known(at+jobs.UsedTime) != 0 || fsmtest.StoreOf(m.State).Keys.DBs.At(keyspace.JobsDB).Size != 0 {
		t.Error("an empty list is not forgotten")
	}
}

// Whatever workers do, with snapshots in between, each job that was added is in the list, taken,
// delayed or dead until it is done.
func TestRandomJobs(t *testing.T) {
	g := fsmtest.NewGenerator(t)
	a, b := fsmtest.New(t), fsmtest.New(t)
	added, done := int64(0), int64(0)
	at := int64(1000)
	both := func(words ...string) resp.Value {
		v, w := a.Do(at, words...), b.Do(at, words...)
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
			b.State = fsmtest.Restored(t, b.State)
		}
		if !bytes.Equal(fsmtest.Encoded(t, a.State), fsmtest.Encoded(t, b.State)) {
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
