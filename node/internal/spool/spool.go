// Package spool keeps clients' requests in temporary files while they arrive.
//
// Nothing in a spool has been acknowledged, so nothing in it has to outlast the process. A spool takes at most
// half of the disk space that the node can spare.
package spool

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"sync/atomic"

	"github.com/trivetdb/trivet/node/internal/vfs"
)

const (
	maxFiles = 256     // each takes a descriptor, and memory in the kernel
	maxCalls = 4       // to the file system at one time, since each takes a thread
	maxRead  = 1 << 20 // bytes in one call
	// ownWeight is how many more times a file counts its own size. So large ones stop first, and leave space for small ones.
	ownWeight = 3
	// maxDirty is how many bytes files may leave unsynced. Those count against the cgroup's memory.
	maxDirty = 16 << 20
)

// ErrFull means that the spool has no disk space or no file left.
var ErrFull = errors.New("the spool is full")

// A Spool is a directory of temporary files. Its methods may be called concurrently.
type Spool struct {
	files vfs.FS
	dir   string
	spare func() int64

	usual, urgent   lane
	bytes, lastName atomic.Int64
}

// A lane is a group of files that share maxFiles, maxCalls and maxDirty.
type lane struct {
	calls chan struct{}
	open  atomic.Int64
}

// New returns the spool in a directory, and deletes what an earlier process has left there. Spare returns
// the free bytes that the node does not need.
func New(files vfs.FS, dir string, spare func() int64) *Spool {
	_ = files.RemoveAll(dir) // what stays only takes space
	s := &Spool{files: files, dir: dir, spare: spare}
	s.usual.calls, s.urgent.calls = make(chan struct{}, maxCalls), make(chan struct{}, maxCalls)
	return s
}

// Bytes returns the size of all files. The spool may be nil.
func (s *Spool) Bytes() int64 {
	if s == nil {
		return 0
	}
	return s.bytes.Load()
}

// NewFile returns an empty file, which takes nothing before it is written to. Urgent ones do not wait for the others.
func (s *Spool) NewFile(urgent bool) *File {
	if urgent {
		return &File{spool: s, lane: &s.urgent}
	}
	return &File{spool: s, lane: &s.usual}
}

// enter waits for a turn at the file system.
func (l *lane) enter() (leave func()) {
	l.calls <- struct{}{}
	return func() { <-l.calls }
}

// A File is read in the order in which it was written. It is for one goroutine.
type File struct {
	spool *Spool
	lane  *lane
	file  vfs.File // nil before the first write
	path  string
	err   error

	size, synced, read int64
	sum, readSum       uint32
}

// Write appends all of p or nothing. Once it has failed, it always does, but what was written can still be read.
func (f *File) Write(p []byte) (int, error) {
	if f.err != nil {
		return 0, f.err
	}
	defer f.lane.enter()()
	n := int64(len(p))
	if f.spool.bytes.Add(n)+ownWeight*(f.size+n) > f.spool.spare()-n {
		f.err = ErrFull
	} else {
		f.err = f.write(p)
	}
	if f.err != nil {
		f.spool.bytes.Add(-n)
		return 0, f.err
	}
	f.size, f.sum = f.size+n, crc32.Update(f.sum, crc32.IEEETable, p)
	return len(p), nil
}

// Err returns the error of Write, if it has had one. The file may be nil.
func (f *File) Err() error {
	if f == nil {
		return nil
	}
	return f.err
}

func (f *File) write(p []byte) error {
	if f.file == nil {
		if err := f.create(); err != nil {
			return err
		}
	}
	if _, err := f.file.WriteAt(p, f.size); err != nil {
		return err
	}
	end := f.size + int64(len(p))
	if end-f.synced < maxDirty/f.lane.open.Load() {
		return nil
	}
	f.synced = end
	return f.file.Sync()
}

func (f *File) create() (err error) {
	s := f.spool
	defer func() {
		if err != nil {
			f.file = nil
			f.lane.open.Add(-1)
		}
	}()
	if f.lane.open.Add(1) > maxFiles {
		return ErrFull
	}
	if err := s.files.MkdirAll(s.dir, 0o700); err != nil {
		return err
	}
	f.path = filepath.Join(s.dir, strconv.FormatInt(s.lastName.Add(1), 10))
	f.file, err = s.files.OpenFile(f.path, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	return err
}

// Read implements io.Reader. If the disk has changed any byte, it fails instead of returning the last ones.
// So nothing may be used before the whole file is read.
func (f *File) Read(p []byte) (int, error) {
	if f.read == f.size {
		return 0, io.EOF
	}
	defer f.lane.enter()()
	p = p[:min(int64(len(p)), f.size-f.read, maxRead)]
	if n, err := f.file.ReadAt(p, f.read); n < len(p) {
		return 0, fmt.Errorf("read %s: %w", f.path, err)
	}
	f.readSum = crc32.Update(f.readSum, crc32.IEEETable, p)
	if f.read+int64(len(p)) == f.size && f.readSum != f.sum {
		return 0, fmt.Errorf("read %s: wrong checksum", f.path)
	}
	f.read += int64(len(p))
	return len(p), nil
}

// Remove deletes the file, which may be nil.
func (f *File) Remove() {
	if f == nil || f.file == nil {
		return
	}
	s := f.spool
	defer f.lane.enter()()
	_ = f.file.Close()            // its contents are not needed
	_ = s.files.RemoveAll(f.path) // the next process tries again
	s.bytes.Add(-f.size)
	f.lane.open.Add(-1)
	*f = File{spool: s, lane: f.lane}
}
