package fsm

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/value"
)

// released returns a machine whose stream s has three pending entries, of which g has released 3-1 and
// then 1-1.
func released(t *testing.T) *machine {
	m := newMachine(t)
	for _, id := range []string{"1-1", "2-1", "3-1"} {
		m.do(1, "XADD", "s", id, "f", "v")
	}
	m.do(1, "XGROUP|CREATE", "CREATE", "s", "g", "0")
	m.do(1, "XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", ">")
	m.do(1, "XNACK", "s", "g", "FAIL", "IDS", "2", "3-1", "1-1")
	return m
}

// Those that were released first come first, also after a restart.
func TestReleasedInOrder(t *testing.T) {
	m := released(t)
	for _, step := range []struct {
		words []string
		want  []uint64
	}{
		{[]string{"XLEN", "s"}, []uint64{3, 1}},
		{[]string{"XNACK", "s", "g", "FAIL", "IDS", "1", "2-1"}, []uint64{3, 1, 2}},
		{[]string{"XNACK", "s", "g", "FAIL", "IDS", "1", "3-1"}, []uint64{1, 2, 3}},
		{[]string{"XCLAIM", "s", "g", "d", "0", "2-1"}, []uint64{1, 3}},
		{[]string{"XACK", "s", "g", "1-1"}, []uint64{3}},
	} {
		if v := m.do(2, step.words...); v.IsError() {
			t.Fatal(v)
		}
		m.st = restored(t, m.st)
		var got []uint64
		s := m.st.store.Keys.DBs[0].Get([]byte("s")).Value().(*value.Stream)
		s.Group([]byte("g")).Released.Each(0, func(_ value.Turn, id *value.StreamID) bool {
			got = append(got, id.Ms)
			return true
		})
		if !slices.Equal(got, step.want) {
			t.Errorf("after %v: %v, want %v", step.words, got, step.want)
		}
	}
}

// Below the level that brings them there are no released entries, neither by a snapshot nor by a
// backup.
func TestReleasedEntriesHaveALevel(t *testing.T) {
	backup := encoded(t, released(t).st)
	lower := bytes.Replace(backup, []byte{markLevel, NewestLevel}, []byte{markLevel, LevelAnswers - 1}, 1)
	if _, err := Decode(bytes.NewReader(sealed(lower))); !errors.Is(err, ErrDamaged) {
		t.Errorf("a snapshot: %v", err)
	}
	m := &machine{t: t, st: NewStateAt(LevelAnswers - 1), check: true}
	m.do(0, "LOAD|BEGIN", "a", loadForce)
	m.do(0, "LOAD|PART", "a", "0", string(backup))
	if v := m.do(0, "LOAD|END", "a", loadForce); v.Str != errLoadLevel.Str {
		t.Errorf("a backup: %v", v)
	}
}

// A producer is never refused for what is behind: XADD deletes a part of it at a time.
func TestXAddTrimsInParts(t *testing.T) {
	m := newMachine(t)
	m.check = false
	m.do(1, "XGROUP|CREATE", "CREATE", "s", "g", "0", "MKSTREAM")
	for i := range value.MaxTrimmed + 10 {
		m.do(1, "XADD", "s", num.Format(int64(i+1)), "f", "v")
	}
	m.do(1, "XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", ">")
	for _, tt := range []struct {
		refs string
		left int64
	}{{"ACKED", value.MaxTrimmed + 11}, {"DELREF", 12}, {"DELREF", 5}} {
		m.do(1, "XADD", "s", "MAXLEN", "5", tt.refs, "*", "f", "v")
		if v := m.do(1, "XLEN", "s"); v.Int != tt.left {
			t.Errorf("%s leaves %d entries, want %d", tt.refs, v.Int, tt.left)
		}
	}
}
