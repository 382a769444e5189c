package cold

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/node/internal/sim/memfs"
	"github.com/trivetdb/trivet/node/internal/vfs"
	"github.com/trivetdb/trivet/test/random"
)

const (
	testDir     = "/data/cold"
	testSegment = 4 << 10
)

// A fixture is a store that knows what was put into it.
type fixture struct {
	*Store
	t        *testing.T
	disk     *memfs.Disk
	stubs    []value.Stub // of record(0), record(1) and so on
	failures []error
}

func record(n int) []byte { return bytes.Repeat(fmt.Appendf(nil, "%d;", n), n*7%100) }

func newFixture(t *testing.T, records int) *fixture {
	f := &fixture{t: t}
	if err := f.open(memfs.New(), nil); err != nil {
		t.Fatal(err)
	}
	f.put(records)
	return f
}

// open begins a new process.
func (f *fixture) open(disk *memfs.Disk, snapshot Manifest) (err error) {
	f.disk, f.failures = disk, nil
	failed := func(err error) { f.failures = append(f.failures, err) }
	f.Store, err = Open(Options{FS: disk, Dir: testDir, SegmentSize: testSegment, CacheBytes: 8 << 10, Failed: failed}, snapshot)
	return err
}

// restore opens the store from a snapshot, and points the stubs at the new process's segments.
func (f *fixture) restore(disk *memfs.Disk, snapshot Manifest) {
	f.t.Helper()
	f.must(f.open(disk, snapshot))
	f.claim(snapshot)
}

func (f *fixture) claim(m Manifest) {
	f.t.Helper()
	segments, err := f.Claim(m)
	f.must(err)
	for i, stub := range f.stubs {
		f.stubs[i].Segment = segments[slices.IndexFunc(m, func(e Entry) bool { return e.ID == stub.Segment.ID })]
	}
}

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) put(records int) {
	for range records {
		f.stubs = append(f.stubs, f.Put(record(len(f.stubs))))
	}
}

// snapshot does what the snapshot of a state with all stubs does.
func (f *fixture) snapshot() Manifest {
	f.t.Helper()
	mark, usage := f.Seal(), Usage{}
	for _, stub := range f.stubs {
		usage.Add(stub.Segment, 1, int(stub.Size))
	}
	f.must(f.Sync())
	m := f.Manifest(usage.Segments())
	f.Retain(mark, usage.Segments())
	return m
}

// read returns a record, or the error of its StorageFault.
func (f *fixture) read(stub value.Stub) (got []byte, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = p.(value.StorageFault)
		}
	}()
	f.Read(stub, func(b []byte) { got = bytes.Clone(b) })
	return got, nil
}

func (f *fixture) check() {
	f.t.Helper()
	for i, stub := range f.stubs {
		if got, err := f.read(stub); err != nil || !bytes.Equal(got, record(i)) {
			f.t.Fatalf("record %d is %q: %v", i, got, err)
		}
	}
}

// files collects, and returns how many files are left.
func (f *fixture) files() int {
	f.t.Helper()
	f.must(f.Collect())
	paths, _ := vfs.Match(f.disk, testDir, "*")
	return len(paths)
}

func TestRecords(t *testing.T) {
	f := newFixture(t, 200)
	f.check()
	if reads := f.Stats().Reads; reads > 0 {
		t.Errorf("%d reads from files that are not written yet", reads)
	}
	f.must(f.Write())
	f.put(3) // the last segment is partly in memory
	f.check()
	m := f.snapshot()
	f.check()
	if s := f.Stats(); s.Segments < 5 || s.Segments != f.files() || s.DiskBytes != m.Bytes() || s.WrittenBytes != uint64(m.Bytes()) {
		t.Errorf("%+v, with %d files of %d bytes", s, f.files(), m.Bytes())
	}
	large := bytes.Repeat([]byte("large"), writeFrom/4)
	if got, err := f.read(f.Put(large)); !bytes.Equal(got, large) {
		t.Errorf("a record beyond all buffers has %d bytes: %v", len(got), err)
	}
}

func TestRecordChecksum(t *testing.T) {
	b := appendRecord(nil, 7, 100, []byte("a job"))
	if err := checkRecord(b, 7, 100); err != nil {
		t.Fatal(err)
	}
	if checkRecord(b, 8, 100) == nil || checkRecord(b, 7, 113) == nil || checkRecord(make([]byte, headerSize), 7, 100) == nil {
		t.Error("a record passes in the wrong place, or zeros do")
	}
	for bit := range 8 * len(b) {
		b[bit/8] ^= 1 << (bit % 8)
		if checkRecord(b, 7, 100) == nil {
			t.Errorf("bit %d is not checked", bit)
		}
		b[bit/8] ^= 1 << (bit % 8)
	}
}

func TestCache(t *testing.T) {
	f := newFixture(t, 100)
	decodes := func(stub value.Stub, keep bool) (decoded bool) {
		f.Load(stub, keep, func(b []byte) any { decoded = true; return string(b) })
		return decoded
	}
	first := f.stubs[1]
	if got := []bool{decodes(first, true), decodes(first, true), decodes(first, false), decodes(first, true)}; !slices.Equal(got, []bool{true, false, false, true}) {
		t.Errorf("keep, keep, take and keep decode %v", got)
	}
	for _, stub := range f.stubs[2:] {
		decodes(stub, true)
	}
	if decodes(f.stubs[99], true) || !decodes(first, true) {
		t.Error("a full cache does not keep the newest and drop the oldest")
	}
}

func TestManifest(t *testing.T) {
	want := Manifest{{1, 100}, {1 << 63, 1<<32 - 1}}
	text := want.Append(nil)
	for _, input := range []string{string(text) + "the image", "a canonical snapshot, which has none", "short", ""} {
		m, rest, err := ReadManifest(strings.NewReader(input))
		left, _ := io.ReadAll(rest)
		if image, ok := strings.CutPrefix(input, string(text)); err != nil || string(left) != image || ok != slices.Equal(m, want) || !ok && m != nil {
			t.Errorf("%q has the manifest %v and the rest %q: %v", input, m, left, err)
		}
		_, all, _ := PeekManifest(strings.NewReader(input))
		if got, _ := io.ReadAll(all); string(got) != input {
			t.Errorf("%q is %q after a peek", input, got)
		}
	}
	for bit := 8 * len(manifestMagic); bit < 8*len(text); bit++ {
		damaged := append(bytes.Clone(text), "the image"...)
		damaged[bit/8] ^= 1 << (bit % 8)
		if m, _, err := ReadManifest(bytes.NewReader(damaged)); !errors.Is(err, ErrDamaged) {
			t.Errorf("with bit %d flipped: %v, %v", bit, m, err)
		}
	}
	for n := len(manifestMagic) + 4; n < len(text); n++ {
		if m, _, err := ReadManifest(bytes.NewReader(text[:n])); !errors.Is(err, ErrDamaged) {
			t.Errorf("cut to %d bytes: %v, %v", n, m, err)
		}
	}
}

func TestWhatKeepsSegments(t *testing.T) {
	for name, keep := range map[string]func(*fixture, Manifest) (release func()){
		"a pin": func(f *fixture, _ Manifest) func() { return f.Pin() },
		"a hold": func(f *fixture, m Manifest) func() {
			release, err := f.Hold(m)
			f.must(err)
			return release
		},
		"a transfer": func(f *fixture, m Manifest) func() {
			_, err := f.Expect(10, m)
			f.must(err)
			f.EndTransfer(9)
			return func() { f.EndTransfer(10) }
		},
		"a claim after the mark": func(f *fixture, m Manifest) func() {
			mark := f.Seal()
			f.Retain(mark, nil)
			f.claim(m)
			f.Retain(mark, nil)
			f.files()
			return f.Pin()
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, 100)
			m := f.snapshot()
			release := keep(f, m)
			later := f.Put([]byte("born afterwards"))
			f.must(f.Write())
			f.Retain(f.Seal(), nil)
			f.files()
			if _, err := f.disk.Stat(f.path(later.Segment.ID, whole)); err == nil {
				t.Error("it keeps a later segment")
			}
			f.check()
			defer f.Pin()() // it comes too late for them
			if release(); f.files() > 0 {
				t.Errorf("%d files are left", f.files())
			}
			if _, err := f.Hold(m); err == nil {
				t.Error("deleted segments can be held")
			}
		})
	}
}

func TestPinAll(t *testing.T) {
	f := newFixture(t, 0)
	release := f.PinAll()
	f.put(100)
	f.Retain(f.Seal(), nil)
	f.files()
	f.check()
	if release(); f.files() > 0 {
		t.Errorf("%d files are left", f.files())
	}
}

func TestSparse(t *testing.T) {
	f := newFixture(t, 600)
	m := f.snapshot()
	every := func(n int) Usage {
		u := Usage{}
		for i := 0; i < len(f.stubs); i += n {
			u.Add(f.stubs[i].Segment, 1, int(f.stubs[i].Size))
		}
		return u
	}
	if chosen, _ := f.Sparse(every(1), m.Bytes(), 0); len(chosen) > 0 {
		t.Errorf("%d segments without waste are chosen", len(chosen))
	}
	u := every(7)
	if chosen, _ := f.Sparse(u, m.Bytes(), Ample); len(chosen) < len(u)-1 {
		t.Errorf("%d of %d sparse segments are chosen", len(chosen), len(u))
	}
	if _, bytes := f.Sparse(u, testSegment, Ample); bytes == 0 || bytes > testSegment {
		t.Errorf("%d bytes are to be copied, with room for %d", bytes, testSegment)
	}
}

// TestPowerLoss keeps what the snapshot has, and deletes all else.
func TestPowerLoss(t *testing.T) {
	r := random.New(t)
	f := newFixture(t, 0)
	for range 20 {
		f.put(1 + r.IntN(40))
		m, kept := f.snapshot(), len(f.stubs)
		f.put(r.IntN(60))
		f.must(f.Write())
		f.stubs = f.stubs[:kept]
		f.restore(f.disk.LosePower(r), m)
		f.check()
		if f.files() != len(m) {
			t.Fatalf("%d files for %d segments", f.files(), len(m))
		}
	}
}

func TestFullDisk(t *testing.T) {
	f := newFixture(t, 100)
	f.disk.Fill(2 * testSegment)
	if err := f.Sync(); !errors.Is(err, syscall.ENOSPC) || !f.Stalled() || f.Err() != nil {
		t.Fatalf("a full disk: %v, stalled = %t, store: %v", err, f.Stalled(), f.Err())
	}
	f.put(10)
	f.check()
	f.disk.Unfill()
	m := f.snapshot()
	if f.Stalled() {
		t.Error("the store is still stalled")
	}
	f.restore(f.disk.LosePower(random.New(t)), m)
	f.check()
}

// TestFailedRead ends the store. The next start tells damage from an error that has passed.
func TestFailedRead(t *testing.T) {
	for name, tc := range map[string]struct {
		fault   func(disk *memfs.Disk, path string, offset int64)
		damaged bool
	}{
		"one error":   {func(d *memfs.Disk, _ string, _ int64) { d.FailNextRead(whole) }, false},
		"flipped bit": {func(d *memfs.Disk, path string, at int64) { d.Damage(path, at+headerSize, 1) }, true},
		"wrong size":  {func(d *memfs.Disk, path string, at int64) { d.Damage(path, at+3, 0x80) }, true},
		"bad sector":  {func(d *memfs.Disk, path string, at int64) { d.Damage(path, at, 0) }, true},
		"deleted":     {func(d *memfs.Disk, path string, _ int64) { d.RemoveAll(path) }, true},
		"cut short": {func(d *memfs.Disk, path string, at int64) {
			file, _ := d.OpenFile(path, os.O_WRONLY, 0)
			file.Truncate(at + 1)
		}, true},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, 100)
			m, stub := f.snapshot(), f.stubs[50]
			tc.fault(f.disk, f.path(stub.Segment.ID, whole), int64(stub.Offset))
			if got, err := f.read(stub); err == nil || f.Sync() == nil || len(f.failures) != 1 {
				t.Fatalf("the read returns %q and %v, and the store reports %v", got, err, f.failures)
			}
			if err := f.open(f.disk.Crash(), m); errors.Is(err, ErrDamaged) != tc.damaged {
				t.Fatalf("the next start: %v", err)
			} else if err == nil {
				f.claim(m)
				f.check()
			}
		})
	}
}

// readOnly is a file system that cannot rename.
type readOnly struct{ vfs.FS }

func (readOnly) Rename(string, string) error { return syscall.EROFS }

func TestSoundSegmentIsNotDamaged(t *testing.T) {
	f := newFixture(t, 10)
	m := f.snapshot()
	f.disk.FailNextRead(whole)
	f.read(f.stubs[1])
	if _, err := Open(Options{FS: readOnly{f.disk.Crash()}, Dir: testDir}, m); !errors.Is(err, syscall.EROFS) || errors.Is(err, ErrDamaged) {
		t.Errorf("a start on a read-only disk: %v", err)
	}
}

// A record that is copied out of its buffer leaves the buffer for the next.
func TestBuffersAreUsedAgain(t *testing.T) {
	f := newFixture(t, 0)
	for size := maxPooled / 2; size < maxPooled; size += maxPooled / 32 {
		stub, seen := f.Put(make([]byte, size)), map[*byte]bool{}
		const reads = 32
		for range reads {
			f.Read(stub, func(record []byte) { seen[&record[0]] = true })
		}
		if len(seen) == reads {
			t.Errorf("each read of %d bytes has a new buffer", size)
		}
	}
}
