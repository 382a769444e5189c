package cold

import (
	"fmt"
	"sync"

	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/node/internal/vfs"
)

// maxPooled is the size of the largest buffer that is used again.
const maxPooled = value.MaxLent

var buffers = sync.Pool{New: func() any { return new([]byte) }}

// Read implements value.ColdStore.
func (s *Store) Read(stub value.Stub, use func(record []byte)) {
	if !s.prefetching(stub) {
		s.ahead.note(stub)
	}
	if err := s.read(stub, use); err != nil {
		panic(value.StorageFault{Err: s.distrust(stub.Segment.ID, err)})
	}
}

func (s *Store) read(stub value.Stub, use func(record []byte)) error {
	buffer := buffers.Get().(*[]byte)
	size := headerSize + int(stub.Size)
	if cap(*buffer) < size {
		s.observer.Allocating(2 * size) // with what the caller makes of it
		*buffer = make([]byte, max(size, min(size+size/8, maxPooled)))
	}
	b := (*buffer)[:size]
	if !s.readPending(stub, b) {
		s.reads.Add(1)
		s.observer.Waiting(size)
		if err := s.readFile(stub, b); err != nil {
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

func (s *Store) readFile(stub value.Stub, b []byte) (err error) {
	id, file := stub.Segment.ID, s.files.take(stub.Segment)
	if file == nil {
		if file, err = vfs.Open(s.opts.FS, s.path(id, whole)); err != nil {
			return err
		}
	}
	defer s.files.put(stub.Segment, file)
	if n, failed := file.ReadAt(b, int64(stub.Offset)); n < len(b) {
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
		s.files.close(true)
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
	if stub.Size > maxPooled {
		s.DropOversized()
	}
	s.observer.Loading(int(stub.Size))
	if s.Read(stub, func(record []byte) { v = decode(record) }); keep {
		s.cache.add(stub, v)
	}
	return v
}
