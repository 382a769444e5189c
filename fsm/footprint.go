package fsm

import (
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/value"
)

// A Footprint estimates where the data are, in bytes of heap.
type Footprint struct {
	// Pinned cannot leave memory: keys, deadlines, short members and stubs. It is the same on all
	// nodes. Above PinnedLimit, writes that add data are refused. A limit of 0 means none.
	Pinned, PinnedLimit int64
	// Resident is in this node's memory, and includes Pinned. Cold is on its disk only.
	Resident, Cold int64
}

// Footprint returns the present estimates.
func (s *State) Footprint() Footprint {
	z := s.sizes()
	return Footprint{
		Pinned: int64(z.pinned), PinnedLimit: int64(s.pinnedLimit()),
		Resident: int64(z.pinned + z.warmOther + z.warmQueues), Cold: int64(z.cold + s.loading.coldBytes()),
	}
}

// sizes are the sums that a keyspace keeps of its objects. The first three depend on the data alone.
// The others differ between nodes, and may only decide what is evicted.
type sizes struct {
	bytes  int // what maxmemory limits, see memory.go
	pinned int // heap that cannot be evicted
	other  int // heap that can be or is evicted, apart from large lists and streams

	warmOther  int // the resident part of other
	warmQueues int // the resident chunks of large lists and streams
	cold       int // heap that eviction has saved
}

func (z *sizes) add(y sizes) {
	z.bytes += y.bytes
	z.pinned += y.pinned
	z.other += y.other
	z.warmOther += y.warmOther
	z.warmQueues += y.warmQueues
	z.cold += y.cold
}

func (z *sizes) subtract(y sizes) {
	z.bytes -= y.bytes
	z.pinned -= y.pinned
	z.other -= y.other
	z.warmOther -= y.warmOther
	z.warmQueues -= y.warmQueues
	z.cold -= y.cold
}

func (s *State) sizes() (z sizes) {
	for db := range s.dbs {
		if s.dbs[db].size > 0 {
			z.add(s.dbs[db].sizes)
		}
	}
	return z
}

// These numbers decide which writes are refused for lack of memory, so others need a new level.
const (
	keyHeap      = 96 // of an object and its slot, without the name
	deadlineHeap = 48
	stubHeap     = 48 // of a coldValue
	elementHeap  = 56 // of an element of a small container, besides what Bytes counts
	// maxWhole is the size up to which a container is evicted as a whole.
	maxWhole = 64 << 10
	// pinnedShare says how much of the smallest member's memory may be pinned: a half.
	pinnedShare = 2
)

// keySizes returns what a key takes without its value.
func keySizes(length int) sizes { return sizes{bytes: keyOverhead + length, pinned: keyHeap + length} }

// sizes estimates the object without its key.
func (o *object) sizes() (z sizes) {
	switch v := o.held().(type) {
	case nil:
		z = stringSizes(len(o.str))
	case *coldValue:
		z = wholeSizes(o.kind, int(v.bytes), int(v.length))
		z.warmOther, z.cold = 0, z.other
	case *value.LongString:
		z = stringSizes(v.Size())
	case value.Container:
		z = o.containerSizes(v)
	default:
		z.bytes = o.bytes()
		z.pinned = z.bytes
	}
	if o.due != nil {
		z.pinned += deadlineHeap
	}
	return z
}

func stringSizes(n int) sizes {
	if n < value.MinColdString {
		return sizes{bytes: n, pinned: n}
	}
	return wholeSizes(kindString, n, 0)
}

// wholeSizes estimates a resident value that is evicted as a whole.
func wholeSizes(k kind, bytes, length int) sizes {
	heap := bytes
	if k >= kindList {
		heap += containerBytes + elementHeap*length
	}
	return sizes{bytes: bytes, pinned: stubHeap, other: heap, warmOther: heap}
}

func (o *object) containerSizes(c value.Container) sizes {
	m := value.MemoryOf(c)
	z := sizes{bytes: c.Bytes(), pinned: containerBytes + m.Pinned, cold: m.Cold}
	switch {
	case z.bytes <= maxWhole && !o.fieldsExpire():
		z = wholeSizes(o.kind, z.bytes, c.Size())
		z.warmOther, z.cold = z.warmOther-m.Cold, m.Cold // it may have been larger
	case o.kind == kindList || o.kind == kindStream:
		z.warmQueues = m.Movable - m.Cold
	default:
		z.other, z.warmOther = m.Movable, m.Movable-m.Cold
	}
	return z
}

// pinned returns the heap that cannot be evicted.
func (s *State) pinned() (n int) {
	for db := range s.dbs {
		n += s.dbs[db].pinned
	}
	return n
}

// pinnedLimit returns how many bytes may be pinned, or 0 for any number.
func (s *State) pinnedLimit() int {
	if !level.Shortages.On(s.level) {
		return 0
	}
	return s.settings.work.nodeMemory / pinnedShare
}

// crowded reports whether too much is pinned. An entry that begins below the limit counts as below
// it to its end, which saves each write a sum over all databases.
func (s *State) crowded() bool {
	limit := s.pinnedLimit()
	return limit > 0 && s.pinnedBefore > limit && s.pinned() > limit
}

// residentAtMost returns how much of so many bytes of data a node with the smallest member's memory
// keeps in it at most. See Eviction for the shares.
func (s *State) residentAtMost(data int) int {
	memory := s.settings.work.nodeMemory
	return min(data, max(memory/residentShare, s.pinnedBefore)+4*memory/generationShare)
}

// mayBeCold reports whether so many bytes of data are too many for the smallest member's memory.
func (s *State) mayBeCold(data int) bool { return s.settings.MayBeCold(int64(data)) }
