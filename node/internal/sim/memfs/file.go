package memfs

import (
	"io"
	"io/fs"
	"syscall"
	"time"
)

// A file implements vfs.File. Its disk's lock guards it.
type file struct {
	disk   *Disk
	name   string
	inode  *inode
	offset int64 // of Read and Write, which are for one goroutine
	closed bool
}

// locked runs an access to a file that is still open.
func (f *file) locked(op string, access func() error) error {
	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()
	if f.closed {
		return fail(op, f.name, fs.ErrClosed)
	}
	return access()
}

func (f *file) ReadAt(b []byte, off int64) (n int, err error) {
	f.disk.hook(Read, f.name)
	if f.disk.takeFailure(f.name) {
		return 0, fail("read", f.name, syscall.EIO)
	}
	err = f.locked("read", func() error {
		n = f.inode.read(b, off)
		if !f.inode.flaw.apply(b[:n], off) {
			n = 0
			return fail("read", f.name, syscall.EIO)
		}
		if n < len(b) {
			return io.EOF
		}
		return nil
	})
	return n, err
}

func (f *file) WriteAt(b []byte, off int64) (n int, err error) {
	f.disk.hook(Write, f.name)
	err = f.locked("write", func() error {
		if !f.disk.fits(f.inode, off+int64(len(b))) {
			return fail("write", f.name, syscall.ENOSPC)
		}
		f.inode.write(b, off)
		n = len(b)
		return nil
	})
	return n, err
}

func (f *file) Read(b []byte) (int, error) {
	n, err := f.ReadAt(b, f.offset)
	if f.offset += int64(n); n > 0 {
		err = nil
	}
	return n, err
}

func (f *file) Write(b []byte) (int, error) {
	n, err := f.WriteAt(b, f.offset)
	f.offset += int64(n)
	return n, err
}

func (f *file) Truncate(size int64) error {
	return f.locked("truncate", func() error {
		if !f.disk.fits(f.inode, size) {
			return fail("truncate", f.name, syscall.ENOSPC)
		}
		f.inode.truncate(size)
		return nil
	})
}

// Sync succeeds if the file is closed while it waits, as a system call does.
func (f *file) Sync() error {
	if err := f.locked("sync", func() error { return nil }); err != nil {
		return err
	}
	f.disk.hook(Sync, f.name)
	f.disk.mu.Lock()
	f.inode.sync()
	if !f.inode.named {
		f.inode.named = true
		f.disk.commit()
	}
	f.disk.mu.Unlock()
	f.disk.hook(Synced, f.name)
	return nil
}

func (f *file) Close() error {
	return f.locked("close", func() error {
		f.closed = true
		return nil
	})
}

// info implements fs.FileInfo.
type info struct {
	name            string
	size, allocated int64
	dir             bool
}

// Allocated returns the bytes that the file takes of the disk.
func (i info) Allocated() int64 { return i.allocated }

func (i info) Name() string     { return i.name }
func (i info) Size() int64      { return i.size }
func (i info) IsDir() bool      { return i.dir }
func (info) ModTime() time.Time { return time.Time{} }
func (info) Sys() any           { return nil }

func (i info) Mode() fs.FileMode {
	if i.dir {
		return fs.ModeDir | 0o700
	}
	return 0o600
}
