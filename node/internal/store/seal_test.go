package store

import (
	"errors"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/types"

	"github.com/trivetdb/trivet/node/internal/host"
	"github.com/trivetdb/trivet/node/internal/sim/memfs"
	"github.com/trivetdb/trivet/node/internal/sim/portable"
)

// sparseFiles are segments that can run out of space although it was reserved, as on ZFS.
type sparseFiles struct {
	types.VFS
	full bool
}

func (s *sparseFiles) Create(dir, name string, size uint64) (types.WritableFile, error) {
	f, err := s.VFS.Create(dir, name, size)
	return sparseFile{f, s}, err
}

type sparseFile struct {
	types.WritableFile
	of *sparseFiles
}

func (f sparseFile) WriteAt(b []byte, at int64) (int, error) {
	if f.of.full {
		return 0, syscall.ENOSPC
	}
	return f.WritableFile.WriteAt(b, at)
}

// TestFailedTruncation has the disk fill up while the end of the log is cut off, and tries again
// once there is space. raft-wal would then record an index that it has never written, and the next
// start would find the log damaged.
func TestFailedTruncation(t *testing.T) {
	disk := memfs.New()
	simulated := portable.FS{FS: disk}
	files := &sparseFiles{VFS: simulated.Segments()}
	opts := Options{Path: "/data", Name: "a", Files: files, Host: &host.Host{FS: simulated, SegmentSize: 1 << 20}}
	d, err := Open(opts)
	if err != nil {
		t.Fatal(err)
	}
	setTerm(t, d, 1)
	storeEntries(t, d, 1, 20, 1, 10)
	files.full = true
	if err := d.Log().DeleteRange(20, 20); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("on a full disk: %v", err)
	}
	files.full = false
	if d.Log().DeleteRange(20, 20) == nil || d.Fault() == nil {
		t.Error("the log goes on without being opened again")
	}
	mustClose(t, d)
	if d, err = Open(opts); err != nil {
		t.Fatal(err)
	}
	defer mustClose(t, d)
	if err := errors.Join(d.Log().GetLog(1, new(raft.Log)), d.Log().DeleteRange(20, 20)); err != nil {
		t.Error(err)
	}
}
