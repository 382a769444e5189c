package portable

import (
	"errors"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/hashicorp/raft-wal/types"

	"github.com/trivetdb/trivet/node/internal/vfs"
)

// Segments are raft-wal's files. Like disk.Files they keep a spare file, so that the space for
// the next segment is allocated before it is needed.
type Segments struct {
	FS vfs.FS

	mu    sync.Mutex
	dir   string
	size  uint64
	ready bool  // the spare exists
	err   error // of the last attempt to make it
	may   func(bytes int64) bool
}

const spareName = "spare"

// ListDir implements types.VFS.
func (s *Segments) ListDir(dir string) (names []string, err error) {
	entries, err := s.FS.ReadDir(dir)
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names, err
}

// Create implements types.VFS.
func (s *Segments) Create(dir, name string, size uint64) (types.WritableFile, error) {
	if err := s.create(dir, name, size); err != nil {
		return nil, err
	}
	s.Replenish()
	return s.OpenWriter(dir, name)
}

func (s *Segments) create(dir, name string, size uint64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	path, spare := filepath.Join(dir, name), filepath.Join(dir, spareName)
	if s.ready {
		s.ready = false
		return s.FS.Rename(spare, path)
	}
	// A spare of an earlier process would keep the space from this file.
	return errors.Join(s.FS.RemoveAll(spare), s.allocate(path, int64(size)))
}

// allocate makes a file of zeros with space for as much again behind it, since raft-wal
// completes a segment with entries that no longer fit.
func (s *Segments) allocate(path string, size int64) error {
	f, err := s.FS.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	if err = s.FS.Reserve(path, 0, 2*size); err == nil {
		err = f.Truncate(size)
	}
	if err = errors.Join(err, f.Close()); err != nil {
		_ = s.FS.RemoveAll(path)
	}
	return err
}

// Delete implements types.VFS.
func (s *Segments) Delete(dir, name string) error { return s.FS.RemoveAll(filepath.Join(dir, name)) }

// OpenReader implements types.VFS.
func (s *Segments) OpenReader(dir, name string) (types.ReadableFile, error) {
	return vfs.Open(s.FS, filepath.Join(dir, name))
}

// OpenWriter implements types.VFS.
func (s *Segments) OpenWriter(dir, name string) (types.WritableFile, error) {
	f, err := s.FS.OpenFile(filepath.Join(dir, name), os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	return &segment{File: f, files: s.FS, dir: dir}, nil
}

// A segment is a file whose first Sync also makes its name durable.
type segment struct {
	vfs.File
	files vfs.FS
	dir   string
	named atomic.Bool
}

func (s *segment) Sync() error {
	if err := s.File.Sync(); err != nil || s.named.Load() {
		return err
	}
	err := s.files.SyncDir(s.dir)
	s.named.Store(err == nil)
	return err
}

// Expect says which files will be asked for.
func (s *Segments) Expect(dir string, size uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dir, s.size = dir, size
}

// Ask has may decide whether the space for a spare can be taken.
func (s *Segments) Ask(may func(bytes int64) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.may = may
}

// Replenish makes a spare if there is none.
func (s *Segments) Replenish() {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.ready || s.size == 0:
	case s.may != nil && !s.may(2*int64(s.size)): // with its overhang
		s.err = syscall.ENOSPC
	default:
		s.err = s.allocate(filepath.Join(s.dir, spareName), int64(s.size))
		s.ready = s.err == nil
	}
}

// Spare reports whether the spare exists, and why the last attempt to make one failed.
func (s *Segments) Spare() (ready bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.ready, s.err
}

// Wait returns at once, since nothing runs in the background.
func (*Segments) Wait() {}
