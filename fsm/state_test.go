package fsm_test

import (
	"bytes"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/resp"
)

// incrBatch is a batch of one INCR of n.
func incrBatch(o fsm.Origin, seq uint64) fsm.Batch {
	return fsm.Batch{Origin: o, Seq: seq, Body: fsmtest.GroupOf(fsm.Lookup("INCR"), fsmtest.Bulks("INCR", "n"), nil).Append(nil, 0)}
}

func TestExactlyOnce(t *testing.T) {
	m := fsmtest.New(t)
	a, b := fsm.Origin{ID: 1, Life: 1}, fsm.Origin{ID: 2, Life: 5}
	send := func(o fsm.Origin, seq uint64) fsm.Result {
		t.Helper()
		r := m.Entry(0, incrBatch(o, seq))[0]
		m.State = fsmtest.Restored(t, m.State)
		return r
	}
	fsmtest.Expect(t, send(a, 1), fsm.Applied, resp.Int(1))
	fsmtest.Expect(t, send(a, 1), fsm.Replayed, resp.Int(1))
	fsmtest.Expect(t, send(b, 1), fsm.Applied, resp.Int(2))
	fsmtest.Expect(t, send(a, 1), fsm.Replayed, resp.Int(1))
	fsmtest.Expect(t, send(a, 2), fsm.Applied, resp.Int(3))
	fsmtest.Expect(t, send(a, 1), fsm.Superseded)
	fsmtest.Expect(t, send(a, 10), fsm.Applied, resp.Int(4)) // a gap: what lay between was given up
	fsmtest.Expect(t, send(a, 9), fsm.Superseded)
	fsmtest.Expect(t, send(a, 10), fsm.Replayed, resp.Int(4))
	a.Life++ // the node starts anew, and counts from 1
	fsmtest.Expect(t, send(a, 1), fsm.Applied, resp.Int(5))
	fsmtest.Expect(t, send(a, 1), fsm.Replayed, resp.Int(5))
	fsmtest.Expect(t, send(fsm.Origin{ID: 1, Life: 1}, 11), fsm.Superseded)
	fsmtest.Expect(t, send(b, 1), fsm.Replayed, resp.Int(2))
	if v := m.Do(0, "GET", "n"); v.Str != "5" {
		t.Errorf("n is %s", v.Str)
	}
}

func TestOneEntryOfManyBatches(t *testing.T) {
	m := fsmtest.New(t)
	a, b := fsm.Origin{ID: 1, Life: 1}, fsm.Origin{ID: 2, Life: 1}
	r := m.Entry(0, incrBatch(a, 1), incrBatch(b, 1), incrBatch(a, 1), incrBatch(a, 2), incrBatch(a, 1))
	fsmtest.Expect(t, r[0], fsm.Applied, resp.Int(1))
	fsmtest.Expect(t, r[1], fsm.Applied, resp.Int(2))
	fsmtest.Expect(t, r[2], fsm.Replayed, resp.Int(1))
	fsmtest.Expect(t, r[3], fsm.Applied, resp.Int(3))
	fsmtest.Expect(t, r[4], fsm.Superseded)
}

func TestBatchOfManyGroups(t *testing.T) {
	m := fsmtest.New(t)
	g := fsmtest.GroupOf(fsm.Lookup("INCR"), fsmtest.Bulks("INCR", "n"), nil)
	g.Add(fsm.Lookup("INCR"), fsmtest.Bulks("INCR", "n"), nil)
	body := g.Append(g.Append(nil, 0), 1)
	r := m.Entry(0, fsm.Batch{Origin: fsmtest.Origin, Seq: 1, Body: body})[0]
	fsmtest.Expect(t, r, fsm.Applied, resp.Int(1), resp.Int(2), resp.Int(1), resp.Int(2))
	if m.State.Len(0) != 1 || m.State.Len(1) != 1 || m.State.Index() != 1 {
		t.Error("the groups did not go to their databases")
	}
}

func TestSetMembers(t *testing.T) {
	m := fsmtest.New(t)
	stays, goes := fsm.Origin{ID: 1, Life: 1}, fsm.Origin{ID: 2, Life: 1}
	m.Entry(0, incrBatch(stays, 7), incrBatch(goes, 7))
	m.Index++
	m.State.SetMembers(m.Index, []uint64{1, 3})
	m.State = fsmtest.Restored(t, m.State)
	if m.State.Index() != m.Index {
		t.Errorf("index %d, want %d", m.State.Index(), m.Index)
	}
	r := m.Entry(0, incrBatch(stays, 7), incrBatch(goes, 7), incrBatch(goes, 6), incrBatch(goes, 8))
	fsmtest.Expect(t, r[0], fsm.Replayed, resp.Int(1))
	fsmtest.Expect(t, r[1], fsm.Replayed) // never applied twice, though its replies are gone
	fsmtest.Expect(t, r[2], fsm.Superseded)
	fsmtest.Expect(t, r[3], fsm.Applied, resp.Int(3))
}

func TestTimeNeverGoesBack(t *testing.T) {
	m := fsmtest.New(t)
	m.Do(1000, "SET", "k", "v", "PX", "100")
	for _, at := range []int64{-5, 0, 999, 1000} {
		m.Entry(at)
		if m.State.Now() != 1000 {
			t.Fatalf("at %d the time became %d", at, m.State.Now())
		}
		if v := m.Do(at, "PTTL", "k"); v.Int != 100 {
			t.Errorf("at %d: PTTL %d", at, v.Int)
		}
	}
	m.Do(50, "SET", "l", "v", "PX", "100")
	if v := m.Do(0, "PEXPIRETIME", "l"); v.Int != 1100 {
		t.Errorf("got %d", v.Int)
	}
	m.Do(2000, "PTTL", "k") // a read's clock does not move the state's
	if m.State.Now() != 1000 {
		t.Errorf("a read moved the time to %d", m.State.Now())
	}
}

func TestRevisions(t *testing.T) {
	m := fsmtest.New(t)
	m.Do(0, "SET", "k", "v")
	rev := func() uint64 { return fsmtest.StoreOf(m.State).Keys.DBs.At(0).Get([]byte("k")).Rev }
	for _, words := range [][]string{
		{"APPEND", "k", "w"}, {"EXPIRE", "k", "100"}, {"PERSIST", "k"}, {"SET", "k", "1"},
		{"INCR", "k"}, {"INCRBYFLOAT", "k", "0.5"}, {"SETRANGE", "k", "0", "x"}, {"GETEX", "k", "EX", "5"},
	} {
		m.Do(0, words...)
		if rev() != m.Index {
			t.Errorf("%q leaves revision %d at entry %d", words, rev(), m.Index)
		}
	}
	before := rev()
	for _, words := range [][]string{
		{"GETEX", "k"}, {"SETNX", "k", "x"}, {"INCR", "k"}, {"EXPIRE", "k", "1", "NX"},
		{"SET", "k", "x", "NX"}, {"SETRANGE", "k", "0", ""}, {"RENAME", "k", "k"}, {"DEL", "other"},
	} {
		m.Do(0, words...)
		if rev() != before {
			t.Errorf("%q changes the revision", words)
		}
	}
}

// What a snapshot holds may be larger or deeper than what a client may send.
func TestSnapshotOfLargeReplies(t *testing.T) {
	m := fsmtest.New(t)
	words := make([]string, resp.DefaultLimits.Args+2)
	words[0] = "MGET"
	m.Write(0, 0, fsm.Lookup("MGET"), fsmtest.Bulks(words...), nil)
	fsmtest.Restored(t, m.State)

	deep := bytes.Repeat([]byte("*1\r\n"), resp.DefaultLimits.Depth)
	deep = append(deep, ":1\r\n"...)
	set, mget := fsm.Lookup("CLASSIC|SET"), fsm.Lookup("CLASSIC|MGET")
	m.Write(0, 0, set, [][]byte{nil, []byte("k"), deep}, []bool{false, false, true})
	if v := m.Write(0, 0, mget, fsmtest.Bulks("MGET", "k"), nil); v.Elems[0].Kind != resp.Array {
		t.Fatalf("got %v", v.Elems[0])
	}
	fsmtest.Restored(t, m.State)
}

func TestTypedValueThatIsNone(t *testing.T) {
	m := fsmtest.New(t)
	set := fsm.Lookup("CLASSIC|SET")
	for _, text := range []string{"", "x", ":5", ":5\r\n:6\r\n", "*1\r\n"} {
		v := m.Write(0, 0, set, fsmtest.Bulks("SET", "k", text), []bool{false, false, true})
		if !v.IsError() || m.State.Len(0) != 0 {
			t.Errorf("%q: got %v", text, v)
		}
	}
	m.Write(0, 0, set, fsmtest.Bulks("SET", "k", "$1\r\nx\r\n"), []bool{false, false, true})
	if v := m.Do(0, "APPEND", "k", "y"); v.Int != 2 {
		t.Errorf("a typed string is no string: %v", v)
	}
}
