package value

import "github.com/trivetdb/trivet/resp"

// A cold part of a value is on disk, and the value holds a stub in its place. Whether a part is cold
// never shows in a result, in the canonical encoding or in a charge. A read decodes the part and
// leaves the stub, so reads still change nothing. A write installs the part where it would copy a
// shared one.

// A ColdStore keeps records. Its methods may be called concurrently. They return exactly what was
// stored, or panic with a StorageFault.
type ColdStore interface {
	// Put stores a copy of a record.
	Put(record []byte) Stub
	// Read calls use with a record, which use must not keep. It bypasses the cache.
	Read(s Stub, use func(record []byte))
	// Load returns a decoded record, which others may share. With keep it is cached afterwards,
	// and otherwise not. Decode may keep a record of more than MaxLent bytes.
	Load(s Stub, keep bool, decode func(record []byte) any) any
}

// MaxLent is the length of the longest record whose memory ColdStore.Load may use again. So a large job is not copied.
const MaxLent = 1 << 20

// A prefetcher is a ColdStore that takes hints.
type prefetcher interface {
	// Prefetch may load a record into the cache, on another goroutine. It does not wait.
	Prefetch(s Stub, decode func(record []byte) any)
}

// A builder is a ColdStore that takes a long record without a copy.
type builder interface {
	// NewRecord returns a buffer to append a record of about so many bytes to.
	NewRecord(bytes int) []byte
	// Adopt stores that record, and keeps the buffer.
	Adopt(buffer []byte) Stub
}

// A sorter is a ColdStore that can fill several segments at once.
type sorter interface {
	// PutIn is Put into the segments of a lane. Put's is 0.
	PutIn(lane int, record []byte) Stub
}

// A Directory is a ColdStore that finds its segments by ID, so that a stub can be kept without a pointer.
type Directory interface {
	// Segment returns nil if there is no such segment.
	Segment(id uint64) *Segment
	// Pinned reports whether a frozen view may exist.
	Pinned() bool
	// PutApart is Put into segments of their own, for records that become garbage at other times than values.
	PutApart(record []byte) Stub
}

// A Segment is a run of records that are deleted together. A store has one Segment for each ID.
type Segment struct {
	ID    uint64
	Store ColdStore
}

// A Stub is the address of a record.
type Stub struct {
	Segment      *Segment
	Offset, Size uint32
}

// A StorageFault is the panic of a ColdStore that cannot go on. Other nodes do not have it, so it
// must stop this node, and never become a reply.
type StorageFault struct{ Err error }

func (f StorageFault) Error() string { return f.Err.Error() }
func (f StorageFault) Unwrap() error { return f.Err }

// Load returns what decode makes of the record; see ColdStore.Load.
func (s Stub) Load(keep bool, decode func(record []byte) any) any {
	return s.Segment.Store.Load(s, keep, decode)
}

// CopyTo writes the record as it is. Records are in the canonical encoding, so digests and backups
// need not decode them.
func (s Stub) CopyTo(e *Encoder) {
	if e.Failed() { // or a cancelled digest would go on to read the whole disk
		return
	}
	s.Segment.Store.Read(s, e.Raw)
}

const (
	// MinColdString is the length from which a string is worth a stub of its own.
	MinColdString = 128
	// maxRun is how many bytes a cold chunk has at most, unless it is a single element.
	maxRun = 256 << 10
	// maxThawed is how many bytes of cold chunks a list or stream installs in one epoch before it
	// spills again. Otherwise one command that changes each chunk would load the whole value.
	maxThawed = 16 << 20
)

// A coldString is a long member of a sorted set or value of a hash. Its record is its bytes.
type coldString struct {
	Stub
	hash uint64 // of a member
}

// coldStringBytes is the memory of a coldString.
const coldStringBytes = 24

func (c *coldString) load() string { return c.Load(true, decodeString).(string) }

func decodeString(record []byte) any { return stringOf(record, len(record)) }

// stringOf returns a part of a loaded record of so many bytes. It shares the record if it is nearly all of a long one.
func stringOf(part []byte, record int) string {
	if record > MaxLent && len(part) >= record-record/8 {
		return resp.Shared(part)
	}
	return string(part)
}

// movable returns how much memory it saves to spill a string of n bytes.
func movable(n int) int {
	if n < MinColdString {
		return 0
	}
	return n - coldStringBytes
}

// A coldRun is a chunk of a list or stream. Its record is the encodings of the elements.
type coldRun struct {
	Stub
	n     int      // elements
	bytes int      // as Container.Bytes has them
	last  StreamID // of a stream's chunk
}

// Memory estimates the heap that a container takes, in bytes.
type Memory struct {
	Pinned  int // cannot be spilled; depends on the contents alone
	Movable int // can be spilled, or is; depends on the contents alone
	Cold    int // the part of Movable that is spilled
	Extra   int // what the resident part of Movable takes beyond that; differs between nodes
	Flat    int // what all elements really take if they are flat, else 0; differs between nodes
}

// What elements take besides the bytes that Container.Bytes counts, with the spare room of their
// tables. These numbers decide which writes are refused for lack of memory, so others need a new level.
const (
	runsHeap  = 256 // of a list or stream with one cold chunk
	entryHeap = 56  // of an entry of a stream
	dictHeap  = 48  // of a field or of a member of a set
	rankHeap  = 88  // of a member of a sorted set
	groupHeap = 5   // for each byte of consumer groups and producers
)

// fieldHeap is what a name or value in a stream takes besides its bytes: its header, and the allocator's rounding.
const fieldHeap = 20

// MemoryOf estimates the memory of a container. It costs little, whatever the size.
func MemoryOf(c Container) Memory {
	switch c := c.(type) {
	case *List:
		return Memory{Pinned: c.Pinned(), Movable: c.taken, Cold: c.cold}
	case *Stream:
		pinned := stubsHeap(c.n, c.taken) + (1+groupHeap)*(c.inGroups+c.Producers.bytes)
		return Memory{Pinned: pinned, Movable: c.taken + entryHeap*c.n, Cold: c.cold, Extra: c.extra}
	case *Hash:
		return c.memory()
	case *ExpiringHash:
		m := c.memory()
		m.Pinned += c.Due.taken + rankHeap*c.Due.Size()
		return m
	case *Set:
		return c.memory()
	case *SortedSet:
		return Memory{Pinned: c.taken + rankHeap*c.Size() - c.movable, Movable: c.movable, Cold: c.cold, Flat: c.flat.heap(c.taken, 8)}
	case *LongString:
		return Memory{Movable: c.n, Cold: c.cold}
	}
	return Memory{Pinned: c.Bytes()}
}

// stubsHeap returns the memory of a list or stream whose chunks are all cold. A chunk then takes about
// 128 bytes, and has 128 elements or at least half of maxRun.
func stubsHeap(n, bytes int) int { return runsHeap + n + bytes/1024 }

// EachStub calls f with the stubs of a container.
func EachStub(c Container, f func(Stub)) {
	if c, ok := c.(spillable); ok && MemoryOf(c).Cold > 0 {
		c.eachStub(f)
	}
}
