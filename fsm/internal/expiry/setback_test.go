package expiry_test

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/random"
)

const (
	day   = 24 * 60 * 60 * 1000
	right = 1_700_000_000_000
	wrong = right + day // the log's time stays there, also after the step back
)

func setBack(m *fsmtest.Machine, at, seen, by int64) bool {
	m.T.Helper()
	v := m.Do(at, "TX|SETBACK", fmt.Sprint(seen), fmt.Sprint(by))
	if v.IsError() {
		m.T.Fatal(v.Str)
	}
	return v.Int == 1
}

func wantInt(m *fsmtest.Machine, want, at int64, words ...string) {
	m.T.Helper()
	if v := m.Do(at, words...); v.Kind != resp.Integer || v.Int != want {
		m.T.Errorf("%q: got %+v, want %d", words, v, want)
	}
}

func TestSetBack(t *testing.T) {
	t.Parallel()
	m := fsmtest.New(t)
	m.Do(right, "SET", "old", "x", "PXAT", fmt.Sprint(right+2*day))
	m.DoSub(right, "QUEUE|ADD", "later", "x", "AT", fmt.Sprint(right+2*day))
	m.DoSub(wrong, "QUEUE|ADD", "jobs", "x", "ID", "a", "WINDOW", "5000")
	m.Lease(wrong, "jobs", "LEASE", "1000")
	m.Do(wrong, "SET", "lock", "x", "PX", "30000")
	m.DoSub(wrong, "QUEUE|ADD", "soon", "x", "DELAY", "1000")
	m.Do(wrong, "XADD", "stream", "*", "f", "v")
	m.Do(wrong, "FEED|KEEP", "")
	if !setBack(m, wrong, 0, day) || m.State.Now() != right || m.State.LogTime() != wrong {
		t.Fatalf("the time is %d, and the log's %d", m.State.Now(), m.State.LogTime())
	}
	if setBack(m, wrong, 0, day) {
		t.Error("a second leader's decision on the same time has set it back again")
	}
	if m.State.Feed().ID != "" {
		t.Error("the replication stream goes on, so its marks go back")
	}
	m.State = fsmtest.Restored(t, m.State)

	m.Do(wrong, "SET", "new", "x", "PXAT", fmt.Sprint(right+5000))
	wantInt(m, 4900, wrong+100, "PTTL", "new") // a reader that was told its time before the step
	wantInt(m, 2*day, wrong, "PTTL", "old")
	wantInt(m, 30000, wrong, "PTTL", "lock")
	if id := m.Do(wrong, "XADD", "stream", "*", "f", "v").Str; id != fmt.Sprint(wrong, "-1") {
		t.Errorf("the next ID is %s", id)
	}
	m.Entry(wrong + 999)
	wantInt(m, 0, wrong+999, "EXISTS", "jobs", "soon")
	m.Entry(wrong + 1000)
	wantInt(m, 2, wrong+1000, "EXISTS", "jobs", "soon")
	m.DoSub(wrong+4999, "QUEUE|ADD", "jobs", "x", "ID", "a")
	wantInt(m, 1, wrong+4999, "LLEN", "jobs")
	m.DoSub(wrong+5000, "QUEUE|ADD", "jobs", "x", "ID", "a")
	wantInt(m, 2, wrong+5000, "LLEN", "jobs")
	m.Entry(wrong + 2*day - 1)
	wantInt(m, 0, wrong+2*day-1, "LLEN", "later")
	m.Entry(wrong + 2*day)
	wantInt(m, 1, wrong+2*day, "LLEN", "later")
}

func TestSetBackRevivesNoKey(t *testing.T) {
	t.Parallel()
	m := fsmtest.New(t)
	m.Checks = false
	for i := range 2*exec.MaxExpiredPerEntry + 1 {
		m.Do(right, "SET", fmt.Sprint(i), "x", "PX", "1000")
	}
	for entries := 1; !setBack(m, wrong, 0, day); entries++ {
		if entries == 3 {
			t.Fatal("the time is not set back after the last key is gone")
		}
	}
	wantInt(m, 0, wrong, "DBSIZE")
}

// No limit on requests keeps a small cluster with many locks from setting its time back.
func TestSetBackOfManyKeys(t *testing.T) {
	t.Parallel()
	m := fsmtest.New(t).Set("node-memory", fmt.Sprint(128<<20)).LeastWorkLimit()
	m.Checks = false
	for round := range 101 {
		g := new(fsm.Group)
		for i := range 1000 {
			g.Add(fsm.Lookup("SET"), fsmtest.Bulks("", fmt.Sprint(round, ":", i), "x", "PX", fmt.Sprint(1000+round)), nil)
		}
		m.Pipeline(wrong, 0, g)
	}
	if !setBack(m, wrong, 0, day) {
		t.Fatal("the time was not set back")
	}
	wantInt(m, 1099, wrong, "PTTL", "99:999")
	wantInt(m, 1100+day, wrong, "PTTL", "100:0")
}

// Whatever a state holds, it can be decoded after a step back, and the copy goes on as it does.
func TestSetBackOfAnyState(t *testing.T) {
	t.Parallel()
	g, m := fsmtest.NewGenerator(t), fsmtest.New(t)
	at := int64(wrong)
	for range random.Size(20, 500) {
		for range 100 {
			c := g.Row(spec.Write | spec.Logged)
			args, typed := g.Args(c)
			at += g.Int64N(10)
			m.Write(at, 0, c, args, typed)
		}
		m.Do(at, "SETTINGS|WORKERS", "10.0.0.1")
		m.Do(at, "LOAD|BEGIN", "a", "force")
		m.Do(at, "LARGE|BEGIN", "1", "8")
		twin := *m
		twin.State = fsmtest.Restored(t, m.State)
		seen, by := m.State.Setback().Total, 1+g.Int64N(day)
		if !setBack(m, at, seen, by) || !setBack(&twin, at, seen, by) {
			t.Fatal("the time was not set back")
		}
		if !bytes.Equal(fsmtest.Encoded(t, fsmtest.Restored(t, m.State)), fsmtest.Encoded(t, twin.State)) {
			t.Fatal("the copies differ")
		}
		if seen := m.State.Settings().WorkerSeen("10.0.0.1"); seen != m.State.Now() {
			t.Fatalf("at %d, a worker was last seen at %d", m.State.Now(), seen)
		}
	}
}
