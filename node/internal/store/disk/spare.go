package disk

import (
	"errors"
	"os"
	"path/filepath"
	"sync"
	"syscall"

	"github.com/hashicorp/raft-wal/fs"
)

// spareName is the file that is to be the next segment. raft-wal does not look at it.
const spareName = "spare"

// spares keep a file at hand for the next segment, so that its room on the disk is
// taken before it is needed: raft-wal cannot go on where there is none, not even once
// there is.
type spares struct {
	mu     sync.Mutex
	dir    string
	size   uint64        // of the files that are asked for
	making chan struct{} // closed when the try in progress ends; nil if there is none
	ready  bool
	err    error                   // of the last try
	may    *func(bytes int64) bool // may be nil; a pointer keeps Files comparable
}

// take gives the spare the name of a new file, if it is there and of that size, and
// remembers what the next one is to be.
func (s *spares) take(dir, path string, size uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	fits := s.ready && s.dir == dir && s.size == size
	s.dir, s.size = dir, size
	spare := filepath.Join(dir, spareName)
	if !fits {
		if s.making == nil {
			s.ready = false
			_ = os.Remove(spare) // one of another process or size would keep the room from the file
		}
		return false
	}
	s.ready = false
	// Not by a rename, which would write over a file that is there.
	return os.Link(spare, path) == nil && os.Remove(spare) == nil
}

// Expect says which files will be asked for, where none was yet.
func (s *spares) Expect(dir string, size uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dir, s.size = dir, size
}

// Ask has may decide whether the space for a spare can be taken.
func (s *spares) Ask(may func(bytes int64) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.may = &may
}

// Replenish makes a spare, in the background, where there is none.
func (s *spares) Replenish() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.making != nil || s.ready || s.size == 0 {
		return
	}
	s.making = make(chan struct{})
	go s.make(s.dir, s.size, s.may)
}

// make makes the spare. It holds the lock only to say how that ended, since a disk may take
// seconds.
func (s *spares) make(dir string, size uint64, may *func(int64) bool) {
	// One of a process that has ended may hold anything.
	err := os.Remove(filepath.Join(dir, spareName))
	if may != nil && !(*may)(int64(size)+Overhang) {
		err = syscall.ENOSPC
	} else if err == nil || errors.Is(err, os.ErrNotExist) {
		err = create(fs.FS{}, dir, spareName, size)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	close(s.making)
	s.making, s.err = nil, err
	s.ready = err == nil
}

// Wait waits for the try in progress, if there is one.
func (s *spares) Wait() {
	s.mu.Lock()
	making := s.making
	s.mu.Unlock()
	if making != nil {
		<-making
	}
}

// Spare reports whether the spare is there, and why the last try to make one failed.
func (s *spares) Spare() (ready bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.ready, s.err
}
