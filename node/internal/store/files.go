package store

import (
	"io"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft-wal/types"
)

// segmentFiles are the files of raft-wal's segments. While they defer, they do not sync a
// file when raft-wal asks for it. The caller of deferred does. raft-wal syncs within each
// write. A leader's write returns before that; see unsynced.
type segmentFiles struct {
	types.VFS
	end     atomic.Int64 // offset behind the last write to the newest segment
	entries atomic.Int64 // in the newest segment

	opening atomic.Bool // raft-wal walks over all frames of the newest segment, and writes nothing

	mu        sync.Mutex
	deferring bool
	due       *deferredSync // the last sync that was deferred; nil for none
}

// A deferredSync is a sync of a file that raft-wal believes to be done.
type deferredSync struct {
	file types.WritableFile
	once syncOnce
}

// wait does the sync, or waits for whoever does. D may be nil.
func (d *deferredSync) wait() error {
	if d == nil {
		return nil
	}
	return d.once.do(d.file.Sync)
}

// deferSyncs begins to defer. The sync that was deferred before must be done. Only the
// goroutine that writes the log calls it.
func (f *segmentFiles) deferSyncs() {
	f.mu.Lock()
	f.deferring, f.due = true, nil
	f.mu.Unlock()
}

// deferred ends deferring and returns the sync that is due, nil for none.
func (f *segmentFiles) deferred() *deferredSync {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.deferring = false
	return f.due
}

// awaitSync waits until no sync is due.
func (f *segmentFiles) awaitSync() error {
	f.mu.Lock()
	due := f.due
	f.mu.Unlock()
	return due.wait()
}

// sync syncs a file, now or later.
func (f *segmentFiles) sync(file types.WritableFile) error {
	f.mu.Lock()
	if f.deferring {
		f.due = &deferredSync{file: file}
		f.mu.Unlock()
		return nil
	}
	f.mu.Unlock()
	return file.Sync()
}

// Create implements types.VFS.
func (f *segmentFiles) Create(dir, name string, size uint64) (types.WritableFile, error) {
	file, err := f.VFS.Create(dir, name, size)
	if err != nil {
		return nil, err
	}
	f.end.Store(0)
	f.entries.Store(0)
	return segmentFile{file, f, &window{file: file}}, nil
}

// OpenWriter implements types.VFS.
func (f *segmentFiles) OpenWriter(dir, name string) (types.WritableFile, error) {
	file, err := f.VFS.OpenWriter(dir, name)
	if err != nil {
		return nil, err
	}
	return segmentFile{file, f, &window{file: file}}, nil
}

// A segmentFile is one that is written.
type segmentFile struct {
	types.WritableFile
	files *segmentFiles
	heads *window
}

// ReadAt implements types.WritableFile.
func (s segmentFile) ReadAt(b []byte, off int64) (int, error) {
	if len(b) == frameHeader && s.files.opening.Load() {
		return s.heads.ReadAt(b, off)
	}
	return s.WritableFile.ReadAt(b, off)
}

// A window reads ahead in a file that does not change. A segment can have a million frames, and
// a start would make a system call for each.
type window struct {
	file  io.ReaderAt
	from  int64
	bytes []byte
}

const windowSize = 16 << 10

// ReadAt implements io.ReaderAt, for one goroutine.
func (w *window) ReadAt(b []byte, off int64) (int, error) {
	if off < w.from || off+int64(len(b)) > w.from+int64(len(w.bytes)) {
		w.bytes = slices.Grow(w.bytes[:0], windowSize)[:windowSize]
		n, _ := w.file.ReadAt(w.bytes, off)
		if w.from, w.bytes = off, w.bytes[:n]; n < len(b) {
			return w.file.ReadAt(b, off) // for its error
		}
	}
	return copy(b, w.bytes[off-w.from:]), nil
}

// WriteAt implements types.WritableFile.
func (s segmentFile) WriteAt(b []byte, off int64) (int, error) {
	s.files.end.Store(off + int64(len(b)))
	return s.WritableFile.WriteAt(b, off)
}

// Sync implements types.WritableFile.
func (s segmentFile) Sync() error { return s.files.sync(s.WritableFile) }
