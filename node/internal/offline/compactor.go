package offline

import (
	"math"

	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/node/internal/cold"
	"github.com/trivetdb/trivet/node/internal/vfs"
)

const (
	// usualGrowth is how many bytes the segments may always grow between two runs, if the disk has them.
	usualGrowth = 256 << 20
	// leastFree lets compaction copy two segments at once, even if the resident data may need that space later.
	leastFree = 64 << 20
)

// A compactor frees the disk space of jobs that are done. Copying records is slow, so like a node it tolerates less
// garbage the fuller the disk is.
type compactor struct {
	evictor
	dir   string // on the segments' disk
	dueAt int64  // bytes of segments
}

func (c *compactor) runIfDue() error {
	if c.cold.DiskBytes() < max(c.dueAt, 1) {
		return nil
	}
	return c.run()
}

// run deletes the unused segments, and copies the records of sparse ones for as long as that frees space.
func (c *compactor) run() error {
	usage, err := c.sweep()
	if err != nil {
		return err
	}
	for {
		before := c.cold.DiskBytes()
		sparse := c.sparse(usage)
		if len(sparse) == 0 {
			break
		}
		if err := c.finish(c.state.NewPass(false, func(segment *value.Segment) bool { return sparse[segment] })); err != nil {
			return err
		}
		usage, err = c.sweep()
		if err != nil {
			return err
		}
		if c.cold.DiskBytes() >= before {
			break
		}
	}
	size := c.cold.DiskBytes()
	c.dueAt = size + min(max(size/4, usualGrowth), c.free()/3)
	return nil
}

// sparse returns the segments that are worth copying, as far as the disk can take the copies.
func (c *compactor) sparse(usage cold.Usage) map[*value.Segment]bool {
	free, room := c.free(), cold.Ample
	if free < c.cold.DiskBytes() {
		room = free
	}
	chosen, _ := c.cold.Sparse(usage, free/2, room)
	return chosen
}

// free returns the disk space that is left once the resident data have gone there too.
func (c *compactor) free() int64 {
	_, free, err := vfs.OS.Space(c.dir)
	if err != nil { // not every system tells
		return math.MaxInt64 / 2
	}
	return max(int64(free)-c.state.Footprint().Resident, min(int64(free), leastFree))
}

// sweep deletes the segments that the state does not use, and returns what it uses of the others.
func (c *compactor) sweep() (cold.Usage, error) {
	view, mark, usage := c.state.Freeze(), c.cold.Seal(), cold.Usage{}
	view.SumStubs(usage.Add)
	view.Release()
	if err := c.cold.Sync(); err != nil {
		return nil, err
	}
	c.cold.Retain(mark, usage.Segments())
	return usage, c.cold.Collect()
}
