package limits

import (
	"bytes"
	"errors"
	"testing"

	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// fakeGauges have one resource that may be short. Either has a headroom of 64 MB.
type fakeGauges struct {
	resource Resource
	short    bool
	used     int64
}

func (g *fakeGauges) Short(r Resource) bool   { return g.short && r == g.resource }
func (g *fakeGauges) Used(Resource) int64     { return g.used }
func (g *fakeGauges) Has(*level.Feature) bool { return true }
func (g *fakeGauges) PinnedLimit() int        { return 256 * mb }

const (
	shortAt = 100 * mb // what is in use when a shortage begins
	now     = 1 << 40
)

// shortage begins one, with workers that are running or not.
func shortage(r Resource, workers bool) (*Shortage, *fakeGauges) {
	s, g := new(Shortage), &fakeGauges{r, true, shortAt}
	if workers {
		s.Taken(now)
	}
	s.Update(g, now)
	return s, g
}

// judge has a request do what a says, and add so many bytes. It returns the error, or "" if the request stays.
func judge(s *Shortage, g *fakeGauges, a Activity, worker bool, bytes int64) string {
	a.before = s.Begin(g, false).before
	g.used += bytes
	if why := s.Judge(g, &a, worker, now); why != nil {
		g.used -= bytes
		return why.(Rejection).Reply.Str
	}
	return ""
}

func TestShortageBeginsAndEnds(t *testing.T) {
	for ago, returns := range map[int64]int64{RecentTake: 1000, RecentTake + 1: 0} {
		s, g := new(Shortage), &fakeGauges{used: shortAt}
		s.Taken(now - ago)
		if s.Update(g, now); s.Active() {
			t.Fatal("active with nothing short")
		}
		g.short = true
		s.Update(g, now)
		g.used += mb
		if s.Update(g, now); s.Base != (usage{DiskSpace: shortAt}) || s.Returns != returns || s.draining() != (returns > 0) {
			t.Errorf("%d ms after a take: %+v", ago, s)
		}
		g.short = false
		if s.Update(g, now); s.Active() || s.Returns != 0 {
			t.Errorf("after the end: %+v", s)
		}
	}
}

// Requests of a megabyte fill their share of the headroom, and one more may cross the line.
func TestShares(t *testing.T) {
	for r, refusal := range map[Resource]resp.Value{DiskSpace: ErrReserved, PinnedMemory: ErrPinned} {
		for name, c := range map[string]struct {
			Activity
			draining, worker bool
			admitted         int
		}{
			"a producer":                 {Activity{queued: 1}, true, false, 0},
			"a producer that also takes": {Activity{taken: 1, queued: 2}, true, false, 0},
			"a job that is filed":        {Activity{filed: 1}, true, false, 0},
			"a job that was never taken": {Activity{queued: 1}, false, true, 0},
			"a job in a registry":        {Activity{noted: 1, payload: true}, false, false, 0},
			"a worker that starts":       {Activity{noted: 1}, false, false, 2},
			"other data, with no worker": {Activity{}, false, false, 2},
			"a script that stores much":  {Activity{Starts: true}, false, false, 2},
			"a result":                   {Activity{}, true, false, 33},
			"a running job":              {Activity{noted: 1, payload: true}, true, false, 49},
			"a job that is put back":     {Activity{queued: 1}, true, true, 49},
			"a job that is moved":        {Activity{taken: 1, queued: 1}, false, false, 64},
		} {
			s, g := shortage(r, c.draining)
			c.stores = true
			n, why := -1, ""
			for ; why == "" && n < 100; n++ {
				why = judge(s, g, c.Activity, c.worker, mb)
			}
			if n != c.admitted || why != refusal.Str {
				t.Errorf("%s: admitted %d times, want %d; then %q", name, n, c.admitted, why)
			}
			if why := judge(s, g, Activity{stores: true}, false, -1); why != "" {
				t.Errorf("after %s, a request that frees space: %s", name, why)
			}
		}
	}
}

func TestWorkersReturnWhatWasTaken(t *testing.T) {
	s, g := shortage(DiskSpace, false)
	judge(s, g, Activity{taken: 3}, true, 0)
	for i := range 4 {
		if why := judge(s, g, Activity{stores: true, queued: 1}, true, 1); (why == "") != (i < 3) {
			t.Errorf("job %d: %q", i+1, why)
		}
	}
}

// Clients that borrow faster than workers take stop at a quarter of the headroom. Their first requests get another eighth.
func TestLoansAreBounded(t *testing.T) {
	s, g := shortage(DiskSpace, true)
	push, n := Activity{stores: true, queued: 1, Borrows: true}, 0
	for _, want := range []int{16, 24} {
		for push.Starts = n > 0; judge(s, g, push, false, mb) == "" && n < 100; n++ {
		}
		if n != want {
			t.Errorf("%d MB were lent, want %d", n, want)
		}
	}
	judge(s, g, Activity{stores: true}, true, 4*mb) // results
	if judge(s, g, Activity{taken: 1}, false, -mb); judge(s, g, push, false, mb) == "" {
		t.Error("a job that left a registry has repaid a loan")
	}
	if judge(s, g, Activity{taken: 1, popped: true}, false, -mb); judge(s, g, push, false, mb) != "" {
		t.Error("a pop has not repaid a loan")
	}
	if judge(s, g, Activity{}, false, -4*mb); judge(s, g, push, false, mb) != "" {
		t.Error("nothing is lent although the data have shrunk")
	}
}

func command(line string) (*spec.Row, [][]byte) {
	args := bytes.Fields([]byte(line))
	return spec.Lookup(string(args[0])), args
}

func TestTurnsAway(t *testing.T) {
	for _, c := range []struct {
		line                     string
		client, worker, returner bool
	}{
		{"RPUSH q job", true, true, false},
		{"XADD s * f v", true, true, false},
		{"SET k v", true, false, false},
		{"SET k v px 5", false, false, false},
		{"HSET k f v", false, false, false},
		{"LPOP q", false, false, false},
	} {
		row, args := command(c.line)
		idle, _ := shortage(DiskSpace, false)
		draining, _ := shortage(DiskSpace, true)
		client, worker, returner := draining.TurnsAway(row, args, false), idle.TurnsAway(row, args, true), draining.TurnsAway(row, args, true)
		if client != c.client || worker != c.worker || returner != c.returner {
			t.Errorf("%+v: got %v, %v, %v", c, client, worker, returner)
		}
	}
}

func TestActivityOfLists(t *testing.T) {
	s := keyspace.Empty()
	key := []byte("q")
	s.Put(&s.DBs[0], key, keyspace.New(keyspace.List, keyspace.NewContainer(keyspace.List, s.Epoch())))
	var a Activity
	run := func(line string, reply resp.Value, change func(*value.List)) {
		change(s.Own(&s.DBs[0], key, s.DBs[0].Get(key)).Value().(*value.List))
		row, args := command(line)
		a.Add(s.Changes(), row, args, &reply)
		s.Measure(nil)
	}
	run("RPUSH q a b c", resp.OK, func(l *value.List) { l.PushBack("a"); l.PushBack("b"); l.PushBack("c") })
	run("RPOP q", resp.OK, func(l *value.List) { l.PopBack() })
	run("RPOP q", errs.Syntax, func(l *value.List) { l.PopBack() })
	if want := (Activity{stores: true, payload: true, queued: 3, taken: 1, popped: true}); a != want {
		t.Errorf("got %+v, want %+v", a, want)
	}
}

func TestShortageEncoding(t *testing.T) {
	s, _ := shortage(PinnedMemory, true)
	var b bytes.Buffer
	e := value.NewEncoder(&b)
	s.Encode(e, level.Newest)
	if err := e.Flush(); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		level uint64
		now   int64
		ok    bool
	}{{level.Newest, now, true}, {3, now, false}, {level.Newest, now - 1, false}} {
		var back Shortage
		d := value.NewDecoder(bytes.NewReader(b.Bytes()), errors.New("damaged"))
		if back.Decode(d, c.level, c.now); (d.Err == nil) != c.ok || back != *s {
			t.Errorf("%+v: got %+v, %v", c, back, d.Err)
		}
	}
}
