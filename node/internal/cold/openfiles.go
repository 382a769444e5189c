package cold

import (
	"slices"
	"sync"

	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/node/internal/vfs"
)

// maxOpenFiles is small, since a terabyte has 65,000 segments, and clients need the descriptors. It covers the
// 64 lanes of restored values, which a backup reads by turns.
const maxOpenFiles = 80

// openFiles keeps the files that were read last, because opening one costs four times as much as reading a
// record from the page cache. A reader takes a file out, and puts it back afterwards.
type openFiles struct {
	mu   sync.Mutex
	idle []openFile // the newest last
	shut bool
}

// An openFile goes by its segment, not by the ID, under which a transfer may bring another file.
type openFile struct {
	vfs.File
	segment *value.Segment
}

// take returns nil if the segment has no idle file.
func (o *openFiles) take(segment *value.Segment) vfs.File {
	o.mu.Lock()
	defer o.mu.Unlock()
	for i, f := range slices.Backward(o.idle) {
		if f.segment == segment {
			o.idle = slices.Delete(o.idle, i, i+1)
			return f.File
		}
	}
	return nil
}

func (o *openFiles) put(segment *value.Segment, file vfs.File) {
	o.mu.Lock()
	if o.idle = append(o.idle, openFile{file, segment}); len(o.idle) <= maxOpenFiles && !o.shut {
		o.mu.Unlock()
		return
	}
	oldest := o.idle[0]
	o.idle = slices.Delete(o.idle, 0, 1)
	o.mu.Unlock()
	_ = oldest.Close() // nothing was written
}

// close closes the idle files, and with forGood those that are put back later.
func (o *openFiles) close(forGood bool) {
	o.mu.Lock()
	idle := o.idle
	o.idle, o.shut = nil, o.shut || forGood
	o.mu.Unlock()
	for _, f := range idle {
		_ = f.Close() // nothing was written
	}
}
