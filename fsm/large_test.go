package fsm_test

import (
	"bytes"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"unsafe"
	"weak"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

// TestLarge carries out groups that came in parts, with other writes between them.
func TestLarge(t *testing.T) {
	s := fsmtest.NewSender(t)
	var g fsm.Group
	g.Add(fsm.Lookup("SET"), fsmtest.Bulks("", "k", strings.Repeat("long", 1000)), nil)
	g.Add(fsm.Lookup("INCR"), fsmtest.Bulks("", "n"), nil)
	g.Add(fsm.Lookup("GETDEL"), fsmtest.Bulks("", "k"), nil)
	for i, how := range []string{"", fsm.LargeAtomic} {
		id := fmt.Sprint(i)
		s.Parts(id, g.Bytes(), 700)
		s.Do("INCR", "other")
		v := s.Do("LARGE|RUN", id, "0", how)
		if len(v.Elems) != 3 || v.Elems[0].Str != "OK" || v.Elems[1].Int != int64(i+1) || len(v.Elems[2].Str) != 4000 {
			t.Errorf("%q: got %.200v", how, v)
		}
		if len(fsmtest.StoreOf(s.Machines[0].State).Large) > 0 {
			t.Error("the parts are kept")
		}
		if v := s.Do("LARGE|RUN", id, "0", how); v.Str != fsm.ErrLargeGone.Str {
			t.Errorf("once more: got %v", v)
		}
	}
}

// TestLargeKept keeps a large value where its parts were put together, and copies what has
// much beside it, which would stay in memory with it, and what a script made of it.
func TestLargeKept(t *testing.T) {
	s := fsmtest.NewSender(t)
	value := strings.Repeat("0123456789", exec.MinShared/5)
	var g fsm.Group
	for _, words := range [][]string{
		{"SET", "most", value}, {"SET", "less", value[:exec.MinShared]}, {"HSET", "h", "f", value}, {"RPUSH", "l", value},
		{"EVAL", "redis.call('SET', KEYS[1], ARGV[1])", "1", "script", value},
	} {
		g.Reset()
		g.Add(fsm.Lookup(words[0]), append([][]byte{nil}, fsmtest.Bulks(words[1:]...)...), nil)
		g.Add(fsm.Lookup("SET"), fsmtest.Bulks("", "other", value[:exec.MinShared/6]), nil)
		s.Parts("1", g.Bytes(), 500_000)
		got := fsmtest.StoreOf(s.Machines[0].State).Large[0].Got
		if v := s.Do("LARGE|RUN", "1", "0", ""); len(v.Elems) != 2 || v.Elems[0].IsError() {
			t.Fatalf("%s %s: %.200v", words[0], words[1], v)
		}
		if words[0] != "SET" {
			continue
		}
		kept := fsmtest.StoreOf(s.Machines[0].State).Keys.DBs.At(0).Get([]byte(words[1])).Str
		first, at := uintptr(unsafe.Pointer(&got[0])), uintptr(unsafe.Pointer(unsafe.StringData(kept)))
		if in := first <= at && at < first+uintptr(len(got)); in != (words[1] == "most") {
			t.Errorf("%s: kept in the parts: %v", words[1], in)
		}
	}
	s.Parts("2", bytes.Repeat([]byte("x"), 3*exec.MinShared), 200_000) // what has come before stays as it is
	for _, words := range [][]string{{"GET", "most"}, {"HGET", "h", "f"}, {"LINDEX", "l", "0"}, {"GET", "script"}} {
		if v := s.Do(words...); v.Str != value {
			t.Errorf("%q: %.100v", words, v)
		}
	}
}

// TestLargeWrong sends what no sound node would. All is answered, nothing has an effect.
func TestLargeWrong(t *testing.T) {
	s := fsmtest.NewSender(t)
	set := fsmtest.GroupOf(fsm.Lookup("SET"), fsmtest.Bulks("", "k", "v"), nil).Bytes()
	for _, words := range [][]string{
		{"LARGE|PART", "1", "0", "x"}, {"LARGE|RUN", "1", "0", ""}, {"LARGE|BEGIN", "1", "268435457"},
		{"LARGE|BEGIN", "x", "1"}, {"LARGE|BEGIN", "1", "-1"},
	} {
		if v := s.Do(words...); !v.IsError() {
			t.Errorf("%q: got %v", words, v)
		}
	}
	s.Do("LARGE|BEGIN", "1", "10")
	s.Do("LARGE|PART", "1", "0", "12345")
	for _, words := range [][]string{
		{"LARGE|PART", "1", "0", "12345"}, {"LARGE|PART", "1", "6", "1"}, {"LARGE|PART", "1", "5", "123456"},
		{"LARGE|PART", "2", "5", "1"}, {"LARGE|RUN", "1", "0", ""},
	} {
		if v := s.Do(words...); v.Str != fsm.ErrLargeGone.Str {
			t.Errorf("%q: got %v", words, v)
		}
	}
	nested := fsmtest.GroupOf(fsm.Lookup("LARGE|RUN"), fsmtest.Bulks("", "9", "0", ""), nil).Bytes()
	for name, b := range map[string]string{
		"no commands": "\xff\xff\xff", "a cut command": string(set[:len(set)-1]), "bytes behind": string(set) + "\x01", "an unknown command": "\x01\x06NEW",
		"a local command": "\x01\x08PING", "no name": "\x00",
	} {
		s.Parts("9", []byte(b), 5)
		if v := s.Do("LARGE|RUN", "9", "0", ""); v.Str != fsm.ErrLargeBytes.Str {
			t.Errorf("%s: got %v", name, v)
		}
	}
	for _, how := range []string{"", fsm.LargeAtomic} {
		s.Parts("9", nested, 5)
		if v := s.Do("LARGE|RUN", "9", "0", how); len(v.Elems) != 1 || v.Elems[0].Str != fsm.ErrLargeNested.Str {
			t.Errorf("one in another: got %v", v)
		}
	}
	for _, from := range []string{"1", "-1", "x"} {
		s.Parts("9", set, 5)
		if v := s.Do("LARGE|RUN", "9", from, ""); !v.IsError() {
			t.Errorf("from %s: got %v", from, v)
		}
	}
	if n := s.Machines[0].State.Keys(); n != 0 {
		t.Errorf("%d keys", n)
	}
}

// TestLargeRoom has the writes of several origins wait for one another, in the order in
// which they began.
func TestLargeRoom(t *testing.T) {
	s := fsmtest.NewSender(t)
	as := func(id uint64, words ...string) resp.Value {
		s.Origin.ID = id
		return s.Do(words...)
	}
	begin := func(id uint64, size int) int64 { return as(id, "LARGE|BEGIN", "1", fmt.Sprint(size)).Int }
	const half = fsm.LargeRoom / 2
	for _, c := range []struct {
		origin uint64
		size   int
		room   int64
	}{
		{1, half, 1}, {2, half, 1},
		{3, 2 * fsm.LargeRoom, 0}, // waits for all others
		{4, 1, 0},                 // waits for 3, though there would be room
		{1, half, 1}, {3, 2 * fsm.LargeRoom, 0},
		{1, 0, 0}, {3, 2 * fsm.LargeRoom, 0},
		{2, 0, 0}, {4, 1, 0}, {3, 2 * fsm.LargeRoom, 1},
		{3, 0, 0}, {4, 1, 1},
	} {
		if got := begin(c.origin, c.size); got != c.room {
			t.Fatalf("%+v: got %d", c, got)
		}
	}
	begin(5, 2*fsm.LargeRoom)
	if v := as(5, "LARGE|PART", "1", "0", "x"); v.Str != fsm.ErrLargeGone.Str {
		t.Errorf("a part without room: got %v", v)
	}
	s.Now += fsm.MaxLargePause
	begin(5, 2*fsm.LargeRoom)
	s.Now++
	if got := begin(5, 2*fsm.LargeRoom); got != 1 {
		t.Error("parts that nobody adds to are kept")
	}
	s.Origin.Life++
	if s.Do("SET", "k", "v"); len(fsmtest.StoreOf(s.Machines[0].State).Large) != 0 {
		t.Error("the parts of an earlier life are kept")
	}
	begin(6, 1)
	begin(7, 1)
	for _, m := range s.Machines {
		m.Index++
		m.State.SetMembers(m.Index, []uint64{7})
		if len(fsmtest.StoreOf(m.State).Large) != 1 || fsmtest.StoreOf(m.State).Large[0].Origin != 7 {
			t.Errorf("after a removal: %v", fsmtest.StoreOf(m.State).Large)
		}
	}
}

// TestLargeLetGo keeps nothing of what has come once it was carried out, and values were
// copied out of it.
func TestLargeLetGo(t *testing.T) {
	m := fsmtest.New(t)
	do := func(words ...string) resp.Value {
		return m.Write(1, 0, fsm.Lookup(words[0]), fsmtest.Bulks(words...), nil)
	}
	b := fsmtest.GroupOf(fsm.Lookup("MSET"), fsmtest.Bulks("", "a", strings.Repeat("a", 1000), "b", strings.Repeat("b", 1000)), nil).Bytes()
	do("LARGE|BEGIN", "1", fmt.Sprint(len(b)))
	do("LARGE|PART", "1", "0", string(b))
	got := weak.Make(&fsmtest.StoreOf(m.State).Large[0].Got[0])
	if v := do("LARGE|RUN", "1", "0", ""); len(v.Elems) != 1 || v.Elems[0].Str != "OK" {
		t.Fatalf("got %v", v)
	}
	if runtime.GC(); got.Value() != nil {
		t.Error("what has come is still in memory")
	}
	runtime.KeepAlive(m)
}

// TestLargeCut carries out a group that one entry has no room for.
func TestLargeCut(t *testing.T) {
	s := fsmtest.NewSender(t)
	spend := &fsm.Command{Row: &spec.Row{Name: "TEST|LONG", Arity: -1, Flags: spec.Write}, Run: func(tx *fsm.Tx, _ [][]byte) resp.Value {
		tx.Charge(limits.EntrySteps / 2)
		return resp.OK
	}}
	exec.Table["TEST|LONG"] = spend
	defer delete(exec.Table, "TEST|LONG")
	var g fsm.Group
	for range 5 {
		g.Add(spend, [][]byte{nil}, nil)
		g.Add(fsm.Lookup("INCR"), fsmtest.Bulks("", "n"), nil)
	}
	s.Parts("1", g.Bytes(), 10)
	var replies []resp.Value
	for entries := 0; len(replies) < g.Len(); entries++ {
		s.Now += fsm.MaxLargePause // the commands may take long
		v := s.Do("LARGE|RUN", "1", fmt.Sprint(len(replies)), "")
		if len(v.Elems) == 0 || entries > 3 {
			t.Fatalf("after %d replies: %v", len(replies), v)
		}
		replies = append(replies, v.Elems...)
	}
	if n := s.Do("GET", "n").Str; n != "5" || len(replies) != 10 {
		t.Errorf("n is %s after %d replies", n, len(replies))
	}
}

// TestLargeFault has commands end by a fault in the middle of a large write, and of
// entries that begin again for it.
func TestLargeFault(t *testing.T) {
	s := fsmtest.NewSender(t)
	var g fsm.Group
	g.Add(fsm.Lookup("INCR"), fsmtest.Bulks("", "n"), nil)
	g.Add(fsmtest.Endings["TEST|HALF"], fsmtest.Bulks("", "SET", "k", "v"), nil)
	g.Add(fsm.Lookup("INCR"), fsmtest.Bulks("", "n"), nil)
	for i, how := range []string{"", fsm.LargeAtomic} {
		id := fmt.Sprint(i)
		s.Parts(id, g.Bytes(), 7)
		v := s.Do("LARGE|RUN", id, "0", how)
		if len(v.Elems) != 3 || !strings.HasSuffix(v.Elems[1].Str, fsm.ErrFault.Str) || v.Elems[0].IsError() != (i == 1) {
			t.Errorf("%q: got %v", how, v)
		}
		if n := s.Do("GET", "n").Str; n != "2" {
			t.Errorf("%q: n is %s", how, n)
		}
	}
	for _, m := range s.Machines {
		m.State.TakePanics()
	}
	// A part and a fault in one entry: the part is added once.
	b := fsmtest.GroupOf(fsm.Lookup("SET"), fsmtest.Bulks("", "k", "value"), nil).Bytes()
	s.Do("LARGE|BEGIN", "5", fmt.Sprint(len(b)))
	half := fsmtest.GroupOf(fsm.Lookup("LARGE|PART"), fsmtest.Bulks("", "5", "0", string(b[:4])), nil)
	half.Add(fsmtest.Endings["TEST|HALF"], fsmtest.Bulks("", "SET", "k", "v"), nil)
	half.Add(fsm.Lookup("LARGE|PART"), fsmtest.Bulks("", "5", "4", string(b[4:])), nil)
	half.Add(fsm.Lookup("LARGE|RUN"), fsmtest.Bulks("", "5", "0", ""), nil)
	if r := s.Batch(half.Append(nil, 0)).Replies; r[0].Str != "OK" || r[2].Str != "OK" || len(r[3].Elems) != 1 {
		t.Errorf("got %v", r)
	}
	if v := s.Do("GET", "k").Str; v != "value" {
		t.Errorf("k is %q", v)
	}
}

// TestLargeNames names what a large write does, for an entry that ends processes.
func TestLargeNames(t *testing.T) {
	s := fsmtest.NewSender(t)
	var g fsm.Group
	g.Add(fsm.Lookup("SET"), fsmtest.Bulks("", "k", "v"), nil)
	g.Add(fsm.Lookup("INCR"), fsmtest.Bulks("", "n"), nil)
	s.Parts("1", g.Bytes(), 100)
	run := fsmtest.GroupOf(fsm.Lookup("LARGE|RUN"), fsmtest.Bulks("", "1", "0", ""), nil).Append(nil, 0)
	if got := s.Machines[0].State.Names(&fsm.Batch{Origin: s.Origin, Body: run}); !slices.Equal(got, []string{"LARGE|RUN", "SET", "INCR"}) {
		t.Errorf("got %q", got)
	}
}
