package offline

import (
	"math"

	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/node/internal/cold"
	"github.com/trivetdb/trivet/node/internal/vfs"
)

const (
	// usualGrowth is how many bytes the segments may always grow between two collections, if the disk has them.
	usualGrowth = 256 << 20
	// leastFree lets compaction copy two segments at once, even if the resident data may need that space later.
	leastFree = 64 << 20
)

func (s *State) collectIfDue() error {
	if s.cold.DiskBytes() < max(s.collectAt, 1) {
		return nil
	}
	return s.collect()
}

// collect frees the space of jobs that are done. Copying records is slow, so like a node it tolerates less garbage
// the fuller the disk is.
func (s *State) collect() error {
	usage, err := s.sweep()
	for shrunk := true; err == nil; {
		size := s.cold.DiskBytes()
		free, room := s.free(), cold.Ample
		if free < size {
			room = free
		}
		s.collectAt = size + min(max(size/4, usualGrowth), free/3)
		sparse, _ := s.cold.Sparse(usage, free/2, room)
		if len(sparse) == 0 || !shrunk {
			break
		}
		if err := s.finish(s.state.NewPass(false, func(segment *value.Segment) bool { return sparse[segment] })); err != nil {
			return err
		}
		usage, err = s.sweep()
		shrunk = s.cold.DiskBytes() < size
	}
	return err
}

// free returns the disk space that is left once the resident data have gone there too.
func (s *State) free() int64 {
	_, free, err := vfs.OS.Space(s.dir)
	if err != nil { // not every system tells
		return math.MaxInt64 / 2
	}
	return max(int64(free)-s.state.Footprint().Resident, min(int64(free), leastFree))
}

// sweep deletes the segments that the state does not use, and returns what it uses of the others.
func (s *State) sweep() (cold.Usage, error) {
	view, mark, usage := s.state.Freeze(), s.cold.Seal(), cold.Usage{}
	view.SumStubs(usage.Add)
	view.Release()
	if err := s.cold.Sync(); err != nil {
		return nil, err
	}
	s.cold.Retain(mark, usage.Segments())
	return usage, s.cold.Collect()
}
