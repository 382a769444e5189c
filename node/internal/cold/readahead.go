package cold

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/node/internal/vfs"
)

const (
	// A segment is read ahead once it has had aheadAfter bytes of reads, each of which counts for at least
	// seekBytes, while it was among the last recentSegments that were read.
	aheadAfter     = 512 << 10
	seekBytes      = 32 << 10
	recentSegments = 8
	// aheadPause is how long the kernel is trusted to keep a segment that was read ahead.
	aheadPause = 30 * time.Second
	maxRest    = 10 * time.Millisecond
)

// A readAhead brings a whole segment into the page cache once somebody works through it. Jobs that were
// evicted together are taken together, though in any order, and a script computes a job's key only as it
// runs. So no command tells what is read next, and the pattern of reads does.
type readAhead struct {
	mu     sync.Mutex
	recent []recentSegment // the newest last
	wanted chan uint64
}

type recentSegment struct {
	id    uint64
	bytes int
}

func newReadAhead() *readAhead { return &readAhead{wanted: make(chan uint64, recentSegments)} }

func (a *readAhead) note(s value.Stub) {
	a.mu.Lock()
	defer a.mu.Unlock()
	r := recentSegment{id: s.Segment.ID}
	if i := slices.IndexFunc(a.recent, func(other recentSegment) bool { return other.id == r.id }); i >= 0 {
		r = a.recent[i]
		a.recent = slices.Delete(a.recent, i, i+1)
	} else if len(a.recent) == recentSegments {
		a.recent = slices.Delete(a.recent, 0, 1)
	}
	before := r.bytes
	r.bytes += max(int(s.Size), seekBytes)
	if a.recent = append(a.recent, r); before < aheadAfter && r.bytes >= aheadAfter {
		a.want(r.id)
	}
}

func (a *readAhead) want(id uint64) {
	select {
	case a.wanted <- id:
	default: // the disk is busy enough
	}
}

func (a *readAhead) run(ctx context.Context, s *Store) {
	var scratch []byte
	done, since := map[uint64]bool{}, time.Now()
	for {
		select {
		case id := <-a.wanted:
			if time.Since(since) > aheadPause {
				done, since = map[uint64]bool{}, time.Now()
			}
			if scratch == nil {
				scratch = make([]byte, 256<<10)
			}
			if !done[id] {
				done[id] = true
				readThrough(s.opts.FS, s.path(id, whole), scratch)
			}
		case <-ctx.Done():
			return
		}
	}
}

// readThrough ignores errors. A read that needs the bytes will meet them again. It leaves the disk to the
// log for half of the time.
func readThrough(files vfs.FS, path string, scratch []byte) {
	f, err := vfs.Open(files, path)
	if err != nil {
		return
	}
	defer f.Close()
	for err == nil {
		began := time.Now()
		_, err = f.Read(scratch)
		time.Sleep(min(time.Since(began), maxRest))
	}
}
