package store

import (
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/hashicorp/raft-wal/types"

	"github.com/trivetdb/trivet/node/internal/store/disk"
	"github.com/trivetdb/trivet/node/internal/store/faulty"
)

// A forgetful disk has lost, in the file that is opened first, what was not written since.
type forgetful struct {
	disk.Files
	from int64
	file *rewritten
}

func (d *forgetful) OpenWriter(dir, name string) (types.WritableFile, error) {
	f, err := d.Files.OpenWriter(dir, name)
	if err != nil || d.file != nil {
		return f, err
	}
	d.file = &rewritten{WritableFile: f, next: d.from}
	return d.file, nil
}

// rewritten notes how far a file was written again without a gap before it was synced.
type rewritten struct {
	types.WritableFile
	next, synced int64
}

func (f *rewritten) WriteAt(b []byte, off int64) (int, error) {
	if off <= f.next {
		f.next = max(f.next, off+int64(len(b)))
	}
	return f.WritableFile.WriteAt(b, off)
}

func (f *rewritten) Sync() error {
	f.synced = f.next
	return f.WritableFile.Sync()
}

// After a sync that has failed, the kernel shows what it could not write, and the next sync
// does not write it. A node that starts again and finds it writes it again before it counts.
func TestFailedSyncIsWrittenAgain(t *testing.T) {
	t.Parallel()
	path, leads, broken := t.TempDir(), &atomic.Bool{}, faulty.NewDisk()
	d := openDisk(t, path, broken, leads)
	setTerm(t, d, 1)
	storeEntries(t, d, 1, 3, 1, 10_000)
	from := d.wal.files.end.Load()
	broken.Release(syscall.EIO)
	if err := d.Log().StoreLog(entry(4, 1, 3_000_000)); err == nil {
		t.Fatal("a storing whose sync failed counts")
	}
	_ = d.Close()

	again := &forgetful{from: from}
	d, err := Open(Options{Path: path, Name: "a", Files: again})
	if err != nil {
		t.Fatal(err)
	}
	defer mustClose(t, d)
	if last, err := d.Log().LastIndex(); err != nil || last != 4 {
		t.Fatalf("the log reaches %d, %v", last, err)
	}
	if want := from + 3_000_000; again.file.synced < want {
		t.Errorf("the file was written again up to %d, want more than %d", again.file.synced, want)
	}
}
