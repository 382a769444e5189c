package stream_test

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/value"
)

// released returns a machine whose stream s has three pending entries, of which g has released 3-1 and
// then 1-1.
func released(t *testing.T) *fsmtest.Machine {
	m := fsmtest.New(t)
	for _, id := range []string{"1-1", "2-1", "3-1"} {
		m.Do(1, "XADD", "s", id, "f", "v")
	}
	m.Do(1, "XGROUP|CREATE", "CREATE", "s", "g", "0")
	m.Do(1, "XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", ">")
	m.Do(1, "XNACK", "s", "g", "FAIL", "IDS", "2", "3-1", "1-1")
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
		if v := m.Do(2, step.words...); v.IsError() {
			t.Fatal(v)
		}
		m.State = fsmtest.Restored(t, m.State)
		var got []uint64
		s := fsmtest.StoreOf(m.State).Keys.DBs.At(0).Get([]byte("s")).Value().(*value.Stream)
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
	backup := fsmtest.Encoded(t, released(t).State)
	lower := bytes.Replace(backup, []byte{fsmtest.LevelMark, fsm.NewestLevel}, []byte{fsmtest.LevelMark, fsm.LevelAnswers - 1}, 1)
	if _, err := fsm.Decode(bytes.NewReader(fsmtest.Sealed(lower))); !errors.Is(err, fsm.ErrDamaged) {
		t.Errorf("a snapshot: %v", err)
	}
	m := &fsmtest.Machine{T: t, State: fsm.NewStateAt(fsm.LevelAnswers - 1), Checks: true}
	m.Do(0, "LOAD|BEGIN", "a", "force")
	m.Do(0, "LOAD|PART", "a", "0", string(backup))
	if v := m.Do(0, "LOAD|END", "a", "force"); v.Str != fsmtest.ErrRestoreLevel.Str {
		t.Errorf("a backup: %v", v)
	}
}

// A producer is never refused for what is behind: XADD deletes a part of it at a time.
func TestXAddTrimsInParts(t *testing.T) {
	m := fsmtest.New(t)
	m.Checks = false
	m.Do(1, "XGROUP|CREATE", "CREATE", "s", "g", "0", "MKSTREAM")
	for i := range value.MaxTrimmed + 10 {
		m.Do(1, "XADD", "s", num.Format(int64(i+1)), "f", "v")
	}
	m.Do(1, "XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", ">")
	for _, tt := range []struct {
		refs string
		left int64
	}{{"ACKED", value.MaxTrimmed + 11}, {"DELREF", 12}, {"DELREF", 5}} {
		m.Do(1, "XADD", "s", "MAXLEN", "5", tt.refs, "*", "f", "v")
		if v := m.Do(1, "XLEN", "s"); v.Int != tt.left {
			t.Errorf("%s leaves %d entries, want %d", tt.refs, v.Int, tt.left)
		}
	}
}
