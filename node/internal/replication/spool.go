package replication

import (
	"cmp"
	"context"
	"io"
	"os"
	"sync"
	"time"

	"github.com/trivetdb/trivet/node/internal/task"
)

const (
	spoolMemory   = 4 << 20
	spoolFileSize = 16 << 20
	maxSpool      = 16 << 30
	// maxArchiveSpool bridges a hiccup of an archive. After a longer one, a gap is better than a full disk.
	maxArchiveSpool = 128 << 20
	// minFree is what a spool leaves free on the disk at least.
	minFree = 512 << 20
)

// A spool reads a stream as fast as it comes, and keeps it for a slower reader: a little in memory, and the
// rest in scratch files. Without it a full sync that takes long would be followed by the next. Once it has a third
// of the free space it reads no faster than its reader.
type spool struct {
	ctx    context.Context
	cancel context.CancelFunc
	disk   Disk
	done   chan struct{} // closed when the source is no longer read

	added, taken chan struct{}
	file         *spoolFile // that is being written
	reading      spooled    // the rest of the part that Read has begun

	mu       sync.Mutex
	parts    []spooled
	inMemory int
	onDisk   int64 // bytes in open files
	err      error // of the source
}

// A spooled is a run of bytes in memory or in a file.
type spooled struct {
	bytes    []byte
	file     *spoolFile
	from, to int64
	at       time.Time // when its first byte came
}

func (p *spooled) empty() bool { return len(p.bytes) == 0 && p.from == p.to }

type spoolFile struct {
	*os.File
	size  int64
	users int // parts, and the writer
}

// startSpool begins to read a source, which must fail soon after ctx ends.
func startSpool(ctx context.Context, disk Disk, source func(context.Context, []byte) (int, error)) *spool {
	s := &spool{disk: disk, done: make(chan struct{}), added: make(chan struct{}, 1), taken: make(chan struct{}, 1)}
	s.ctx, s.cancel = context.WithCancel(ctx)
	go func() {
		defer close(s.done)
		err := pump(writerFunc(s.write), readerFunc(func(b []byte) (int, error) { return source(s.ctx, b) }))
		s.mu.Lock()
		defer s.mu.Unlock()
		s.err = err
		task.Signal(s.added)
	}()
	return s
}

// close frees the files.
func (s *spool) close() {
	s.cancel()
	<-s.done
	s.release(s.file)
	s.release(s.reading.file)
	for _, p := range s.parts {
		s.release(p.file)
	}
}

func (s *spool) release(f *spoolFile) {
	if f == nil {
		return
	}
	s.mu.Lock()
	f.users--
	unused := f.users == 0
	if unused {
		s.onDisk -= spoolFileSize
	}
	s.mu.Unlock()
	if unused {
		f.Close()
	}
}

func (s *spool) write(b []byte) (int, error) {
	for !s.keep(b) && !s.store(b) {
		if task.Wait(s.ctx, s.taken) != nil {
			return 0, context.Cause(s.ctx)
		}
	}
	task.Signal(s.added)
	return len(b), nil
}

// keep adds b to the memory, if that has room.
func (s *spool) keep(b []byte) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.inMemory+len(b) > spoolMemory {
		return false
	}
	last := len(s.parts) - 1
	if last < 0 || s.parts[last].file != nil || len(s.parts[last].bytes) >= copySize {
		s.parts, last = append(s.parts, spooled{at: time.Now()}), last+1
	}
	s.parts[last].bytes = append(s.parts[last].bytes, b...)
	s.inMemory += len(b)
	return true
}

// store adds b to a file. A disk that fails counts as one without room.
func (s *spool) store(b []byte) bool {
	if (s.file == nil || s.file.size >= spoolFileSize) && !s.rotate() {
		return false
	}
	f := s.file
	if _, err := f.WriteAt(b, f.size); err != nil {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	last := len(s.parts) - 1
	if last < 0 || s.parts[last].file != f {
		s.parts, last = append(s.parts, spooled{file: f, from: f.size, at: time.Now()}), last+1
		f.users++
	}
	f.size += int64(len(b))
	s.parts[last].to = f.size
	return true
}

func (s *spool) rotate() bool {
	s.release(s.file)
	s.file = nil
	s.mu.Lock()
	held := s.onDisk
	s.mu.Unlock()
	if held >= cmp.Or(s.disk.limit, maxSpool) || s.disk.Free() < max(2*held, minFree) {
		return false
	}
	f, err := s.disk.Scratch()
	if err != nil {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.file, s.onDisk = &spoolFile{File: f, users: 1}, s.onDisk+spoolFileSize
	return true
}

// Read waits for bytes. It returns the source's error after all that came before it.
func (s *spool) Read(b []byte) (n int, err error) {
	p := &s.reading
	for p.empty() {
		s.release(p.file)
		if *p, err = s.next(); err != nil {
			return 0, err
		}
	}
	if p.file == nil {
		n = copy(b, p.bytes)
		p.bytes = p.bytes[n:]
		return n, nil
	}
	n, err = p.file.ReadAt(b[:min(int64(len(b)), p.to-p.from)], p.from)
	if p.from += int64(n); err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}

// next waits for a part, and removes it from the queue.
func (s *spool) next() (p spooled, err error) {
	for {
		s.mu.Lock()
		if err = s.err; len(s.parts) > 0 {
			p, err, s.parts[0], s.parts = s.parts[0], nil, spooled{}, s.parts[1:]
			s.inMemory -= len(p.bytes)
		}
		s.mu.Unlock()
		if !p.empty() || err != nil {
			task.Signal(s.taken)
			return p, err
		}
		if task.Wait(s.ctx, s.added) != nil {
			return p, context.Cause(s.ctx)
		}
	}
}

// waiting reports whether Read has bytes, and for about how long the first has been there. It is for the reader.
func (s *spool) waiting() (age time.Duration, ok bool) {
	if !s.reading.empty() {
		return time.Since(s.reading.at), true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.parts) == 0 {
		return 0, false
	}
	return time.Since(s.parts[0].at), true
}
