package disk

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"sync/atomic"

	"github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/types"
)

// Files implements types.VFS. Its zero value is ready.
type Files struct {
	fs.FS
	spares
	unreserved atomic.Bool
}

// Unreserved reports whether writes to the newest file can run out of disk space although the file
// was preallocated, as on a copy-on-write file system.
func (v *Files) Unreserved() bool { return v.unreserved.Load() }

// Create implements types.VFS. A file of the spare's size is the spare, under
// another name, so that there is room for it. What a try that failed has left, which
// holds nothing, is not in the way.
func (v *Files) Create(dir, name string, size uint64) (types.WritableFile, error) {
	path := filepath.Join(dir, name)
	if err := removeBlank(path); err != nil {
		return nil, err
	}
	if !v.take(dir, path, size) {
		if err := create(v.FS, dir, name, size); err != nil {
			return nil, err
		}
	}
	v.Replenish()
	return v.OpenWriter(dir, name)
}

// OpenWriter implements types.VFS.
func (v *Files) OpenWriter(dir, name string) (types.WritableFile, error) {
	path := filepath.Join(dir, name)
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	v.unreserved.Store(!reserved(f))
	past, _ := openDirect(path) // not every file system can
	return &file{appends: appends{cached: f, direct: past}, dir: dir, zeros: zeros{path: path, size: info.Size()}}, nil
}

// removeBlank deletes a file that begins with zeros, if it is there.
func removeBlank(path string) error {
	f, err := os.Open(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()
	head := make([]byte, block)
	n, err := io.ReadFull(f, head)
	if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
		return err
	}
	if !bytes.Equal(head[:n], blank[:n]) {
		return nil // and the making of another fails
	}
	return os.Remove(path)
}

// Overhang is how many bytes behind its size are taken for a file: raft-wal completes a
// segment with what does not fit into it any more.
const Overhang = 4 << 20

// create makes a file of zeros, or none.
func create(files fs.FS, dir, name string, size uint64) error {
	f, err := files.Create(dir, name, size)
	if err == nil {
		err = f.Close()
	}
	path := filepath.Join(dir, name)
	if err == nil {
		_ = os.Chmod(path, 0o600) // raft-wal lets everybody read it; not every file system has modes
		err = Reserve(path, int64(size), Overhang)
	}
	if err != nil {
		_ = os.Remove(path)
	}
	return err
}

// Delete implements types.VFS. It does not wait for the disk: a file that comes
// back after a loss of power is in no list of raft-wal's, which then deletes it
// again.
func (v *Files) Delete(dir, name string) error {
	path := filepath.Join(dir, name)
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	if err := os.Remove(path); err != nil {
		return errors.Join(err, f.Close())
	}
	Free(f)
	return nil
}

// A file is one that is appended to.
type file struct {
	appends
	dir   string
	known atomic.Bool // whether its directory has it, durably
	zeros zeros
}

// WriteAt implements types.WritableFile.
func (f *file) WriteAt(b []byte, off int64) (int, error) {
	f.zeros.claim(off, int64(len(b)))
	return f.appends.WriteAt(b, off)
}

// Sync implements types.WritableFile. The first time it syncs the directory, too.
func (f *file) Sync() error {
	if err := f.flush(); err != nil {
		return err
	}
	if f.known.Load() {
		return syncData(f.cached)
	}
	if err := errors.Join(f.cached.Sync(), SyncDir(f.dir)); err != nil {
		return err
	}
	f.known.Store(true)
	return nil
}

// Close implements types.WritableFile.
func (f *file) Close() error {
	f.zeros.end()
	return f.appends.Close()
}

// SyncDir waits until the names in a directory are on the disk.
func SyncDir(path string) error {
	d, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
