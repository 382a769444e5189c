package cold

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"os"
	"slices"
	"sync"

	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/node/internal/vfs"
)

// Stubs are shared and not counted. Each snapshot finds out which segments the state still uses, and once it
// is durable the others are retired. A retired segment is deleted unless a frozen view pins it, or a
// transfer needs it.

// A pin protects the segments that were born before one time and not retired before another.
type pin struct{ bornBefore, liveAt uint64 }

// Pin keeps the segments that the state may use now, until release is called.
func (s *Store) Pin() (release func()) { return s.pin(false) }

// PinAll is Pin for the segments that are yet to come, too.
func (s *Store) PinAll() (release func()) { return s.pin(true) }

func (s *Store) pin(future bool) (release func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.tick()
	p := &pin{now, now}
	if s.pins[p] = true; future {
		p.bornBefore = math.MaxUint64
	}
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.pins, p)
	}
}

var _ value.Directory = (*Store)(nil)

// Pinned implements value.Directory.
func (s *Store) Pinned() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.pins) > 0
}

// Segment implements value.Directory.
func (s *Store) Segment(id uint64) *value.Segment {
	s.mu.Lock()
	defer s.mu.Unlock()
	if seg := s.segments[id]; seg != nil {
		return &seg.Segment
	}
	return nil
}

// A Mark is a moment in the life of a store.
type Mark uint64

// Seal has later records go to new segments. It does no I/O.
func (s *Store) Seal() Mark {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, g := range s.growing {
		g.sealed = true
	}
	return Mark(s.tick())
}

// Usage says how many bytes of each segment a state uses.
type Usage map[*value.Segment]int64

// Add counts records of so many bytes in all.
func (u Usage) Add(segment *value.Segment, records, bytes int) {
	u[segment] += int64(headerSize*records + bytes)
}

// Segments returns the segments, by ID.
func (u Usage) Segments() []*value.Segment {
	return slices.SortedFunc(maps.Keys(u), func(a, b *value.Segment) int { return cmp.Compare(a.ID, b.ID) })
}

// Manifest describes sealed segments, which the caller has pinned.
func (s *Store) Manifest(segments []*value.Segment) Manifest {
	s.mu.Lock()
	defer s.mu.Unlock()
	m := make(Manifest, len(segments))
	for i, seg := range segments {
		m[i] = Entry{seg.ID, s.segments[seg.ID].size}
	}
	return m
}

// Retain retires all segments from before a mark except the given ones. Call it once a snapshot of the state
// at that mark is durable.
func (s *Store) Retain(at Mark, used []*value.Segment) {
	keep := make(map[uint64]bool, len(used))
	for _, seg := range used {
		keep[seg.ID] = true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.tick()
	for id, seg := range s.segments {
		if !keep[id] && seg.retired == 0 && seg.claimed < uint64(at) {
			seg.retired = now
		}
	}
}

// Claim returns the segments of an image that is being restored.
func (s *Store) Claim(m Manifest) ([]*value.Segment, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	found, err := s.find(m)
	var segments []*value.Segment
	for _, seg := range found {
		seg.claimed, seg.retired = s.tick(), 0
		segments = append(segments, &seg.Segment)
	}
	return segments, err
}

// Hold keeps the segments of a manifest until release is called. It fails if one is missing.
func (s *Store) Hold(m Manifest) (release func(), err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	found, err := s.find(m)
	for _, seg := range found {
		seg.holds++
	}
	return sync.OnceFunc(func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		for _, seg := range found {
			seg.holds--
		}
	}), err
}

// find returns all segments of a manifest, or none. The caller holds mu.
func (s *Store) find(m Manifest) (found []*segment, err error) {
	for _, e := range m {
		seg := s.segments[e.ID]
		if seg == nil || seg.size != e.Size {
			return nil, fmt.Errorf("cold data segment %016x of the snapshot is missing", e.ID)
		}
		found = append(found, seg)
	}
	return found, nil
}

// Collect deletes the retired segments that nothing needs any more.
func (s *Store) Collect() (err error) {
	s.receiving.Lock() // or a segment could arrive again between its removal here and that of its file
	defer s.receiving.Unlock()
	s.expireTransfer()
	s.finishRetired()
	for _, id := range s.takeUnused() {
		s.files.close(false)
		// The file's space is freed little by little, so that the log's syncs do not wait for it.
		f, failed := s.opts.FS.OpenFile(s.path(id, whole), os.O_WRONLY, 0)
		if err = errors.Join(err, s.opts.FS.RemoveAll(s.path(id, whole))); failed == nil {
			vfs.Free(f)
		}
	}
	return err
}

// finishRetired completes retired segments that are still open. Only an image syncs the store, and a state
// without cold data makes none.
func (s *Store) finishRetired() {
	s.mu.Lock()
	open := slices.ContainsFunc(s.growing, func(g *growing) bool { return g.retired != 0 })
	s.mu.Unlock()
	if open {
		_, _ = s.write() // Options.Failed hears of all errors but a full disk
		_ = s.SyncWritten()
	}
}

func (s *Store) takeUnused() (ids []uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, seg := range s.segments {
		if seg.retired != 0 && !s.needed(seg) {
			ids = append(ids, id)
			delete(s.segments, id)
			s.diskBytes.Add(-seg.size)
		}
	}
	slices.Sort(ids)
	return ids
}

// Retained returns the bytes of the segments that only a frozen view or a transfer from this node still needs.
func (s *Store) Retained() (bytes int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, seg := range s.segments {
		if seg.retired != 0 && s.lent(seg) {
			bytes += seg.size
		}
	}
	return bytes
}

// needed reports whether a retired segment has to stay. The caller holds mu.
func (s *Store) needed(seg *segment) bool {
	return s.lent(seg) || s.transfer.wants(seg.ID) || slices.ContainsFunc(s.growing, func(g *growing) bool { return g.segment == seg })
}

// lent reports whether a retired segment is pinned or held. The caller holds mu.
func (s *Store) lent(seg *segment) bool {
	for p := range s.pins {
		if seg.born < p.bornBefore && p.liveAt < seg.retired {
			return true
		}
	}
	return seg.holds > 0
}

// Ample is the room of a disk that is not short of space.
const Ample int64 = math.MaxInt64

// Sparse chooses segments whose records are to be copied so that they can be deleted, the emptiest first, up to
// most bytes of records, and returns those bytes too. Queues free whole segments by themselves, so it chooses none
// until a quarter as much is wasted as is used, or many segments are tiny. If the data have only so much room left
// to grow in, a sixteenth is enough, or half of that room.
func (s *Store) Sparse(u Usage, most, room int64) (chosen map[*value.Segment]bool, bytes int64) {
	const (
		leastWaste = 8  // segments' worth, or that many times what is used if it is less than one
		manyTiny   = 64 // segments below a 16th of the size
	)
	s.mu.Lock()
	defer s.mu.Unlock()
	var used, wasted, tiny int64
	for seg, inUse := range u {
		if known := s.segments[seg.ID]; known != nil {
			used, wasted = used+min(inUse, known.size), wasted+max(known.size-inUse, 0)
			if s.tiny(known) {
				tiny++
			}
		}
	}
	tolerated, fullest := max(used/4, leastWaste*min(s.opts.SegmentSize, used), s.opts.SegmentSize/4), 2.0/3
	if room != Ample {
		// Even if the waste is spread evenly, some segments have half of their share.
		tolerated, fullest = max(min(used/16, room/2), s.opts.SegmentSize/4), max(fullest, 1-float64(wasted)/float64(2*(used+wasted)+1))
	}
	if wasted < tolerated && tiny < manyTiny {
		return nil, 0
	}
	share := func(seg *value.Segment) float64 { return float64(u[seg]) / float64(s.segments[seg.ID].size) }
	sparse := slices.DeleteFunc(u.Segments(), func(seg *value.Segment) bool {
		known := s.segments[seg.ID]
		return known == nil || !s.tiny(known) && share(seg) >= fullest
	})
	slices.SortStableFunc(sparse, func(a, b *value.Segment) int { return cmp.Compare(share(a), share(b)) })
	chosen = map[*value.Segment]bool{}
	gains := tiny >= manyTiny
	for _, seg := range sparse {
		if bytes+u[seg] <= most {
			chosen[seg], bytes, gains = true, bytes+u[seg], gains || share(seg) < fullest
		}
	}
	if !gains { // the same round would follow for ever
		return nil, 0
	}
	return chosen, bytes
}

func (s *Store) tiny(seg *segment) bool { return seg.size < s.opts.SegmentSize/16 }
