package fsm_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/expiry"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/random"
)

// stringCommand draws a command on few keys with large strings.
func stringCommand(g *fsmtest.Generator) []string {
	key := func() string { return fmt.Sprintf("s%d", g.IntN(4)) }
	n := func(most int) string { return fmt.Sprint(g.IntN(most) - most/8) }
	some := func(n int) string { return strings.Repeat(random.Bytes(g.Rand, 37), n/37+1)[:n] }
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

// Whether strings are in parts is not to be seen: replies, costs, sizes and
// encodings are those of a state whose strings are all plain.
func TestLongStringsUnseen(t *testing.T) {
	t.Parallel()
	n := random.Size(500, 4000)
	g := fsmtest.NewGenerator(t)
	parts, flat := fsmtest.New(t), fsmtest.New(t)
	seen := 0
	var views []*fsm.Frozen
	var want [][]byte
	for _, m := range []*fsmtest.Machine{parts, flat} {
		m.Checks = false
		m.Do(0, "RPUSH", "l", "0", "1", "2", "3")
	}
	for i := range n {
		words := stringCommand(g)
		c, at := fsm.Lookup(words[0]), parts.State.Now()+int64(g.IntN(9))
		if c == nil {
			t.Fatal(words[0])
		}
		replies, left := [2]resp.Value{}, [2]int{}
		for j, m := range []*fsmtest.Machine{parts, flat} {
			m.Index++
			fsmtest.StoreOf(m.State).Keys.Index, fsmtest.StoreOf(m.State).Now = m.Index, at
			new(expiry.Sweep).Begin(fsmtest.StoreOf(m.State))
			tx := fsmtest.TxOn(m.State, cost.New(cost.Limit))
			tx.Now = at
			replies[j] = fsm.RunRead(tx, c, fsmtest.Bulks(words...), nil)
			fsmtest.StoreOf(m.State).Measure()
			left[j] = tx.Meter.Left()
		}
		for db := range fsmtest.StoreOf(parts.State).Keys.DBs.All {
			for o := range fsmtest.StoreOf(parts.State).Keys.DBs.At(db).All() {
				if _, long := o.Value().(*value.LongString); long {
					seen++
				}
			}
		}
		fsmtest.FlattenStrings(flat.State)
		a, b := replies[0].Append(nil, resp.Canonical), replies[1].Append(nil, resp.Canonical)
		switch {
		case !bytes.Equal(a, b):
			t.Fatalf("step %d, %.60q: %.90q and %.90q", i, words, a, b)
		case left[0] != left[1]:
			t.Fatalf("step %d, %.60q: %d steps left, and %d", i, words, left[0], left[1])
		case parts.State.Bytes() != flat.State.Bytes():
			t.Fatalf("step %d, %.60q: %d bytes, and %d", i, words, parts.State.Bytes(), flat.State.Bytes())
		}
		if g.IntN(20) == 0 {
			for _, m := range []*fsmtest.Machine{parts, flat} {
				if err := m.State.Check(); err != nil {
					t.Fatalf("step %d, %.60q: %v", i, words, err)
				}
			}
			now := fsmtest.Encoded(t, parts.State)
			if !bytes.Equal(now, fsmtest.Encoded(t, flat.State)) {
				t.Fatalf("step %d, %.60q: the encodings differ", i, words)
			}
			if g.IntN(4) == 0 {
				views, want = append(views, parts.State.Freeze()), append(want, now)
			}
			if g.IntN(10) == 0 {
				parts.State = fsmtest.Restored(t, parts.State)
				fsmtest.StoreOf(parts.State).Level = fsm.NewestLevel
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

// What a transaction that is ended did to long strings is taken back.
func TestLongStringsUndone(t *testing.T) {
	g := fsmtest.NewGenerator(t)
	m := fsmtest.New(t)
	m.Checks = false
	rounds := random.Size(40, 200)
	m.Big("RPUSH", "l", "0", "1")
	for i := range rounds {
		m.Big(stringCommand(g)...)
		if i%7 == 0 {
			m.State.Freeze()
		}
		before, size := fsmtest.WithoutOrigins(t, m.State), m.State.Bytes()
		group := &fsm.Group{Atomic: true}
		for range 4 {
			words := stringCommand(g)
			group.Add(fsm.Lookup(words[0]), fsmtest.Bulks(words...), nil)
		}
		group.Add(fsmtest.Endings["TEST|OVERRUN"], fsmtest.Bulks("TEST|OVERRUN"), nil)
		m.Seq++
		m.Entry(1, fsm.Batch{Origin: fsmtest.Origin, Seq: m.Seq, Body: group.Append(nil, 0)})
		if !bytes.Equal(fsmtest.WithoutOrigins(t, m.State), before) || m.State.Bytes() != size {
			t.Fatalf("round %d: something is left", i)
		}
		if err := m.State.Check(); err != nil {
			t.Fatalf("round %d: %v", i, err)
		}
	}
}
