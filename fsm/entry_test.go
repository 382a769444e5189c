package fsm_test

import (
	"bytes"
	"errors"
	"reflect"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/spec"
)

// sampleEntry has two batches of two origins.
func sampleEntry() fsm.Entry {
	a, b := &fsm.Group{}, &fsm.Group{}
	a.Add(fsm.Lookup("SET"), fsmtest.Bulks("set", "k", "v"), nil)
	a.Add(fsm.Lookup("DEL"), fsmtest.Bulks("del", "k"), nil)
	b.Add(fsm.Lookup("CLASSIC|SET"), fsmtest.Bulks("SET", "n", ":5\r\n"), []bool{false, false, true})
	return fsm.Entry{Time: 1234, Seed: 99, Batches: []fsm.Batch{
		{Origin: fsm.Origin{ID: 1, Life: 2}, Seq: 3, Body: a.Append(nil, 4)},
		{Origin: fsm.Origin{ID: 1 << 63, Life: 1 << 31}, Seq: 1 << 63, Body: b.Append(a.Append(nil, 0), 15)},
	}}
}

func TestEntryRoundTrip(t *testing.T) {
	for _, e := range []fsm.Entry{{}, {Time: -1}, sampleEntry()} {
		data := e.Append([]byte("before"))
		got, err := fsm.DecodeEntry(data[len("before"):])
		if err != nil || !reflect.DeepEqual(e, got) {
			t.Errorf("got %+v, %v; want %+v", got, err, e)
		}
	}
}

func TestBatchRoundTrip(t *testing.T) {
	for _, b := range sampleEntry().Batches {
		data := b.Append(nil)
		got, err := fsm.DecodeBatch(data)
		if err != nil || !reflect.DeepEqual(b, got) {
			t.Errorf("got %+v, %v; want %+v", got, err, b)
		}
		for n := range data {
			if _, err := fsm.DecodeBatch(data[:n]); !errors.Is(err, fsm.ErrDamaged) {
				t.Errorf("the first %d bytes: got %v", n, err)
			}
		}
		if _, err := fsm.DecodeBatch(append(data, 0)); !errors.Is(err, fsm.ErrDamaged) {
			t.Errorf("a byte too many: got %v", err)
		}
	}
}

func TestEveryFlippedBitIsDetected(t *testing.T) {
	e := sampleEntry()
	data := e.Append(nil)
	for at := range data {
		for bit := range 8 {
			damaged := bytes.Clone(data)
			damaged[at] ^= 1 << bit
			if fsm.CheckEntry(damaged) == nil {
				t.Fatalf("byte %d, bit %d", at, bit)
			}
			if _, err := fsm.DecodeEntry(damaged); err == nil {
				t.Fatalf("byte %d, bit %d was decoded", at, bit)
			}
		}
	}
	for n := range data {
		if fsm.CheckEntry(data[:n]) == nil {
			t.Errorf("the first %d bytes are an entry", n)
		}
	}
}

func TestEntryOfANewerVersion(t *testing.T) {
	e := sampleEntry()
	data := e.Append(nil)
	data[0]++
	if err := fsm.CheckEntry(data); !errors.Is(err, fsm.ErrNewer) {
		t.Errorf("got %v", err)
	}
	data[0] = 0
	if err := fsm.CheckEntry(data); !errors.Is(err, fsm.ErrDamaged) {
		t.Errorf("got %v", err)
	}
}

func TestGroup(t *testing.T) {
	g := &fsm.Group{}
	if g.Len() != 0 || g.Size() != 0 {
		t.Error("a new group is not empty")
	}
	g.Add(fsm.Lookup("DEL"), fsmtest.Bulks("dEl", "k"), nil)
	first := g.Append(nil, 1)
	if g.Len() != 1 || g.Size() == 0 {
		t.Error("the group does not grow")
	}
	g.Reset()
	if g.Len() != 0 || g.Size() != 0 {
		t.Error("a reset group is not empty")
	}
	g.Add(fsm.Lookup("DEL"), fsmtest.Bulks("", "k"), nil)
	if !bytes.Equal(first, g.Append(nil, 1)) {
		t.Error("the name that the client sent shows")
	}
}

// What no version of ours wrote stops the node; it must not pass as applied.
func TestApplyRefusesWhatItDoesNotKnow(t *testing.T) {
	unknown := &fsm.Group{}
	unknown.Add(&fsm.Command{Row: &spec.Row{Name: "NOVEL"}}, fsmtest.Bulks("NOVEL"), nil)
	for name, tt := range map[string]struct {
		body []byte
		want error
	}{
		"command":   {unknown.Append(nil, 0), fsm.ErrNewer},
		"arity":     {fsmtest.GroupOf(fsm.Lookup("GET"), fsmtest.Bulks("GET"), nil).Append(nil, 0), fsm.ErrNewer},
		"database":  {[]byte{0x11, 0x80, 20, 0}, fsm.ErrDamaged},
		"end":       {[]byte{0, 1, 2}, fsm.ErrDamaged},
		"no name":   {[]byte{0, 1, 0}, fsm.ErrDamaged},
		"many args": {append([]byte{0, 1}, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x7f), fsm.ErrDamaged},
		"varint":    {bytes.Repeat([]byte{0xff}, 30), fsm.ErrDamaged},
	} {
		e := fsm.Entry{Batches: []fsm.Batch{{Origin: fsmtest.Origin, Seq: 1, Body: tt.body}}}
		if _, err := fsm.NewState().Apply(1, e); !errors.Is(err, tt.want) {
			t.Errorf("%s: got %v, want %v", name, err, tt.want)
		}
	}
}
