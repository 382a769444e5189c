package fsm

import (
	"bytes"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/str"
	"github.com/trivetdb/trivet/fsm/internal/commands/syntax"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/random"
)

// big runs a command on a machine without walking its invariants, which takes long
// where values are large.
func (m *machine) big(words ...string) resp.Value {
	m.t.Helper()
	c := Lookup(words[0])
	return m.write(1, 0, c, bulks(words...), nil)
}

// stringCommand draws a command on few keys with large strings.
func (g *generator) stringCommand() []string {
	key := func() string { return fmt.Sprintf("s%d", g.IntN(4)) }
	n := func(most int) string { return fmt.Sprint(g.IntN(most) - most/8) }
	some := func(n int) string { return strings.Repeat(g.bytes(37), n/37+1)[:n] }
	bit := func() string { return fmt.Sprint(g.IntN(2)) }
	most := []int{100, value.LongFrom, 4 * value.LongFrom, 3 << 19}[g.IntN(4)]
	all := [][]string{
		{"SETBIT", key(), fmt.Sprint(g.IntN(8 * most)), bit()},
		{"SETBIT", key(), fmt.Sprint(g.IntN(8 * most)), bit()},
		{"SETRANGE", key(), fmt.Sprint(g.IntN(most)), some(g.IntN(9000))},
		{"SETRANGE", key(), fmt.Sprint(g.IntN(most)), some(g.IntN(9))},
		{"APPEND", key(), some(g.IntN(9))},
		{"APPEND", key(), some(g.IntN(40_000))},
		{"BITFIELD", key(), "SET", "u8", fmt.Sprint(g.IntN(8 * most)), bit(), "INCRBY", "i33", "#" + fmt.Sprint(g.IntN(most/5)), "77", "GET", "i64", fmt.Sprint(g.IntN(8 * most))},
		{"BITFIELD", key(), "OVERFLOW", "FAIL", "SET", "u4", fmt.Sprint(g.IntN(8 * most)), "16", "GET", "u63", "32767"},
		{"BITFIELD_RO", key(), "GET", "u63", fmt.Sprint(g.IntN(8 * most))},
		{"GETBIT", key(), fmt.Sprint(g.IntN(8 * most))},
		{"GETRANGE", key(), n(most), n(most)},
		{"BITCOUNT", key(), n(most), n(most), "BIT"},
		{"BITCOUNT", key()},
		{"BITPOS", key(), bit(), n(most)},
		{"BITPOS", key(), bit(), n(most), n(most), "BIT"},
		{"BITOP", []string{"AND", "OR", "XOR"}[g.IntN(3)], key(), key(), key()},
		{"BITOP", "NOT", key(), key()},
		{"GET", key()}, {"STRLEN", key()}, {"MGET", key(), "l", key()}, {"DUMP", key()}, {"OBJECT|ENCODING", "ENCODING", key()},
		{"COPY", key(), key(), "REPLACE"}, {"RENAME", key(), key()}, {"MOVE", key(), "1"}, {"DEL", key()},
		{"GETSET", key(), some(g.IntN(2 * value.LongFrom))}, {"GETDEL", key()}, {"GETEX", key(), "PX", "900"},
		{"SET", key(), some(g.IntN(2 * value.LongFrom)), "GET"}, {"MSET", key(), some(most % 20000), key(), "x"},
		{"INCR", key()}, {"INCRBYFLOAT", key(), "1"}, {"PFADD", key(), "a"}, {"PFCOUNT", key()}, {"PFMERGE", key(), key()},
		{"LCS", key(), key(), "LEN"}, {"SORT", "l", "ALPHA", "BY", "s*", "GET", "s*"}, {"SWAPDB", "0", "1"},
		{"MEMORY|USAGE", "USAGE", key()}, {"CLASSIC|GET", key()}, {"SCAN", "0", "TYPE", "string"}, {"EXPIRE", key(), "1"},
	}
	return all[g.IntN(len(all))]
}

// plain makes all strings of a state plain ones, as a restore does.
func plain(s *State) {
	for db := range s.store.Keys.DBs {
		for o := range s.store.Keys.DBs[db].All() {
			if _, long := o.Value().(*value.LongString); long {
				s.store.Keys.Own(&s.store.Keys.DBs[db], []byte(o.Key), o).SetText(o.Text().String())
				s.store.Measure()
			}
		}
	}
}

// Whether strings are in parts is not to be seen: replies, costs, sizes and
// encodings are those of a state whose strings are all plain.
func TestLongStringsUnseen(t *testing.T) {
	t.Parallel()
	n := random.Size(500, 4000)
	g := newGenerator(t)
	parts, flat := newMachine(t), newMachine(t)
	seen := 0
	var views []*Frozen
	var want [][]byte
	for _, m := range []*machine{parts, flat} {
		m.check = false
		m.do(0, "RPUSH", "l", "0", "1", "2", "3")
	}
	for i := range n {
		words := g.stringCommand()
		c, at := Lookup(words[0]), parts.st.Now()+int64(g.IntN(9))
		if c == nil {
			t.Fatal(words[0])
		}
		replies, left := [2]resp.Value{}, [2]int{}
		for j, m := range []*machine{parts, flat} {
			m.index++
			m.st.store.Keys.Index, m.st.store.Now = m.index, at
			m.st.sweep.Begin(&m.st.store)
			tx := txOn(m.st, cost.New(cost.Limit))
			tx.Now = at
			replies[j] = runRead(tx, c, bulks(words...), nil)
			m.st.store.Measure()
			left[j] = tx.Meter.Left()
		}
		for db := range parts.st.store.Keys.DBs {
			for o := range parts.st.store.Keys.DBs[db].All() {
				if _, long := o.Value().(*value.LongString); long {
					seen++
				}
			}
		}
		plain(flat.st)
		a, b := replies[0].Append(nil, resp.Canonical), replies[1].Append(nil, resp.Canonical)
		switch {
		case !bytes.Equal(a, b):
			t.Fatalf("step %d, %.60q: %.90q and %.90q", i, words, a, b)
		case left[0] != left[1]:
			t.Fatalf("step %d, %.60q: %d steps left, and %d", i, words, left[0], left[1])
		case parts.st.Bytes() != flat.st.Bytes():
			t.Fatalf("step %d, %.60q: %d bytes, and %d", i, words, parts.st.Bytes(), flat.st.Bytes())
		}
		if g.IntN(20) == 0 {
			for _, m := range []*machine{parts, flat} {
				if err := m.st.Check(); err != nil {
					t.Fatalf("step %d, %.60q: %v", i, words, err)
				}
			}
			now := encoded(t, parts.st)
			if !bytes.Equal(now, encoded(t, flat.st)) {
				t.Fatalf("step %d, %.60q: the encodings differ", i, words)
			}
			if g.IntN(4) == 0 {
				views, want = append(views, parts.st.Freeze()), append(want, now)
			}
			if g.IntN(10) == 0 {
				parts.st = restored(t, parts.st)
				parts.st.store.Level = NewestLevel
			}
		}
	}
	for i, f := range views {
		var b bytes.Buffer
		if err := f.Encode(&b); err != nil || !bytes.Equal(b.Bytes(), want[i]) {
			t.Fatalf("view %d changed: %v", i, err)
		}
	}
	if seen < n {
		t.Errorf("a string was in parts only %d times", seen)
	}
}

// taken returns the bytes of memory that f takes.
func taken(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

// What changes a part of a large string costs what it changes, also right after a
// freeze.
func TestLongStringChangesCostLittle(t *testing.T) {
	m := newMachine(t)
	m.check = false
	m.big("SETRANGE", "k", num.Format(int64(syntax.MaxString-99)), "x")
	commands := [][]string{
		{"SETBIT", "k", "77777777", "1"}, {"SETBIT", "k", "77777777", "0"}, {"APPEND", "k", "x"},
		{"SETRANGE", "k", "33333333", "some text"}, {"BITFIELD", "k", "INCRBY", "u8", "#44444444", "7"},
	}
	for _, prepare := range []struct {
		what string
		f    func()
	}{
		{"as it is", func() {}},
		{"after a freeze", func() { m.st.Freeze() }},
		{"plain", func() { plain(m.st) }},
	} {
		for _, words := range commands {
			prepare.f()
			var v resp.Value
			if n := taken(func() { v = m.big(words...) }); n > 128<<10 || v.IsError() {
				t.Errorf("%s, %s: takes %d bytes: %v", words[0], prepare.what, n, v)
			}
		}
	}
	if n := taken(func() { m.big("SETBIT", "new", "500000000", "1") }); n > 128<<10 {
		t.Errorf("a new bitmap takes %d bytes", n)
	}
}

// What a transaction that is ended did to long strings is taken back.
func TestLongStringsUndone(t *testing.T) {
	g := newGenerator(t)
	m := newMachine(t)
	m.check = false
	rounds := random.Size(40, 200)
	m.big("RPUSH", "l", "0", "1")
	for i := range rounds {
		m.big(g.stringCommand()...)
		if i%7 == 0 {
			m.st.Freeze()
		}
		before, size := withoutOrigins(t, m.st), m.st.Bytes()
		group := &Group{Atomic: true}
		for range 4 {
			words := g.stringCommand()
			group.Add(Lookup(words[0]), bulks(words...), nil)
		}
		group.Add(endings["TEST|OVERRUN"], bulks("TEST|OVERRUN"), nil)
		m.seq++
		m.entry(1, Batch{Origin: testOrigin, Seq: m.seq, Body: group.Append(nil, 0)})
		if !bytes.Equal(withoutOrigins(t, m.st), before) || m.st.Bytes() != size {
			t.Fatalf("round %d: something is left", i)
		}
		if err := m.st.Check(); err != nil {
			t.Fatalf("round %d: %v", i, err)
		}
	}
}

// withoutOrigins is encoded without the index and what origins were answered.
func withoutOrigins(t *testing.T, s *State) []byte {
	origins, index, deliveries := s.store.Origins, s.store.Keys.Index, s.store.Deliveries.List
	s.store.Origins, s.store.Keys.Index, s.store.Deliveries.List = map[uint64]exec.LastBatch{}, 0, slices.Clone(deliveries)
	for i := range s.store.Deliveries.List {
		s.store.Deliveries.List[i].Seq, s.store.Deliveries.List[i].Place = 0, 0 // which follow from the batches
	}
	defer func() { s.store.Origins, s.store.Keys.Index, s.store.Deliveries.List = origins, index, deliveries }()
	b := encoded(t, s)
	return b[:len(b)-4] // the checksum
}

// TestDigestInParts has a string in parts give the digest of the same one in one piece.
func TestDigestInParts(t *testing.T) {
	l := value.NewLongString("", 1)
	whole := ""
	for i := range 40 {
		piece := strings.Repeat(fmt.Sprint(i), 1000+i*997)
		l.Patch(len(whole), []byte(piece))
		whole += piece
		if got, want := str.DigestOf(l.Text()), str.DigestOf(value.TextOf(whole)); got != want {
			t.Fatalf("%d bytes: got %s, want %s", len(whole), got, want)
		}
	}
}
