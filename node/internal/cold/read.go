package cold

import (
	"fmt"
	"sync"

	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/node/internal/vfs"
)

// maxPooled is the size of the largest buffer that is used again.
const maxPooled = 1 << 20

var buffers = sync.Pool{New: func() any { return new([]byte) }}

// Read implements value.ColdStore.
func (s *Store) Read(stub value.Stub, use func(record []byte)) {
	if !s.prefetching(stub) {
		s.ahead.note(stub)
	}
	var file segmentFile
	defer file.close()
	if err := s.read(&file, stub, use); err != nil {
		panic(value.StorageFault{Err: s.distrust(stub.Segment.ID, err)})
	}
}

func (s *Store) read(file *segmentFile, stub value.Stub, use func(record []byte)) error {
	buffer := buffers.Get().(*[]byte)
	size := headerSize + int(stub.Size)
	if cap(*buffer) < size {
		*buffer = make([]byte, size+min(size, maxPooled)/8)
	}
	b := (*buffer)[:size]
	if !s.readPending(stub, b) {
		s.reads.Add(1)
		s.observer.Waiting(size)
		if err := s.readFile(file, stub, b); err != nil {
			return err
		}
	}
	if use(b[headerSize:]); cap(b) <= maxPooled {
		buffers.Put(buffer)
	}
	return nil
}

// readPending copies a record that is not written yet, and reports whether it is one.
func (s *Store) readPending(stub value.Stub, b []byte) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, g := range s.growing {
		if at := int64(stub.Offset) - g.written; &g.Segment == stub.Segment && at >= 0 {
			copy(b, g.pending[at:])
			return true
		}
	}
	return false
}

// A segmentFile keeps the segment that was read last open. Most readers use one for a single read,
// so that a terabyte of segments needs no table of open files.
type segmentFile struct {
	id   uint64
	file vfs.File // nil for none
}

func (f *segmentFile) close() {
	if f.file != nil {
		_ = f.file.Close() // nothing was written
	}
	*f = segmentFile{}
}

func (s *Store) readFile(f *segmentFile, stub value.Stub, b []byte) (err error) {
	id := stub.Segment.ID
	if f.file == nil || f.id != id {
		f.close()
		file, err := vfs.Open(s.opts.FS, s.path(id, whole))
		if err != nil {
			return err
		}
		*f = segmentFile{id, file}
	}
	if n, failed := f.file.ReadAt(b, int64(stub.Offset)); n < len(b) {
		err = failed
	} else {
		err = checkRecord(b, id, stub.Offset)
	}
	if err != nil {
		return fmt.Errorf("%s, offset %d: %w", s.path(id, whole), stub.Offset, err)
	}
	return nil
}

// distrust ends the store after a failed read, and has the next start check the segment. It renames the
// file for that, which works on a full disk, too.
func (s *Store) distrust(id uint64, err error) error {
	if s.Err() == nil {
		_ = s.opts.FS.Rename(s.path(id, whole), s.path(id, suspect)) // if not, the next failure tries again
	}
	return s.fail(err)
}

// Load implements value.ColdStore.
func (s *Store) Load(stub value.Stub, keep bool, decode func(record []byte) any) any {
	v := s.cache.get(stub, keep)
	if v != nil {
		s.hits.Add(1)
		return v
	}
	s.observer.Loading(int(stub.Size))
	if s.Read(stub, func(record []byte) { v = decode(record) }); keep {
		s.cache.add(stub, v)
	}
	return v
}
