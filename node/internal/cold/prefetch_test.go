package cold

import (
	"io/fs"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/node/internal/vfs"
)

// A prefetched record is loaded without another read, and a hint at a deleted segment is no fault.
func TestPrefetch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, 200)
		f.snapshot()
		go f.followHints(t.Context())
		decode := func(record []byte) any { return string(record) }
		gone, kept := f.stubs[1], f.stubs[199]
		f.must(f.disk.RemoveAll(f.path(gone.Segment.ID, whole)))
		f.Prefetch(gone, decode)
		f.Prefetch(kept, decode)
		synctest.Wait()
		reads := f.Stats().Reads
		if got := f.Load(kept, false, decode); got != string(record(199)) || f.Stats().Reads != reads {
			t.Errorf("loaded %q with %d more reads", got, f.Stats().Reads-reads)
		}
		if len(f.failures) > 0 {
			t.Errorf("the store has failed: %v", f.failures)
		}
	})
}

// A countingFS counts the files that were opened and closed.
type countingFS struct {
	vfs.FS
	opened, closed atomic.Int64
}

type countedFile struct {
	vfs.File
	closed *atomic.Int64
}

func (c *countingFS) OpenFile(path string, flag int, perm fs.FileMode) (vfs.File, error) {
	f, err := c.FS.OpenFile(path, flag, perm)
	if err != nil {
		return nil, err
	}
	c.opened.Add(1)
	return countedFile{f, &c.closed}, nil
}

func (f countedFile) Close() error {
	f.closed.Add(1)
	return f.File.Close()
}

// Hints open a segment once. Until they stop, it is not read ahead as well.
func TestPrefetchReplacesReadAhead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, 0)
		f.opts.SegmentSize = 16 << 20
		for range 8 {
			f.stubs = append(f.stubs, f.Put(make([]byte, 128<<10)))
		}
		f.snapshot()
		files := &countingFS{FS: f.disk}
		f.opts.FS = files
		go f.followHints(t.Context())
		for _, stub := range f.stubs {
			f.Prefetch(stub, func(record []byte) any { return len(record) })
			synctest.Wait()
		}
		if opened, reads := files.opened.Load(), f.Stats().Reads; opened != 1 || reads != 8 {
			t.Errorf("%d reads have opened %d files", reads, opened)
		}
		readAll := func(stubs []value.Stub) (ahead int) {
			for _, stub := range stubs {
				f.Read(stub, func([]byte) {})
			}
			return len(wantedSegments(f.ahead))
		}
		if readAll(f.stubs) != 0 {
			t.Error("a segment is both prefetched and read ahead")
		}
		time.Sleep(2 * hintLasts)
		if readAll(f.stubs) != 1 {
			t.Error("the segment is not read ahead after the hints have stopped")
		}
	})
}

// Reads in order open each segment once. Few files stay open, and none of a deleted segment.
func TestOpenFiles(t *testing.T) {
	f := newFixture(t, 125*maxOpenFiles)
	segments := int64(len(f.snapshot()))
	files := &countingFS{FS: f.disk}
	f.opts.FS = files
	for _, stub := range f.stubs {
		f.Read(stub, func([]byte) {})
	}
	if opened, closed := files.opened.Load(), files.closed.Load(); opened != segments || opened-closed != maxOpenFiles {
		t.Errorf("%d files were opened for %d segments, and %d closed", opened, segments, closed)
	}
	f.Retain(f.Seal(), nil)
	f.must(f.Collect())
	if open := files.opened.Load() - files.closed.Load(); open != 0 {
		t.Errorf("%d deleted files are still open", open)
	}
}
