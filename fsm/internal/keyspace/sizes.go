package keyspace

import (
	"cmp"

	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// sizes are the sums that a database keeps of its objects. The first five depend on the data alone.
// The others differ between nodes, and may only decide what is evicted.
type sizes struct {
	Bytes    int // what maxmemory limits
	pinned   int // heap that cannot be evicted
	volatile int // the part of Bytes that is in keys with a deadline; see exceptJob
	spare    int // the part of pinned that packing saves, or has saved
	pageable int // the part of pinned that paging saves on top of that, or has saved

	other      int // heap that can be or is evicted, apart from long lists and streams
	warmOther  int // the resident part of other
	used       int // the part of warmOther that is in use
	warmQueues int // the resident chunks of long lists and streams
	cold       int // heap that eviction has saved
	loose      int // the part of spare in keys that could be packed as they are. That of other loose keys is in warmOther.
	inline     int // what it would save to evict the short strings in blocks
	garbage    int // of dead records
	ready      int // the part of pageable in keys that are packed, or could be as they are
	paged      int // the part of ready that is saved
}

func (z *sizes) add(y *sizes) {
	z.Bytes += y.Bytes
	z.pinned += y.pinned
	z.volatile += y.volatile
	z.other += y.other
	z.warmOther += y.warmOther
	z.used += y.used
	z.warmQueues += y.warmQueues
	z.cold += y.cold
	z.spare += y.spare
	z.loose += y.loose
	z.inline += y.inline
	z.garbage += y.garbage
	z.pageable += y.pageable
	z.ready += y.ready
	z.paged += y.paged
}

func (z *sizes) subtract(y *sizes) {
	z.Bytes -= y.Bytes
	z.pinned -= y.pinned
	z.volatile -= y.volatile
	z.other -= y.other
	z.warmOther -= y.warmOther
	z.used -= y.used
	z.warmQueues -= y.warmQueues
	z.cold -= y.cold
	z.spare -= y.spare
	z.loose -= y.loose
	z.inline -= y.inline
	z.garbage -= y.garbage
	z.pageable -= y.pageable
	z.ready -= y.ready
	z.paged -= y.paged
}

// warm returns the resident heap that can be evicted.
func (z *sizes) warm() int { return z.warmOther + z.warmQueues }

// resident returns the heap that is in use.
func (z *sizes) resident() int {
	return z.pinned - z.spare - z.paged + z.loose + z.inline + z.garbage + z.warm()
}

// pinnedAt returns the heap that cannot be evicted at a level.
func (z *sizes) pinnedAt(l uint64) int {
	if level.PagedKeys.On(l) {
		return z.pinned - z.spare - z.pageable
	}
	if level.PackedKeys.On(l) {
		return z.pinned - z.spare
	}
	return z.pinned
}

func (s *Keyspace) sizes() (z sizes) {
	for _, k := range s.DBs.open {
		if k.Size > 0 {
			z.add(&k.sizes)
		}
	}
	return z
}

// These numbers decide which writes are refused for lack of memory, so others need a new level.
const (
	KeyOverhead  = 160 // of a key besides its name and value, as maxmemory counts it
	keyHeap      = 96  // of an object and its slot, without the name
	deadlineHeap = 48
	expiringHeap = 320 // of the indexes of a hash whose fields expire, from level 5 on
	stubHeap     = 48  // of a coldValue
	ElementHeap  = 56  // of an element of a small container, besides what Bytes counts
	// MaxWhole is the size up to which a container is evicted as a whole.
	MaxWhole = 64 << 10

	listElementHeap = 24 // is ElementHeap for a list; it only decides what is evicted

	// The same for a record in a block.
	packedKeyHeap      = 18
	packedDeadlineHeap = 12
	packedStubHeap     = 18
	// pagedKeyHeap is all that a paged key takes: its entry, and its share of a run of minRun keys with the longest names.
	pagedKeyHeap = 10
	// maxPackedName is the length of the longest name in a block. Packing a longer one copies much and saves little.
	maxPackedName = 256
	// MinColdShort is the length from which a string in a block is worth a stub. No integer is so long.
	MinColdShort = 24
)

// keySizes returns what a key takes without its value.
func keySizes(length int) sizes { return sizes{Bytes: KeyOverhead + length, pinned: keyHeap + length} }

// sizes estimates the object without its key.
func (o *Object) sizes() (z sizes) {
	z.weigh(o)
	return z
}

// weigh sets z, which must be zero, to the sizes of o. Every write needs them twice, and copying them takes as long as finding them.
func (z *sizes) weigh(o *Object) {
	switch v := o.Held().(type) {
	case nil:
		z.weighString(len(o.Str))
	case *coldValue:
		z.weighCold(o.Kind, int(v.bytes), int(v.length))
	case *value.LongString:
		z.weighString(v.Size())
		z.cold = value.MemoryOf(v).Cold
		z.warmOther -= z.cold
	case *value.List: // the usual container, and cheaper to find than an interface
		if z.Bytes = v.Bytes(); z.Bytes > maxUsed { // a backlog is weighed twice for each job
			z.pinned, z.cold = containerBytes+v.Pinned(), v.Cold()
			z.warmQueues = z.Bytes - z.cold
		} else {
			z.weighContainer(o, v)
		}
	case value.Container:
		z.weighContainer(o, v)
	default:
		z.Bytes = o.Bytes()
		z.pinned = z.Bytes
	}
	z.weighKey(o.Key, o.Due != nil, o.packed())
	if o.flags&used != 0 && z.Bytes <= maxUsed {
		z.used = z.warmOther
	}
}

// storedString returns how many bytes of a string every node may write to its cold store.
func (z *sizes) storedString() int {
	if z.other == 0 || z.Bytes < value.MinColdString {
		return 0
	}
	return z.Bytes
}

// weighKey completes the sizes of a value with what depends on its key. A value that could be in a record has
// noted what that saves, and counts as loose if it is short or cold.
func (z *sizes) weighKey(name string, expires, packed bool) {
	if len(name) > maxPackedName {
		z.spare, z.loose, z.inline = 0, 0, 0
	}
	if expires {
		z.pinned += deadlineHeap
		z.volatile = KeyOverhead + len(name) + z.Bytes
	}
	if z.spare > 0 && expires {
		z.spare += deadlineHeap - packedDeadlineHeap
	}
	if z.spare > 0 {
		z.pageable = keyHeap + len(name) + z.pinned - z.spare - pagedKeyHeap
	}
	switch {
	case packed:
		z.loose, z.ready = 0, z.pageable
	case z.loose > 0:
		z.loose, z.inline, z.ready = z.spare, 0, z.pageable
	default:
		z.other, z.warmOther = z.other+z.spare, z.warmOther+z.spare
	}
}

// weighCold estimates a value that is cold as a whole.
func (z *sizes) weighCold(k Kind, bytes, length int) {
	if k < Classic && bytes < value.MinColdString {
		z.weighString(bytes)
		z.inline, z.cold, z.other = 0, z.inline, z.inline
		return
	}
	heap := bytes
	if k >= List {
		heap += containerBytes
	}
	if k == List || k == Stream || bytes > (value.Overhead+value.MaxFlatString)*length { // the others are likely to be flat
		heap += elementsHeap(k, length)
	}
	z.weighWhole(bytes, heap)
	z.warmOther, z.cold, z.loose = 0, z.other, z.spare
}

// Heap estimates the memory of a resident value, for the cache of cold data.
func (o *Object) Heap() int {
	z := o.sizes()
	return keyHeap + z.pinned + z.warmOther + z.warmQueues
}

func (z *sizes) weighString(n int) {
	if n >= value.MinColdString {
		z.weighWhole(n, n)
		return
	}
	if n >= MinColdShort {
		z.inline = n - packedStubHeap
	}
	z.Bytes, z.pinned, z.spare = n, n, keyHeap-packedKeyHeap+z.inline
	z.loose = z.spare
}

// elementsHeap returns what the elements of a small container take besides what Bytes counts, unless they are flat.
func elementsHeap(k Kind, length int) int {
	if k == List {
		return listElementHeap * length
	}
	return ElementHeap * length
}

// weighWhole estimates a resident value that is evicted as a whole.
func (z *sizes) weighWhole(bytes, heap int) {
	z.Bytes, z.pinned, z.other, z.warmOther = bytes, stubHeap, heap, heap
	if bytes <= value.PageSize {
		z.spare = keyHeap - packedKeyHeap + stubHeap - packedStubHeap
	}
}

func (z *sizes) weighContainer(o *Object, c value.Container) {
	m := value.MemoryOf(c)
	z.Bytes, z.pinned, z.cold = c.Bytes(), containerBytes+m.Pinned, m.Cold
	switch {
	case z.Bytes <= MaxWhole && !o.FieldsExpire():
		heap := containerBytes + cmp.Or(m.Flat, z.Bytes+elementsHeap(o.Kind, c.Size())+m.Extra)
		if o.Kind == Stream {
			heap += m.Pinned // its groups
		}
		z.weighWhole(z.Bytes, heap)
		z.warmOther = max(z.other-m.Cold, 0) // it may have been larger
	case z.Bytes > maxUsed && (o.Kind == List || o.Kind == Stream):
		z.warmQueues = m.Movable - m.Cold + m.Extra
	default:
		z.other, z.warmOther = m.Movable+m.Extra, m.Movable+m.Extra-m.Cold
	}
}

// Pinned returns the heap that cannot be evicted.
func (s *Keyspace) Pinned() (n int) {
	hashes := 0
	for _, k := range s.DBs.open {
		n, hashes = n+k.pinnedAt(s.Level), hashes+k.Hashes.Len()
	}
	if level.PinnedGrowth.On(s.Level) {
		n += expiringHeap * hashes
	}
	return n
}

// Volatile returns the part of Bytes that is in keys with a deadline, except for those that hold a job.
func (s *Keyspace) Volatile() (n int) {
	for _, k := range s.DBs.Visible {
		n += k.volatile
	}
	return n
}

// Volatile is Keyspace.Volatile for one database.
func (k *DB) Volatile() int { return k.volatile }

// Frees returns by how much the keyspace's Bytes and Pinned fall at least if the key of o is deleted, from level 5 on.
func (s *Keyspace) Frees(o *Object) (bytes, pinned int) {
	z := o.sizes()
	z.add(new(keySizes(len(o.Key))))
	return z.Bytes, z.pinnedAt(s.Level)
}

// Bytes estimates the size of the object without its key.
func (o *Object) Bytes() int {
	switch v := o.Held().(type) { // the usual types are cheaper to find than an interface
	case *value.Hash:
		return v.Bytes()
	case *value.List:
		return v.Bytes()
	case *value.SortedSet:
		return v.Bytes()
	case *coldValue:
		return int(v.bytes)
	}
	switch o.Kind {
	case String, Integer:
		return o.Text().Len()
	case Classic:
		return len(o.Value().(resp.Value).Append(nil, resp.Canonical))
	}
	return o.Value().(value.Container).Bytes()
}

// Length returns the number of elements of a container, else 0.
func (o *Object) Length() int {
	if o.Kind < List {
		return 0
	}
	switch v := o.Held().(type) {
	case *value.Hash:
		return v.Size()
	case *value.List:
		return v.Size()
	case *value.SortedSet:
		return v.Size()
	case *coldValue:
		return int(v.length)
	}
	return o.Value().(value.Container).Size()
}

// Bytes estimates the size of all keys and values.
func (s *Keyspace) Bytes() int { return s.DBs.bytes() }

// Bytes estimates the size of all keys and values.
func (f *View) Bytes() int { return f.DBs.bytes() }

// Footprint returns how much heap cannot be evicted, how much is in use in all, and how much eviction has saved.
func (s *Keyspace) Footprint() (pinned, resident, cold int) {
	z, pinned := s.sizes(), s.Pinned()
	return pinned, pinned - z.pinnedAt(s.Level) + z.resident(), z.cold + z.paged
}
