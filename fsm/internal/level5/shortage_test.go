package level5

import (
	"bytes"
	"errors"
	"testing"

	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// fakeGauges have one resource that may be short. Either has a headroom of 64 MB.
type fakeGauges struct {
	resource limits.Resource
	short    bool
	used     int64
}

func (g *fakeGauges) Short(r limits.Resource) bool { return g.short && r == g.resource }
func (g *fakeGauges) Used(limits.Resource) int64   { return g.used }
func (g *fakeGauges) Has(f *level.Feature) bool    { return f != level.PinnedGrowth }
func (g *fakeGauges) PinnedLimit() int             { return 256 * mb }

const (
	mb      = 1 << 20
	shortAt = 100 * mb // what is in use when a shortage begins
	now     = 1 << 40
)

// shortage begins one, with workers that are running or not.
func shortage(r limits.Resource, workers bool) (*Shortage, *fakeGauges) {
	s, g := new(Shortage), &fakeGauges{r, true, shortAt}
	if workers {
		s.TakenAt = now
	}
	s.Update(g, now)
	return s, g
}

// judge has a request do what a says, and add so many bytes. It returns the error, or "" if the request stays.
func judge(s *Shortage, g *fakeGauges, a limits.Activity, p limits.Permit, bytes int64) string {
	a.Before = limits.NewActivity(g, false).Before
	g.used += bytes
	if why := s.Judge(g, &a, p, now); why != nil {
		g.used -= bytes
		return why.(limits.Rejection).Reply.Str
	}
	return ""
}

func TestShortageBeginsAndEnds(t *testing.T) {
	for ago, returns := range map[int64]int64{limits.RecentTake: 1000, limits.RecentTake + 1: 0} {
		s, g := new(Shortage), &fakeGauges{used: shortAt}
		s.TakenAt = now - ago
		if s.Update(g, now); s.common().Active() {
			t.Fatal("active with nothing short")
		}
		g.short = true
		s.Update(g, now)
		g.used += mb
		if s.Update(g, now); s.Base[limits.DiskSpace] != shortAt || s.Returns != returns || s.draining() != (returns > 0) {
			t.Errorf("%d ms after a take: %+v", ago, s)
		}
		g.short = false
		if s.Update(g, now); s.common().Active() || s.Returns != 0 {
			t.Errorf("after the end: %+v", s)
		}
	}
}

// Requests of a megabyte fill their share of the headroom, and one more may cross the line.
func TestShares(t *testing.T) {
	for r, refusal := range map[limits.Resource]resp.Value{limits.DiskSpace: limits.ErrReserved, limits.PinnedMemory: limits.ErrPinned} {
		for name, c := range map[string]struct {
			limits.Activity
			draining, worker bool
			admitted         int
		}{
			"a producer":                 {limits.Activity{Queued: 1}, true, false, 0},
			"a producer that also takes": {limits.Activity{Taken: 1, Queued: 2}, true, false, 0},
			"a job that is filed":        {limits.Activity{Filed: 1}, true, false, 0},
			"a job that was never taken": {limits.Activity{Queued: 1}, false, true, 0},
			"a job in a registry":        {limits.Activity{Noted: 1, Payload: true}, false, false, 0},
			"a worker that starts":       {limits.Activity{Noted: 1}, false, false, 2},
			"other data, with no worker": {limits.Activity{}, false, false, 2},
			"a script that stores much":  {limits.Activity{}, false, false, 2},
			"a result":                   {limits.Activity{}, true, false, 33},
			"a running job":              {limits.Activity{Noted: 1, Payload: true}, true, false, 49},
			"a job that is put back":     {limits.Activity{Queued: 1}, true, true, 49},
			"a job that is moved":        {limits.Activity{Taken: 1, Queued: 1}, false, false, 64},
		} {
			s, g := shortage(r, c.draining)
			c.Stores = true
			n, why := -1, ""
			for ; why == "" && n < 100; n++ {
				why = judge(s, g, c.Activity, limits.Permit{Worker: c.worker, Starts: name == "a script that stores much"}, mb)
			}
			if n != c.admitted || why != refusal.Str {
				t.Errorf("%s: admitted %d times, want %d; then %q", name, n, c.admitted, why)
			}
			if why := judge(s, g, limits.Activity{Stores: true}, limits.Permit{}, -1); why != "" {
				t.Errorf("after %s, a request that frees space: %s", name, why)
			}
		}
	}
}

func TestWorkersReturnWhatWasTaken(t *testing.T) {
	s, g := shortage(limits.DiskSpace, false)
	judge(s, g, limits.Activity{Taken: 3}, limits.Permit{Worker: true}, 0)
	for i := range 4 {
		if why := judge(s, g, limits.Activity{Stores: true, Queued: 1}, limits.Permit{Worker: true}, 1); (why == "") != (i < 3) {
			t.Errorf("job %d: %q", i+1, why)
		}
	}
}

// Clients that borrow faster than workers take stop at a quarter of the headroom. Their first requests get another eighth.
func TestLoansAreBounded(t *testing.T) {
	s, g := shortage(limits.DiskSpace, true)
	push, n := limits.Activity{Stores: true, Queued: 1}, 0
	loan := limits.Permit{Reserve: true}
	for _, want := range []int{16, 24} {
		for loan.Starts = n > 0; judge(s, g, push, loan, mb) == "" && n < 100; n++ {
		}
		if n != want {
			t.Errorf("%d MB were lent, want %d", n, want)
		}
	}
	judge(s, g, limits.Activity{Stores: true}, limits.Permit{Worker: true}, 4*mb) // results
	if judge(s, g, limits.Activity{Taken: 1}, limits.Permit{}, -mb); judge(s, g, push, loan, mb) == "" {
		t.Error("a job that left a registry has repaid a loan")
	}
	if judge(s, g, limits.Activity{Taken: 1, Popped: true}, limits.Permit{}, -mb); judge(s, g, push, loan, mb) != "" {
		t.Error("a pop has not repaid a loan")
	}
	if judge(s, g, limits.Activity{}, limits.Permit{}, -4*mb); judge(s, g, push, loan, mb) != "" {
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
		idle, _ := shortage(limits.DiskSpace, false)
		draining, _ := shortage(limits.DiskSpace, true)
		client, worker, returner := draining.TurnsAway(row, args, limits.Permit{}, false), idle.TurnsAway(row, args, limits.Permit{Worker: true}, false), draining.TurnsAway(row, args, limits.Permit{Worker: true}, false)
		if client != c.client || worker != c.worker || returner != c.returner {
			t.Errorf("%+v: got %v, %v, %v", c, client, worker, returner)
		}
	}
}

func TestActivityOfLists(t *testing.T) {
	s := keyspace.Empty()
	key := []byte("q")
	s.Put(s.DBs.Open(0), key, keyspace.New(keyspace.List, keyspace.NewContainer(keyspace.List, s.Epoch())))
	var a limits.Activity
	run := func(line string, reply resp.Value, change func(*value.List)) {
		change(s.Own(s.DBs.Open(0), key, s.DBs.At(0).Get(key)).Value().(*value.List))
		row, args := command(line)
		a.Add(s.Changes(), row, args, &reply)
		s.Measure(nil)
	}
	run("RPUSH q a b c", resp.OK, func(l *value.List) { l.PushBack("a"); l.PushBack("b"); l.PushBack("c") })
	run("RPOP q", resp.OK, func(l *value.List) { l.PopBack() })
	run("RPOP q", errs.Syntax, func(l *value.List) { l.PopBack() })
	if want := (limits.Activity{Stores: true, Payload: true, Queued: 3, Taken: 1, Popped: true}); a != want {
		t.Errorf("got %+v, want %+v", a, want)
	}
}

func TestShortageEncoding(t *testing.T) {
	s, _ := shortage(limits.PinnedMemory, true)
	var b bytes.Buffer
	e := value.NewEncoder(&b)
	s.common().Encode(e, level.Newest)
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
		if back.common().Decode(d, c.level, c.now); (d.Err == nil) != c.ok || back != *s {
			t.Errorf("%+v: got %+v, %v", c, back, d.Err)
		}
	}
}
