package value

import (
	"bytes"
	"cmp"
	"errors"
	"slices"
	"sort"
	"strings"

	"github.com/trivetdb/trivet/resp"
)

// A flat is a sequence of short entries with distinct keys, packed into a few strings. It takes three bytes for
// each besides its key and value, and the collector sees no pointer to it. Whether a container is flat
// differs between nodes, and never shows; see Compact.
//
// The strings that it returns are parts of a leaf. Whoever keeps one must clone it. A nil *flat is empty.
type flat struct {
	leaves []leaf // none is empty
	tags   []byte // of each key; see tagOf
}

// A leaf never changes, so views share it, and a write builds a new one:
//
//	n sizes, n entries    with a byte for each size
//	entry: length(1) key value
type leaf struct {
	data string
	n    int
}

const (
	// MaxFlatString is the longest key or value of a flat container, as in Redis.
	MaxFlatString = 64
	// A leaf that exceeds one of these is split.
	maxLeafEntries = 32
	maxLeafBytes   = 1024
	maxEntryBytes  = 2 + 2*MaxFlatString // with its size
)

// A position is that of an entry in a flat.
type position struct{ leaf, at int }

// tagOf returns the first bits of a key's hash.
func tagOf(key string) byte { return byte(HashOf(key) >> (HashBits - 8)) }

// offset returns where an entry begins. The one behind the last begins at the end.
func (l leaf) offset(at int) int {
	offset, sizes := l.n, l.data[:at]
	for i := range len(sizes) {
		offset += int(sizes[i])
	}
	return offset
}

// parse returns an entry, given where it begins.
func (l leaf) parse(at, offset int) (key, val string) {
	entry := l.data[offset : offset+int(l.data[at])]
	return entry[1 : 1+entry[0]], entry[1+entry[0]:]
}

func (l leaf) entry(at int) (key, val string) { return l.parse(at, l.offset(at)) }

// spliced returns the leaf with other entries in the place of those from up to, not including, to.
func (l leaf) spliced(from, to int, sizes, entries string) leaf {
	d := l.data
	return leaf{d[:from] + sizes + d[to:l.offset(from)] + entries + d[l.offset(to):], l.n - (to - from) + len(sizes)}
}

func (l leaf) without(from, to int) leaf { return l.spliced(from, to, "", "") }

// with is spliced for one new entry.
func (l leaf) with(from, to int, key, val string) leaf {
	var buf [maxEntryBytes]byte
	b := append(append(append(buf[:0], byte(1+len(key)+len(val)), byte(len(key))), key...), val...)
	return l.spliced(from, to, string(b[:1]), resp.Shared(b[1:]))
}

func (l leaf) full() bool { return l.n >= maxLeafEntries || len(l.data) >= maxLeafBytes }

// flatOf returns a flat with n entries.
func flatOf(n int, entry func(i int) (key, val string)) flat {
	f := flat{make([]leaf, 0, (n+maxLeafEntries-1)/maxLeafEntries), make([]byte, n)}
	var sizes [maxLeafEntries]byte
	var buf [maxLeafBytes + maxEntryBytes]byte
	for i := 0; i < n; {
		count, entries := 0, buf[:0]
		for ; i < n && count < maxLeafEntries && count+len(entries) < maxLeafBytes; i, count = i+1, count+1 {
			key, val := entry(i)
			f.tags[i], sizes[count] = tagOf(key), byte(1+len(key)+len(val))
			entries = append(append(append(entries, byte(len(key))), key...), val...)
		}
		f.leaves = append(f.leaves, leaf{string(sizes[:count]) + string(entries), count})
	}
	return f
}

// clone returns a flat that may be changed while f stays as it is.
func (f flat) clone() flat { return flat{slices.Clone(f.leaves), slices.Clone(f.tags)} }

func (f *flat) len() int {
	if f == nil {
		return 0
	}
	return len(f.tags)
}

// heap returns the memory that f takes, with what the allocator adds. Taken is the Bytes of its container, and each entry has
// so many more that do not count there.
func (f *flat) heap(taken, more int) int {
	if f.len() == 0 {
		return 0
	}
	return (taken+(2+more-Overhead)*f.len())*9/8 + 2*f.len() + 40*len(f.leaves)
}

// find returns the rank and the value of a key.
func (f *flat) find(key string) (rank int, val string, ok bool) {
	if f.len() == 0 || len(key) > MaxFlatString {
		return 0, "", false
	}
	for tag := tagOf(key); ; rank++ {
		skip := bytes.IndexByte(f.tags[rank:], tag)
		if skip < 0 {
			return 0, "", false
		}
		rank += skip
		if k, val := f.at(rank); k == key {
			return rank, val, true
		}
	}
}

// locate returns the place of the entry at a rank, or for f.len() that behind the last.
func (f *flat) locate(rank int) (p position) {
	for p.at = rank; p.leaf < len(f.leaves)-1 && p.at >= f.leaves[p.leaf].n; p.leaf++ {
		p.at -= f.leaves[p.leaf].n
	}
	return p
}

func (f *flat) at(rank int) (key, val string) {
	p := f.locate(rank)
	return f.leaves[p.leaf].entry(p.at)
}

// count returns for how many entries before is true. It must be true for those at the start only.
func (f *flat) count(before func(key, val string) bool) (rank int) {
	if f.len() == 0 {
		return 0
	}
	i := sort.Search(len(f.leaves)-1, func(i int) bool { return !before(f.leaves[i+1].entry(0)) })
	for _, l := range f.leaves[:i] {
		rank += l.n
	}
	l := f.leaves[i]
	return rank + sort.Search(l.n, func(at int) bool { return !before(l.entry(at)) })
}

// insert adds an entry at a rank.
func (f *flat) insert(rank int, key, val string) {
	p := f.locate(rank)
	if f.tags = slices.Insert(f.tags, rank, tagOf(key)); len(f.leaves) == 0 || p.at == f.leaves[p.leaf].n && f.leaves[p.leaf].full() { // so appending leaves them full
		f.leaves = append(f.leaves, leaf{}.with(0, 0, key, val))
		return
	}
	f.store(p.leaf, f.leaves[p.leaf].with(p.at, p.at, key, val))
}

// replace gives an entry another value.
func (f *flat) replace(rank int, key, val string) {
	p := f.locate(rank)
	f.store(p.leaf, f.leaves[p.leaf].with(p.at, p.at+1, key, val))
}

// store replaces a leaf by one that may have grown too large.
func (f *flat) store(i int, l leaf) {
	if f.leaves[i] = l; l.n > maxLeafEntries || len(l.data) > maxLeafBytes+maxEntryBytes {
		f.leaves[i] = l.without(l.n/2, l.n)
		f.leaves = slices.Insert(f.leaves, i+1, l.without(0, l.n/2))
	}
}

// remove takes away n entries from a rank on.
func (f *flat) remove(rank, n int) {
	if n == 0 {
		return
	}
	p := f.locate(rank)
	if f.tags = slices.Delete(f.tags, rank, rank+n); cap(f.tags) > 2*len(f.tags)+16 {
		f.tags = slices.Clone(f.tags)
	}
	for i, at := p.leaf, p.at; n > 0; at = 0 {
		l := f.leaves[i]
		gone := min(n, l.n-at)
		if n -= gone; gone == l.n {
			f.leaves = without(f.leaves, i)
		} else {
			f.leaves[i] = l.without(at, at+gone)
			i++
		}
	}
	f.merge(p.leaf)
	f.merge(p.leaf - 1)
}

// merge joins leaves i and i+1 if they fill no more than half of one.
func (f *flat) merge(i int) {
	if i < 0 || i+1 >= len(f.leaves) {
		return
	}
	if a, b := f.leaves[i], f.leaves[i+1]; a.n+b.n <= maxLeafEntries/2 && len(a.data)+len(b.data) <= maxLeafBytes/2 {
		f.leaves[i] = a.spliced(a.n, a.n, b.data[:b.n], b.data[b.n:])
		f.leaves = without(f.leaves, i+1)
	}
}

// each calls do with the entries of the ranks from up to, not including, to, until it returns false. The last
// comes first if back is set.
func (f *flat) each(from, to int, back bool, do func(key, val string) bool) {
	left, rank, step := min(to, f.len())-max(from, 0), max(from, 0), 1
	if back {
		rank, step = min(to, f.len())-1, -1
	}
	if left <= 0 {
		return
	}
	p := f.locate(rank)
	l := f.leaves[p.leaf]
	for offset := l.offset(p.at); do(l.parse(p.at, offset)) && left > 1; left-- {
		switch p.at += step; {
		case p.at == l.n:
			p.leaf, p.at, l = p.leaf+1, 0, f.leaves[p.leaf+1]
			offset = l.offset(0)
		case p.at < 0:
			p.leaf, l = p.leaf-1, f.leaves[p.leaf-1]
			p.at, offset = l.n-1, l.offset(l.n-1)
		case back:
			offset -= int(l.data[p.at])
		default:
			offset += int(l.data[p.at-1])
		}
	}
}

// byHash calls do with the entries whose hashes are from or more, in the order of hash and key, until it returns
// false. It sorts a range of tags at a time, so a short page costs little.
func (f *flat) byHash(from uint64, do func(hash uint64, key, val string) bool) {
	type hashed struct {
		hash     uint64
		key, val string
	}
	var part []hashed
	width := max(256*maxLeafEntries/max(f.len(), 1), 1)
	for low := int(from >> (HashBits - 8)); low < 256; low, width = low+width, 2*width {
		part = part[:0]
		for rank, tag := range f.tags {
			if int(tag) >= low && int(tag) < low+width {
				key, val := f.at(rank)
				part = append(part, hashed{HashOf(key), key, val})
			}
		}
		slices.SortFunc(part, func(a, b hashed) int { return cmp.Or(cmp.Compare(a.hash, b.hash), strings.Compare(a.key, b.key)) })
		for _, e := range part {
			if e.hash >= from && !do(e.hash, e.key, e.val) {
				return
			}
		}
	}
}

// check reports an invariant that does not hold.
func (f *flat) check() error {
	if f == nil {
		return nil
	}
	n := 0
	for _, l := range f.leaves {
		if n += l.n; l.n == 0 || l.n > maxLeafEntries || l.offset(l.n) != len(l.data) {
			return errors.New("a leaf of a wrong size")
		}
		for at := range l.n {
			key, _ := l.entry(at)
			if rank, _, ok := f.find(key); !ok || rank != n-l.n+at {
				return errors.New("a key of a leaf is not found, or comes twice")
			}
		}
	}
	if n != f.len() {
		return errors.New("the leaves have another number of entries than is counted")
	}
	return nil
}
