package keys_test

import (
	"fmt"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/commands/payload"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/rdb"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

// What DUMP answers makes the same value again.
func TestDumpAndRestore(t *testing.T) {
	m := fsmtest.New(t)
	m.Checks = false
	m.Do(0, "SET", "s", "\x00 text \xff")
	m.Do(0, "SET", "n", "-9223372036854775808")
	for i := range 1000 {
		n := fmt.Sprint(i)
		m.Do(0, "RPUSH", "l", n)
		m.Do(0, "HSET", "h", "f"+n, "v"+n)
		m.Do(0, "SADD", "set", "m"+n)
		m.Do(0, "SADD", "ints", n)
		m.Do(0, "ZADD", "z", fmt.Sprint(float64(i)/8-3), "m"+n)
		m.Do(0, "XADD", "x", "*", "f", n, "g"+fmt.Sprint(i/300), n)
		if i == 9 || i == 400 {
			for _, key := range []string{"l", "h", "set", "ints", "z", "x"} {
				m.Do(0, "COPY", key, key+n)
			}
		}
	}
	m.Do(0, "ZADD", "z9", "inf", "a", "-inf", "b", "5e-324", "c")
	m.Do(0, "SADD", "set9", "5", "4")
	m.Do(0, "XADD", "empty", "5-7", "f", "v")
	m.Do(0, "XDEL", "empty", "5-7")
	m.Checks = true
	for _, key := range m.Do(0, "KEYS", "*").Elems {
		payload := m.Do(0, "DUMP", key.Str)
		if v := m.Do(0, "RESTORE", "copy", "0", payload.Str, "REPLACE"); v.Str != "OK" {
			t.Fatalf("%s: %v", key.Str, v)
		}
		a, b := fsmtest.StoreOf(m.State).Keys.DBs.At(0).Get([]byte(key.Str)), fsmtest.StoreOf(m.State).Keys.DBs.At(0).Get([]byte("copy"))
		b.Rev = a.Rev
		if o, p := fsmtest.EncodedObject(a), fsmtest.EncodedObject(b); o != p {
			t.Errorf("%s: the copy is\n%q, not\n%q", key.Str, p, o)
		}
		if v := m.Do(0, "DUMP", "copy"); v.Str != payload.Str {
			t.Errorf("%s: another dump", key.Str)
		}
	}
	fsmtest.Restored(t, m.State)
}

// What only damaged payloads hold makes no key.
func TestRestoreRefuses(t *testing.T) {
	entry := func(ms uint64) rdb.Entry { return rdb.Entry{ID: rdb.ID{Ms: ms}, Fields: []string{"f", "v"}} }
	for want, values := range map[string][]rdb.Value{
		payload.ErrFormat.Str: {
			{Kind: rdb.List}, {Kind: rdb.Set}, {Kind: rdb.Hash}, {Kind: rdb.ZSet},
			{Kind: rdb.Set, Elems: []string{"a", "a"}},
			{Kind: rdb.Set, Elems: []string{"1", "1"}},
			{Kind: rdb.Hash, Elems: []string{"a", "1", "a", "2"}},
			{Kind: rdb.ZSet, Elems: []string{"a", "a"}, Scores: []float64{1, 2}},
			{Kind: rdb.Streams, Stream: &rdb.Stream{Entries: []rdb.Entry{entry(2), entry(1)}, Last: rdb.ID{Ms: 2}, Added: 2}},
			{Kind: rdb.Streams, Stream: &rdb.Stream{Entries: []rdb.Entry{entry(2)}, Last: rdb.ID{Ms: 1}, Added: 1}},
			{Kind: rdb.Streams, Stream: &rdb.Stream{Entries: []rdb.Entry{entry(2)}, Last: rdb.ID{Ms: 2}}},
			{Kind: rdb.Streams, Stream: &rdb.Stream{Entries: []rdb.Entry{entry(0)}, Last: rdb.ID{Ms: 2}, Added: 1}},
			{Kind: rdb.Streams, Stream: &rdb.Stream{Groups: []rdb.Group{{Name: "g"}, {Name: "g"}}}},
			{Kind: rdb.Streams, Stream: &rdb.Stream{Groups: []rdb.Group{{Name: "g", Consumers: []rdb.Consumer{{Name: "c"}, {Name: "c"}}}}}},
		},
	} {
		for _, v := range values {
			m := fsmtest.New(t)
			m.Do(0, "SET", "k", "old")
			if got := m.Do(0, "RESTORE", "k", "0", string(rdb.AppendDump(nil, &v)), "REPLACE"); got.Str != want {
				t.Errorf("%+v: got %v", v, got)
			}
			if got := m.Do(0, "GET", "k"); got.Str != "old" {
				t.Errorf("%+v: the old value is gone", v)
			}
		}
	}
}

func TestDumpOfClassicValues(t *testing.T) {
	m := fsmtest.New(t)
	for i, v := range fsmtest.TypedValues {
		args := fsmtest.Bulks("", "k", string(v.Append(nil, resp.Canonical)))
		m.Write(0, 0, fsm.Lookup("CLASSIC|SET"), args, []bool{false, false, true})
		got := m.Do(0, "DUMP", "k")
		if o := fsmtest.StoreOf(m.State).Keys.DBs.At(0).Get([]byte("k")); (o.Kind == keyspace.Classic) != (got.Str == spec.ErrorID("dump-classic").Reply().Str) {
			t.Errorf("value %d: %v", i, got)
		}
	}
}
