package fsm_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/test/random"
)

func fingerprint(t *testing.T, f *fsm.Frozen) uint64 {
	t.Helper()
	sum, err := f.Fingerprint(io.Discard, fsm.Part{})
	if err != nil {
		t.Fatal(err)
	}
	return sum
}

// An orderedStore counts the reads of values that go back on the disk.
type orderedStore struct {
	*memoryStore
	last value.Stub
	back int
}

func (o *orderedStore) Read(s value.Stub, use func([]byte)) {
	if o.apart[s] {
		o.memoryStore.Read(s, use)
		return
	}
	if o.last.Segment != nil && (s.Segment.ID < o.last.Segment.ID || s.Segment == o.last.Segment && s.Offset < o.last.Offset) {
		o.back++
	}
	o.last = s
	o.memoryStore.Read(s, use)
}

func TestFingerprintFindsAnyChangedByte(t *testing.T) {
	t.Parallel()
	r := random.New(t)
	for name, add := range shapes {
		m, store := coldMachine(t, 2<<20)
		fill(t, m, add, 2500)
		view := m.State.Freeze()
		want := fingerprint(t, view)
		var stubs []value.Stub
		view.EachStub(func(s value.Stub) { stubs = append(stubs, s) })
		for range 20 {
			s := stubs[r.IntN(len(stubs))]
			b := &store.records[s.Segment][s.Offset][r.IntN(int(s.Size))]
			if *b ^= 1; fingerprint(t, view) == want {
				t.Errorf("%s: a changed byte is not noticed", name)
			}
			*b ^= 1
		}
	}
}

// Sums would hide values that have changed places, if they were not tied to their keys.
func TestFingerprintTellsStatesApart(t *testing.T) {
	t.Parallel()
	seen := map[uint64][]string{}
	for _, words := range [][]string{
		{"MSET", "a", "1", "b", "2"}, {"MSET", "a", "2", "b", "1"}, {"MSET", "a", "1", "c", "2"}, {"MSET", "a", "1", "b", "3"},
		{"SET", "a", "1"}, {"SET", "a", "1", "PX", "50"}, {"SET", "a", "1", "PX", "51"},
	} {
		m, _ := coldMachine(t, 1<<20)
		m.Do(1, words...)
		sum := fingerprint(t, m.State.Freeze())
		if other := seen[sum]; other != nil {
			t.Errorf("%q and %q give the same", words, other)
		}
		seen[sum] = words
	}
}

type failingWriter struct{}

func (failingWriter) Write([]byte) (int, error) { return 0, io.ErrClosedPipe }

func TestFingerprintReadsInTheOrderOfTheDisk(t *testing.T) {
	t.Parallel()
	t.Run("blocks", func(t *testing.T) { testFingerprintOrder(t, fsm.LevelGuards, 0) })
	t.Run("pages", func(t *testing.T) { testFingerprintOrder(t, fsm.NewestLevel, 2) }) // once for each further batch
}

func testFingerprintOrder(t *testing.T, level uint64, mayGoBack int) {
	const keys = 150_000 // three batches
	m := fsmtest.New(t)
	state, store := evicting(level, 32<<20)
	m.State, m.Checks = state, false
	for i := 0; i < keys; i += 1000 {
		words := []string{"MSET"}
		for n := range 1000 {
			words = append(words, fmt.Sprint(i+n), payloadOf(i+n, 60+n%2*140))
		}
		m.Do(1, words...)
	}
	want := fingerprint(t, m.State.Freeze())
	m.State.SetEviction(fsm.Eviction{Store: store})
	finish(m.State, m.State.NewPass(true, nil))
	ordered := &orderedStore{memoryStore: store}
	for _, s := range store.segments {
		s.Store = ordered
	}
	if got := fingerprint(t, m.State.Freeze()); got != want || store.valueTraffic()[0] != keys || store.keyReads > len(store.apart) || ordered.back > mayGoBack {
		t.Errorf("%d reads, of which %d go back; %x for %x", store.reads, ordered.back, got, want)
	}
	store.reads = 0
	if _, err := m.State.Freeze().Fingerprint(failingWriter{}, fsm.Part{}); !errors.Is(err, io.ErrClosedPipe) || store.reads > len(store.apart)/20 {
		t.Errorf("a cancelled fingerprint reads %d records: %v", store.reads, err)
	}
}

// Each value is in exactly one part, and a part reads only its share of the disk.
func TestFingerprintOfParts(t *testing.T) {
	t.Parallel()
	const keys, parts = 20_000, 8
	m := fsmtest.New(t)
	state, store := evicting(fsm.NewestLevel, 0)
	m.State, m.Checks = state, false
	for i := 0; i < keys; i += 1000 {
		words := []string{"MSET"}
		for n := range 1000 {
			words = append(words, fmt.Sprint(i+n), payloadOf(i+n, 200))
		}
		m.Do(1, words...)
	}
	finish(m.State, m.State.NewPass(true, nil))
	store.reads = 0
	fingerprint(t, m.State.Freeze())
	all := store.reads
	sums := func() (list [parts]uint64) {
		for i := range list {
			var err error
			store.reads = 0
			list[i], err = m.State.Freeze().Fingerprint(io.Discard, fsm.Part{Number: i, Of: parts})
			if err != nil || store.reads > all/parts*5/4 {
				t.Fatalf("part %d reads %d of %d records: %v", i, store.reads, all, err)
			}
		}
		return list
	}
	want, r := sums(), random.New(t)
	var stubs []value.Stub
	m.State.Freeze().EachStub(func(s value.Stub) {
		if !store.apart[s] {
			stubs = append(stubs, s)
		}
	})
	for range 20 {
		s := stubs[r.IntN(len(stubs))]
		b, differ := &store.records[s.Segment][s.Offset][r.IntN(int(s.Size))], 0
		*b ^= 1
		for i, sum := range sums() {
			if sum != want[i] {
				differ++
			}
		}
		*b ^= 1
		if differ != 1 {
			t.Errorf("a changed byte shows in %d parts", differ)
		}
	}
}

// A meteredImage counts what Decode loads from segments.
type meteredImage struct {
	bytes.Buffer
	loaded int
}

func (m *meteredImage) Loaded(bytes int) { m.loaded += bytes }

func TestStoredBlocks(t *testing.T) {
	t.Parallel()
	m, store := coldMachine(t, 32<<20)
	for i := range 100 {
		m.Do(1, "SET", fmt.Sprint("key", i), "short")
	}
	room, want := 0, fingerprint(t, m.State.Freeze())
	const memory = 32 << 10 // in which the keys fit only if they are packed
	m.State.SetEviction(fsm.Eviction{Store: store, Memory: memory, DiskRoom: func() int { return room }})
	finish(m.State, m.State.NewPass(true, nil))
	for _, room = range []int{0, 1 << 20} {
		if store.written > 0 {
			t.Fatal("blocks were stored on a full disk")
		}
		finish(m.State, m.State.NewStoringPass())
	}
	size, sparse := store.written, uint64(len(store.segments)/2)
	finish(m.State, m.State.NewPass(false, func(s *value.Segment) bool { return s.ID < sparse }))
	view := m.State.Freeze()
	view.EachStub(func(s value.Stub) {
		b := &store.records[s.Segment][s.Offset][s.Size/2]
		if *b ^= 1; fingerprint(t, view) == want || s.Segment.ID < sparse {
			t.Errorf("a block in segment %d is not audited, or not moved", s.Segment.ID)
		}
		*b ^= 1
	})
	var image meteredImage
	segments := used(view)
	if err := view.EncodeImage(&image, segments); err != nil {
		t.Fatal(err)
	}
	back, err := fsm.Eviction{Store: store, Memory: memory}.Decode(&image, segments)
	if err != nil || size == 0 || image.loaded != size || fingerprint(t, back.Freeze()) != want {
		t.Errorf("%d of %d bytes were loaded: %v", image.loaded, size, err)
	}
}
