package disk

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	walfs "github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/types"

	"github.com/trivetdb/trivet/test/random"
)

const testSize = 16 << 20

// write appends chunks up to a size and returns what the file must begin with.
func write(t *testing.T, f types.WritableFile, want []byte, random *rand.Rand, to int) []byte {
	t.Helper()
	for len(want) < to {
		b := make([]byte, 1+random.IntN(1<<(4+random.IntN(16))))
		for i := range b {
			b[i] = byte(1 + random.IntN(255))
		}
		if _, err := f.WriteAt(b, int64(len(want))); err != nil {
			t.Fatal(err)
		}
		want = append(want, b...)
		if random.IntN(8) == 0 {
			if err := f.Sync(); err != nil {
				t.Fatal(err)
			}
		}
	}
	return want
}

// TestAppends checks that a file holds what was written and zeros, however the
// two writers meet, also where it is closed and opened again.
func TestAppends(t *testing.T) {
	t.Parallel()
	chance := random.New(t)
	for round := range random.Size(2, 8) {
		dir := t.TempDir()
		v := &Files{}
		f, err := v.Create(dir, "log", testSize)
		if err != nil {
			t.Fatal(err)
		}
		var want []byte
		for _, to := range []int{1000, 100_000, 6 << 20, testSize - 2<<20, testSize + 1000} {
			want = write(t, f, want, chance, to)
			if err := f.Close(); err != nil {
				t.Fatal(err)
			}
			got, err := os.ReadFile(filepath.Join(dir, "log"))
			if err != nil {
				t.Fatal(err)
			}
			if len(got) < testSize || !bytes.HasPrefix(got, want) {
				t.Fatalf("round %d: %d bytes were written and are not read from the %d of the file", round, len(want), len(got))
			}
			if rest := got[len(want):]; !bytes.Equal(rest, make([]byte, len(rest))) {
				t.Fatalf("round %d: there is something beyond what was written", round)
			}
			if f, err = v.OpenWriter(dir, "log"); err != nil {
				t.Fatal(err)
			}
		}
		if err := f.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// TestAppendsAreRead checks that reads find what waits for a sync, and that others find it after the
// sync, though their reads have put the blocks before it into the kernel's cache. So it is, too, where the
// file system refuses direct writes, from the start or at the first one.
func TestAppendsAreRead(t *testing.T) {
	t.Parallel()
	for name, spoil := range map[string]func(*file){
		"direct":     func(*file) {},
		"not opened": func(f *file) { f.direct.Close(); f.direct = nil },
		"refused":    func(f *file) { f.buf = append(make([]byte, 1, maxAppends+1), f.buf...)[1:] }, // not aligned
	} {
		t.Run(name, func(t *testing.T) {
			dir, chance, v := t.TempDir(), random.New(t), &Files{}
			opened, err := v.Create(dir, "log", testSize)
			if err != nil {
				t.Fatal(err)
			}
			defer v.Wait()
			f := opened.(*file)
			defer f.Close()
			other, err := os.Open(filepath.Join(dir, "log"))
			if err != nil {
				t.Fatal(err)
			}
			defer other.Close()
			want := []byte("head")
			if _, err := f.WriteAt(want, 0); err != nil {
				t.Fatal(err)
			}
			spoil(f)
			opensDirect := f.direct != nil
			for len(want) < testSize/2 {
				from := max(len(want)-block, 0)
				want = write(t, f, want, chance, len(want)+1)
				var reader io.ReaderAt = f
				if chance.IntN(2) == 0 {
					reader, err = other, f.Sync()
				}
				got := make([]byte, len(want)-from)
				if _, failed := reader.ReadAt(got, int64(from)); err != nil || failed != nil || !bytes.Equal(got, want[from:]) {
					t.Fatalf("%T does not read bytes %d to %d: %v, %v", reader, from, len(want), err, failed)
				}
			}
			if name == "direct" && opensDirect && f.direct == nil {
				t.Error("a direct write was refused, and appends go through the kernel's cache")
			}
		})
	}
}

// TestDirectRefusedMidWrite has direct I/O refused in the middle of an append that is larger than the buffer.
func TestDirectRefusedMidWrite(t *testing.T) {
	t.Parallel()
	dir, v := t.TempDir(), &Files{}
	opened, err := v.Create(dir, "log", testSize)
	if err != nil {
		t.Fatal(err)
	}
	defer v.Wait()
	f := opened.(*file)
	defer f.Close()
	var want []byte
	for i, size := range []int{4, 3*maxAppends + 5, 100} {
		b := bytes.Repeat([]byte{byte('a' + i)}, size)
		if _, err := f.WriteAt(b, int64(len(want))); err != nil {
			t.Fatalf("write %d: %v", i, err)
		}
		if err := f.Sync(); err != nil {
			t.Fatalf("sync %d: %v", i, err)
		}
		if want = append(want, b...); i == 0 {
			f.buf = append(make([]byte, 1, maxAppends+1), f.buf...)[1:] // misaligned, which gives EINVAL
		}
	}
	if got, err := os.ReadFile(filepath.Join(dir, "log")); err != nil || !bytes.HasPrefix(got, want) {
		t.Errorf("the file lacks what was written (%v)", err)
	}
}

// TestTaken checks that a file that exists is not written over, and one that does
// not is not made.
func TestTaken(t *testing.T) {
	dir, v := t.TempDir(), &Files{}
	if err := os.WriteFile(filepath.Join(dir, "log"), []byte("old"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := v.Create(dir, "log", testSize); !errors.Is(err, fs.ErrExist) {
		t.Errorf("Create: %v", err)
	}
	if _, err := v.OpenWriter(dir, "other"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("OpenWriter: %v", err)
	}
}

// TestSpare checks that the next file's room is taken before it is asked for, that what
// a failed try has left is no hindrance, and that a file is no spare of an earlier one.
func TestSpare(t *testing.T) {
	dir, v := t.TempDir(), &Files{}
	blocks := func(name string) int64 {
		var s syscall.Stat_t
		if err := syscall.Stat(filepath.Join(dir, name), &s); err != nil {
			t.Fatal(err)
		}
		return s.Blocks * 512
	}
	for _, name := range []string{"one", "two", "three"} {
		if name == "two" {
			if err := os.WriteFile(filepath.Join(dir, name), make([]byte, 5000), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		f, err := v.Create(dir, name, testSize)
		if err != nil {
			t.Fatal(err)
		}
		if info, err := os.Stat(filepath.Join(dir, name)); err != nil || info.Size() != testSize || blocks(name) < testSize+Overhang {
			t.Errorf("%s: %v, %v, %d bytes on the disk", name, info, err, blocks(name))
		}
		v.Wait()
		if ready, err := v.Spare(); !ready || err != nil || blocks(spareName) < testSize+Overhang {
			t.Errorf("after %s the spare is there: %v, %v", name, ready, err)
		}
		if _, err := f.WriteAt([]byte(name), 0); err != nil {
			t.Fatal(err)
		}
		if err := f.Close(); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{"one", "two", "three"} {
		if b, err := os.ReadFile(filepath.Join(dir, name)); err != nil || !bytes.HasPrefix(b, append([]byte(name), 0)) {
			t.Errorf("%s holds %q, %v", name, b[:min(len(b), 10)], err)
		}
	}
}

// TestOldSpare checks that a spare of a process that has ended, or of another size, leaves its room to
// the file that is made, and is not taken for it.
func TestOldSpare(t *testing.T) {
	dir, v := t.TempDir(), &Files{}
	spare := filepath.Join(dir, spareName)
	if err := os.WriteFile(spare, []byte("anything"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, size := range []uint64{testSize, testSize / 2} {
		if v.take(dir, filepath.Join(dir, "log"), size) {
			t.Error("it was taken")
		}
		if _, err := os.Stat(spare); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("it is still there: %v", err)
		}
		v.Replenish()
		v.Wait()
		if info, err := os.Stat(spare); err != nil || info.Size() != int64(size) {
			t.Errorf("the next one: %v, %v", info, err)
		}
	}
}

// TestZeros checks that the blocks beyond what was written are zeroed, in good
// time, and that they are no more than they should be.
func TestZeros(t *testing.T) {
	dir, v := t.TempDir(), &Files{}
	opened, err := v.Create(dir, "log", testSize)
	if err != nil {
		t.Fatal(err)
	}
	f := opened.(*file)
	defer f.Close()
	zeroed := func() (int64, bool) {
		f.zeros.mu.Lock()
		defer f.zeros.mu.Unlock()
		return f.zeros.zeroed, f.zeros.running
	}
	chance := random.New(t)
	var want []byte
	for _, to := range []int{1, 3 << 20, 9 << 20, testSize - ahead/4, testSize} {
		want = write(t, f, want, chance, to)
		for small := bytes.Repeat([]byte{1}, large/2); len(want) < min(to+2*step, testSize); { // large writes ask for no zeros
			if _, err := f.WriteAt(small, int64(len(want))); err != nil {
				t.Fatal(err)
			}
			want = append(want, small...)
		}
		atLeast := min(int64(len(want))+ahead/2, testSize)
		for start := time.Now(); ; time.Sleep(time.Millisecond) {
			at, running := zeroed()
			if !running && at >= atLeast && at <= max(int64(len(want))+ahead+block, testSize) {
				break
			}
			if time.Since(start) > time.Minute {
				t.Fatalf("%d bytes written, and the file is zeroed up to %d", len(want), at)
			}
		}
	}
}

func TestNoZerosAmongLargeWrites(t *testing.T) {
	var z zeros
	for range 100 {
		if z.pay(4*large) || z.pay(large/2) || z.pay(100) {
			t.Fatal("zeros are wanted although most bytes come in large writes")
		}
	}
}

// BenchmarkAppend appends what 50 clients write at once, and waits for the disk.
func BenchmarkAppend(b *testing.B) {
	for name, v := range map[string]types.VFS{"trivet": &Files{}, "raft-wal": walfs.New()} {
		b.Run(name, func(b *testing.B) {
			const size = 4000
			chunk := bytes.Repeat([]byte("x"), size)
			var f types.WritableFile
			at := int64(64 << 20)
			for i := 0; b.Loop(); i++ {
				if at+size > 64<<20 {
					if f != nil {
						_ = f.Close()
					}
					var err error
					if f, err = v.Create(b.TempDir(), "log", 64<<20); err != nil {
						b.Fatal(err)
					}
					at = 0
				}
				if _, err := f.WriteAt(chunk, at); err != nil {
					b.Fatal(err)
				}
				if err := f.Sync(); err != nil {
					b.Fatal(err)
				}
				at += size
			}
			_ = f.Close()
		})
	}
}

// TestFree checks that a file is emptied where it has no name, and left as it is
// where it has one.
func TestFree(t *testing.T) {
	dir := t.TempDir()
	open := func(name string) *os.File {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, make([]byte, 3*freeStep+1), 0o600); err != nil {
			t.Fatal(err)
		}
		f, err := os.OpenFile(path, os.O_RDWR, 0)
		if err != nil {
			t.Fatal(err)
		}
		return f
	}
	size := func(f *os.File) int64 {
		info, err := f.Stat()
		if err != nil {
			t.Fatal(err)
		}
		return info.Size()
	}
	kept := open("kept")
	if err := os.Rename(kept.Name(), filepath.Join(dir, "renamed")); err != nil {
		t.Fatal(err)
	}
	renamed, err := os.Open(filepath.Join(dir, "renamed"))
	if err != nil {
		t.Fatal(err)
	}
	defer renamed.Close()
	gone, watched := open("gone"), open("gone")
	defer watched.Close()
	if err := os.Remove(gone.Name()); err != nil {
		t.Fatal(err)
	}
	Free(kept)
	Free(gone)
	for start := time.Now(); size(watched) > freeStep; time.Sleep(time.Millisecond) {
		if time.Since(start) > time.Minute {
			t.Fatalf("the removed file still has %d bytes", size(watched))
		}
	}
	if n := size(renamed); n != 3*freeStep+1 {
		t.Errorf("the file that has a name has %d bytes", n)
	}
	if _, err := kept.Stat(); !errors.Is(err, os.ErrClosed) {
		t.Errorf("the file that has a name is not closed: %v", err)
	}
}

// The log and the disk watcher ask for a spare at the same time, and on a full disk every try fails.
func TestSpareWithManyWaiters(t *testing.T) {
	var files Files
	files.Expect(t.TempDir(), 1<<20)
	files.Ask(func(int64) bool { return false })
	var callers sync.WaitGroup
	for range 8 {
		callers.Go(func() {
			for range 2000 {
				files.Replenish()
				files.Wait()
			}
		})
	}
	callers.Wait()
	if ready, err := files.Spare(); ready || !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("ready: %t, error: %v", ready, err)
	}
}
