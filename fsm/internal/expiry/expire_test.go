package expiry_test

import (
	"fmt"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

func TestExpiryIsInOrderAndBounded(t *testing.T) {
	m := fsmtest.New(t)
	m.Checks = false
	const extra = 300
	psetex := fsm.Lookup("PSETEX")
	for i := range exec.MaxExpiredPerEntry + extra {
		// Deadlines 100, 99, ... repeat, over two databases.
		args := fsmtest.Bulks("PSETEX", fmt.Sprintf("key:%04d", i), num.Format(int64(100-i%100)), "v")
		m.Write(0, i%2, psetex, args, nil)
	}
	m.Do(0, "SET", "stays", "v")
	m.Checks = true
	var last value.Deadline
	for _, want := range []int{extra, 0, 0} {
		// What goes is before all that is left.
		before := due(m.State)
		m.Entry(1000)
		stays := due(m.State)
		for d := range stays {
			delete(before, d)
		}
		for d, db := range before {
			for left, leftDB := range stays {
				if left.At < d.At || left.At == d.At && (leftDB < db || leftDB == db && left.Key < d.Key) {
					t.Fatalf("%v went before %v", *d, *left)
				}
			}
			last = *d
		}
		if got := m.State.Expiring(0) + m.State.Expiring(1); got != want || m.State.Len(0)+m.State.Len(1) != want+1 {
			t.Fatalf("%d keys are left, want %d", got, want)
		}
		if v := m.Do(1000, "KEYS", "*"); len(v.Elems) != 1 || v.Elems[0].Str != "stays" {
			t.Fatalf("KEYS shows %v", v)
		}
		m.State = fsmtest.Restored(t, m.State)
	}
	if last.At == 0 || m.State.Expired() != 0 {
		t.Errorf("last %v, expired %d", last, m.State.Expired())
	}
	if _, ok := m.State.NextDue(); ok {
		t.Error("something is due still")
	}
}

// due returns all deadlines, and the database of each.
func due(s *fsm.State) map[*value.Deadline]int {
	all := map[*value.Deadline]int{}
	for db := range fsmtest.StoreOf(s).Keys.DBs.All {
		for o := range fsmtest.StoreOf(s).Keys.DBs.At(db).All() {
			if o.Due != nil {
				all[o.Due] = db
			}
		}
	}
	return all
}

func TestNextDue(t *testing.T) {
	m := fsmtest.New(t)
	m.Do(0, "SET", "a", "v", "PX", "50")
	m.Do(0, "SET", "b", "v", "PX", "20")
	m.Do(0, "SET", "c", "v", "PX", "30")
	for _, tt := range []struct {
		next    int64
		expired uint64
	}{{20, 0}, {30, 1}, {50, 2}} {
		at, ok := m.State.NextDue()
		if !ok || at != tt.next || m.State.Expired() != tt.expired {
			t.Errorf("got %d, %v, expired %d; want %+v", at, ok, m.State.Expired(), tt)
		}
		m.Entry(at)
	}
}

// Deadlines in the past, which MSETEX allows, go with the next entry.
func TestDeadlineInThePast(t *testing.T) {
	m := fsmtest.New(t)
	m.Do(5000, "MSETEX", "1", "k", "v", "PXAT", "1")
	if m.Do(0, "EXISTS", "k").Int != 0 || m.State.Len(0) != 1 {
		t.Error("the key shows, or is not there to be removed")
	}
	m.Entry(0)
	if m.State.Len(0) != 0 {
		t.Error("the key stays")
	}
}

// A state with keys that are due must answer as one that never had them.
func TestReadsHideWhatIsDue(t *testing.T) {
	g := fsmtest.NewGenerator(t)
	full, clean := fsmtest.New(t), fsmtest.New(t)
	for range 60 {
		key, db := g.Key(), g.IntN(3)
		set := func(m *fsmtest.Machine, args ...string) {
			m.Write(1000, db, fsm.Lookup(args[0]), fsmtest.Bulks(args...), nil)
		}
		if g.IntN(2) == 0 {
			set(full, "SET", key, "v", "PX", "10")
			set(clean, "DEL", key)
		} else {
			set(full, "SET", key, "v")
			set(clean, "SET", key, "v")
		}
	}
	for range 2000 {
		c := g.Row(spec.Read)
		if c.Name == "DBSIZE" || c.Name == "SIMPLEDB|LEN" || c.Name == "RANDOMKEY" || c.Name == "TX|REVISION" {
			continue // it counts what is due, draws anew, tells since when a key is gone
		}
		args, _ := g.Args(c)
		r := fsm.Request{Command: c, Args: args, DB: g.IntN(3), Now: 1010, Seed: 1}
		a, b := full.State.Read(r), clean.State.Read(r)
		if string(a.Append(nil, resp.Canonical)) != string(b.Append(nil, resp.Canonical)) {
			// A page of SCAN counts what is due, so it may end earlier.
			if c.Name != "SCAN" {
				t.Fatalf("%q: got %v, want %v", args, a, b)
			}
		}
	}
}

func TestRandomKeyAmongManyDue(t *testing.T) {
	m := fsmtest.New(t)
	m.Checks = false
	for i := range 3000 {
		m.Do(0, "SET", fmt.Sprint("due:", i), "v", "PX", "10")
	}
	m.Do(0, "SET", "live", "v")
	m.Checks = true
	if v := m.Do(10, "RANDOMKEY"); v.Str != "live" {
		t.Errorf("read: got %v", v)
	}
	// Within a transaction the keys go while they are looked at.
	if v := m.Write(10, 0, fsm.Lookup("RANDOMKEY"), fsmtest.Bulks("RANDOMKEY"), nil); v.Str != "live" {
		t.Errorf("applied: got %v", v)
	}
}
