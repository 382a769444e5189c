package keys_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/resp"
)

// in runs a command in a database.
func in(m *fsmtest.Machine, db int, at int64, words ...string) resp.Value {
	m.T.Helper()
	return m.Run(at, db, fsm.Lookup(words[0]), fsmtest.Bulks(words...), nil)
}

// A swap is a change to each watched key that is in one of the databases, even
// where it is undone.
func TestSwapTouchesWatchedKeys(t *testing.T) {
	m := fsmtest.New(t)
	g := &fsm.Group{} // both keys have the same revision
	for _, words := range [][]string{{"SET", "both", "1"}, {"TX|SELECT", "1"}, {"SET", "both", "2"}, {"SET", "one", "v"}} {
		g.Add(fsm.Lookup(words[0]), fsmtest.Bulks(words...), nil)
	}
	m.Seq++
	m.Entry(0, fsm.Batch{Origin: fsmtest.Origin, Seq: m.Seq, Body: g.Append(nil, 0)})
	type place struct {
		key string
		db  int
	}
	for times := range 2 {
		revs := map[place]int64{}
		for _, key := range []string{"both", "one", "none"} {
			for db := range 3 {
				revs[place{key, db}] = m.Revision(db, key)
			}
		}
		m.Do(0, "SWAPDB", "0", "1")
		if times == 1 {
			m.Do(0, "SWAPDB", "1", "0")
		}
		m.State = fsmtest.Restored(t, m.State)
		for p, rev := range revs {
			never := p.key == "none" || p.db == 2
			if ok := m.Watches(p.db, p.key, rev); ok != never {
				t.Errorf("%d: %+v: %v", times, p, ok)
			}
		}
	}
}

func TestSwapKeepsDeadlinesAndFrozenViews(t *testing.T) {
	m := fsmtest.New(t)
	in(m, 0, 0, "SET", "a", "zero", "PX", "50")
	in(m, 0, 0, "RPUSH", "l", "1", "2")
	in(m, 3, 0, "SET", "a", "three", "PX", "30")
	in(m, 3, 0, "SET", "b", "three")
	frozen := m.State.Freeze()
	before := fsmtest.EncodedView(t, frozen)
	m.Do(0, "SWAPDB", "0", "3")
	in(m, 3, 0, "RPUSH", "l", "3")
	in(m, 0, 0, "PERSIST", "b")
	in(m, 3, 0, "PEXPIRE", "a", "60")
	if !bytes.Equal(fsmtest.EncodedView(t, frozen), before) {
		t.Error("a frozen view changed")
	}
	if m.State.Expiring(0) != 1 || m.State.Expiring(3) != 1 {
		t.Errorf("%d and %d keys expire", m.State.Expiring(0), m.State.Expiring(3))
	}
	m.State = fsmtest.Restored(t, m.State)
	for _, want := range []struct {
		at          int64
		zero, three int
	}{{29, 2, 2}, {30, 1, 2}, {59, 1, 2}, {60, 1, 1}} {
		m.Entry(want.at)
		if zero, three := m.State.Len(0), m.State.Len(3); zero != want.zero || three != want.three {
			t.Errorf("at %d: %d and %d keys", want.at, zero, three)
		}
	}
	m.Do(100, "FLUSHALL")
	m.State = fsmtest.Restored(t, m.State)
}

func TestSwapSignals(t *testing.T) {
	m := fsmtest.New(t)
	m.Do(0, "RPUSH", "l", "1")
	m.State.Listen(true)
	m.Do(0, "SWAPDB", "4", "0")
	if got := m.State.TakeSignals(); !slices.Equal(got, []fsm.Signal{{DB: 4, All: true}, {DB: 0, All: true}}) {
		t.Errorf("got %v", got)
	}
	in(m, 4, 0, "MOVE", "l", "2")
	if got := m.State.TakeSignals(); !slices.Equal(got, []fsm.Signal{{DB: 2, Key: "l"}}) {
		t.Errorf("got %v", got)
	}
	m.Do(0, "SWAPDB", "4", "4")
	if got := m.State.TakeSignals(); len(got) > 0 {
		t.Errorf("got %v", got)
	}
}

func TestKeysOfSort(t *testing.T) {
	for words, want := range map[string][]int{
		"SORT k":                           {1},
		"SORT k BY store GET store DESC":   {1},
		"SORT k LIMIT store store STORE d": {1, 6},
		"SORT k STORE a store b":           {1, 5},
		"SORT k GET STORE STORE z":         {1, 5},
		"SORT k STORE":                     {1},
		"SORT k LIMIT 1":                   {1},
		"SORT_RO k STORE d":                {1},
	} {
		args := fsmtest.Bulks(strings.Fields(words)...)
		if got := fsm.Lookup(string(args[0])).KeysOf(args); !slices.Equal(got, want) {
			t.Errorf("%s: keys at %v, want %v", words, got, want)
		}
	}
}
