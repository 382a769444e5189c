package keyspace

import (
	"bytes"
	"cmp"
	"math/bits"
	"slices"
	"sort"

	"github.com/trivetdb/trivet/fsm/value"
)

// A block holds records of one shard in memory that the collector need not scan. It never changes.
type block struct {
	data     []byte   // the records, in the order of their tags and names
	index    []uint64 // of each record its tag, and below that where it begins
	due      []uint32 // the records that expire, in the order of their deadlines and names
	segments value.Directory
	born     uint32 // Keyspace.freezes at that time
	inline   bool   // a record may be evictable
}

const tagBits, offsetBits = 24, 40

// tagOf returns the bits of a key's hash that follow those of its shard.
func tagOf(hash uint64) uint64 { return hash << shardBits >> offsetBits }

func (b *block) tag(i int) uint64 { return b.index[i] >> offsetBits }

// offset returns where a record begins. The one behind the last begins at the end.
func (b *block) offset(i int) int {
	if i == len(b.index) {
		return len(b.data)
	}
	return int(b.index[i] & (1<<offsetBits - 1))
}

func (b *block) raw(i int) []byte { return b.data[b.offset(i):b.offset(i+1)] }

// object returns a new object for a record.
func (b *block) object(i int) *Object {
	var r record
	r.parse(b.raw(i))
	return r.object(b.segments)
}

func (b *block) name(i int) []byte {
	f := fields{rest: b.data[b.offset(i):]}
	return f.string()
}

// deadline returns when a record expires, which it must, and its name.
func (b *block) deadline(i uint32) (at int64, name []byte) {
	f := fields{rest: b.data[b.offset(int(i)):]}
	name, _ = f.string(), f.form()
	return int64(f.number()), name
}

// compare compares a record's place with that of a key.
func (b *block) compare(i int, tag uint64, name []byte) int {
	if t := b.tag(i); t != tag {
		return cmp.Compare(t, tag)
	}
	return bytes.Compare(b.name(i), name)
}

// search returns the first record that is not before a key. Tags are spread evenly, so it begins where that should
// be, and doubles its steps from there.
func (b *block) search(tag uint64, name []byte) int {
	n := len(b.index)
	low := int(tag * uint64(n) >> tagBits)
	high := low
	for step := 4; low > 0 && b.tag(low-1) >= tag; step *= 2 {
		low = max(low-step, 0)
	}
	for step := 4; high < n && b.tag(high) <= tag; step *= 2 {
		high = min(high+step, n)
	}
	return low + sort.Search(high-low, func(i int) bool { return b.compare(low+i, tag, name) >= 0 })
}

// find returns the record of a key, or -1.
func (b *block) find(tag uint64, name []byte) int {
	if i := b.search(tag, name); i < len(b.index) && b.compare(i, tag, name) == 0 {
		return i
	}
	return -1
}

// searchDue returns the first place in a list of records whose deadline is not before the given one.
func (b *block) searchDue(list []uint32, at int64, name []byte) int {
	return sort.Search(len(list), func(i int) bool {
		other, otherName := b.deadline(list[i])
		return other > at || other == at && bytes.Compare(otherName, name) >= 0
	})
}

// sortDue sorts a list of records that expire. Plain numbers sort far quicker, so it goes by the leading bits of the
// deadlines first.
func (b *block) sortDue(list []uint32) {
	if len(list) < 2 {
		return
	}
	keys := make([]uint64, len(list))
	for i, record := range list {
		at, _ := b.deadline(record)
		keys[i] = uint64(at)
	}
	low := bits.Len(uint(len(b.index)))
	dropped := max(bits.Len64(slices.Max(keys))+low-64, 0)
	for i, record := range list {
		keys[i] = keys[i]>>dropped<<low | uint64(record)
	}
	slices.Sort(keys)
	first := 0 // with the same leading bits
	for i, key := range keys {
		if list[i] = uint32(key & (1<<low - 1)); i+1 == len(keys) || keys[i+1]>>low != key>>low {
			slices.SortFunc(list[first:i+1], b.compareDue)
			first = i + 1
		}
	}
}

func (b *block) compareDue(i, j uint32) int {
	at, name := b.deadline(i)
	other, otherName := b.deadline(j)
	return cmp.Or(cmp.Compare(at, other), bytes.Compare(name, otherName))
}

// add appends a record while the block is built. It must come behind the others.
func (b *block) add(tag uint64, r *record) {
	if r.at != 0 {
		b.due = append(b.due, uint32(len(b.index)))
	}
	b.index = append(b.index, tag<<offsetBits|uint64(len(b.data)))
	b.data, b.inline = r.append(b.data), b.inline || r.evictable()
}

// indexHeap is the memory of a record in index and due.
const indexHeap = 12

// heap returns the memory of a record.
func (b *block) heap(i int) int { return len(b.raw(i)) + indexHeap }
