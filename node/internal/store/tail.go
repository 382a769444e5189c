package store

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"runtime/debug"
	"sync"

	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/node/internal/vfs"
)

const tailName = "tail"

// A tail records, in a file of its own, how far the log reached. bolt copies pages at each
// change and gives them no version, so one changed bit in a page number can lead to an older
// copy of the tree, which looks whole but lacks the newest entries.
//
// The recorded index is never higher than what is durable. So it is written without a sync;
// after a loss of power it may be too low, which does no harm.
type tail struct {
	mu    task.Mutex
	file  vfs.File
	index uint64
	buf   [8 + sumSize]byte

	mapping sync.Once // after the first write, which gives the file its size
	mem     []byte    // saves each entry a system call; nil if the file is not mapped
	unmap   func() error
}

// openTail reads the file. If it cannot be read, nothing is known.
func openTail(files vfs.FS, dir string) (*tail, error) {
	f, err := files.OpenFile(filepath.Join(dir, tailName), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	t := &tail{mu: task.NewMutex(), file: f}
	b := make([]byte, 8+sumSize)
	if _, err := f.ReadAt(b, 0); err != nil && !errors.Is(err, io.EOF) {
		return nil, errors.Join(err, f.Close())
	}
	if binary.LittleEndian.Uint32(b[8:]) == crc32.Checksum(b[:8], castagnoli) {
		t.index = binary.LittleEndian.Uint64(b)
	}
	return t, nil
}

// raise records that the log is durable up to index.
func (t *tail) raise(index uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case index <= t.index:
	case t.mem != nil && poke(t.mem, t.record(index)):
	case t.write(index) == nil: // if not, the entries are stored all the same
		t.mapping.Do(func() { t.mem, t.unmap, _ = vfs.Map(t.file, len(t.buf)) })
	}
}

// lower records, durably, that the log is about to be cut off after index. Unlike raise it
// must not get lost: the old index would make a sound log look damaged.
func (t *tail) lower(index uint64) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if index >= t.index {
		return nil
	}
	if err := t.write(index); err != nil {
		return err
	}
	return t.file.Sync()
}

func (t *tail) write(index uint64) error {
	_, err := t.file.WriteAt(t.record(index), 0)
	return err
}

// poke writes to a mapped file. That faults if the file system has failed, or needs space that it lacks.
func poke(mem, b []byte) (ok bool) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() { ok = recover() == nil }()
	copy(mem, b)
	return true
}

// record takes in a new index, and returns the contents of the file.
func (t *tail) record(index uint64) []byte {
	t.index = index
	b := binary.LittleEndian.AppendUint64(t.buf[:0], index)
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

func (t *tail) close() (err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.mem != nil {
		t.mem, err = nil, t.unmap()
	}
	return errors.Join(err, t.file.Close())
}
