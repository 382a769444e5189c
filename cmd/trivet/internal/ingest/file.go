package ingest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"

	"github.com/trivetdb/trivet/cmd/trivet/internal/input"
	"github.com/trivetdb/trivet/fsm/rdb"
)

// ErrFile says that a file cannot be read to its end.
var ErrFile = errors.New("read the file")

// allDatabases stands in the place of the number of one.
const allDatabases = -1

// A file is an RDB file as a Source.
type file struct {
	f      *os.File
	remove bool // the file at the end
	size   int64
	read   int64 // bytes
	db     int   // the only one wanted, or allDatabases
	r      *rdb.Reader
	loaded int                    // libraries that Next returned
	next   func() (*Record, bool) // pulls from records
	stop   func()
	err    error // after the last record
}

// OpenFile returns the Source that an RDB file is.
func OpenFile(path string) (Source, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	head := make([]byte, input.HeadSize)
	n, _ := f.ReadAt(head, 0) // a pipe cannot be read twice, and goes unchecked
	if err := input.CheckRDB(head[:n]); err != nil {
		f.Close()
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return newFile(f, allDatabases)
}

// newFile owns f, and reads it from where it stands.
func newFile(f *os.File, db int) (*file, error) {
	info, err := f.Stat()
	if err != nil {
		f.Close()
		return nil, err
	}
	s := &file{f: f, size: info.Size(), db: db}
	s.r = rdb.NewReader(s)
	s.next, s.stop = iter.Pull(s.records)
	return s, nil
}

// Read is what the file's reader reads from.
func (s *file) Read(b []byte) (int, error) {
	n, err := s.f.Read(b)
	s.read += int64(n)
	return n, err
}

// Next implements Source.
func (s *file) Next(context.Context) (*Record, error) {
	if r, ok := s.next(); ok {
		return r, nil
	}
	return nil, s.err
}

// records yields the records of the file, and sets s.err when it ends.
func (s *file) records(yield func(*Record) bool) {
	stopped := false
	emit := func(r *Record) { stopped = stopped || !yield(r) }
	for s.err == nil && !stopped {
		s.advance(emit)
	}
}

// advance reads the next key, a large one in parts.
func (s *file) advance(emit func(*Record)) {
	split := false
	k, err := s.r.NextInParts(func(part rdb.Key, size int) bool {
		limit := wholeLimit(part.Value.Kind)
		if split {
			limit = min(limit, batchBytes)
		}
		if size <= limit {
			return false
		}
		split = true
		if s.libraries(emit); s.wants(part.DB) {
			emit(fromPart(&part, true))
		}
		return true
	})
	s.libraries(emit)
	var one *rdb.KeyError
	switch {
	case err == nil && !s.wants(k.DB):
	case err == nil && split:
		emit(fromPart(k, false))
	case err == nil:
		emit(fromValue(k))
	case errors.As(err, &one):
		if s.wants(one.DB) {
			emit(&Record{DB: one.DB, Key: one.Name, Fault: one.Err.Error()})
		}
	case errors.Is(err, io.EOF):
		s.err = io.EOF
		if more := s.size - s.r.Offset(); more > 0 && !s.remove { // what Redis sent ends with a mark
			s.err = fmt.Errorf("%w: %d bytes come after the data, as in an AOF: the commands in them are not imported", ErrFile, more)
		}
	default:
		s.err = fmt.Errorf("%w: %w", ErrFile, err)
	}
}

// libraries emits the libraries that were read since the last call.
func (s *file) libraries(emit func(*Record)) {
	all := s.r.Libraries()
	for _, code := range all[s.loaded:] {
		emit(&Record{DB: allDatabases, Library: code})
	}
	s.loaded = len(all)
}

func (s *file) wants(db int) bool { return s.db == allDatabases || s.db == db }

func (s *file) Done() float64 {
	if s.size == 0 {
		return 0
	}
	return float64(s.read) / float64(s.size)
}

func (s *file) Close() error {
	err := s.f.Close()
	s.stop() // after Close, so that it does not read the rest of a large key
	if s.remove {
		err = errors.Join(err, os.Remove(s.f.Name()))
	}
	return err
}
