package keyspace

import (
	"iter"
	"math/bits"
	"slices"
	"sort"

	"github.com/trivetdb/trivet/fsm/value"
)

// A pageIndex says on which page each key of some runs is. Pages are numbered through all of its runs.
type pageIndex struct {
	entries  []entry  // in order, and each with another tag. They never change
	dead     []uint64 // a bit for each entry; nil if all live
	live     int
	runs     []run
	segments value.Directory
	born     uint32 // Keyspace.freezes at that time
}

// An entry is the tag of a key, and below that the number of its page. It is all that memory keeps of the key.
type entry uint32

const (
	pageBits      = 32 - tagBits
	maxIndexPages = 1 << pageBits
)

func entryOf(tag uint64, page int) entry { return entry(tag<<pageBits) | entry(page) }

func (e entry) tag() uint64 { return uint64(e >> pageBits) }
func (e entry) page() int   { return int(e % maxIndexPages) }

func (x *pageIndex) isDead(i int) bool { return x.dead != nil && x.dead[i/64]>>(i%64)&1 != 0 }

// search returns the first entry whose tag is not below the given one. It guesses as block.search does.
func (x *pageIndex) search(tag uint64) int {
	n, first := len(x.entries), entryOf(tag, 0)
	low := int(tag * uint64(n) >> tagBits)
	high := low
	for step := 16; low > 0 && x.entries[low-1] >= first; step *= 2 {
		low = max(low-step, 0)
	}
	for step := 16; high < n && x.entries[high] < first; step *= 2 {
		high = min(high+step, n)
	}
	i, _ := slices.BinarySearch(x.entries[low:high], first)
	return low + i
}

// find returns the live entry with a tag, or -1.
func (x *pageIndex) find(tag uint64) int {
	if i := x.search(tag); i < len(x.entries) && x.entries[i].tag() == tag && !x.isDead(i) {
		return i
	}
	return -1
}

// liveFrom returns how many entries live from one on.
func (x *pageIndex) liveFrom(from int) int {
	n := len(x.entries) - from
	for word, skipped := from/64, from%64; word < len(x.dead); word, skipped = word+1, 0 {
		n -= bits.OnesCount64(x.dead[word] >> skipped)
	}
	return n
}

// runOf returns the run that has a page.
func (x *pageIndex) runOf(page int) *run {
	return &x.runs[sort.Search(len(x.runs), func(i int) bool { return int(x.runs[i].first) > page })-1]
}

// liveRuns yields the runs that have keys. The pages of the others may be gone.
func (x *pageIndex) liveRuns(yield func(*run) bool) {
	for i := range x.runs {
		if r := &x.runs[i]; r.live > 0 && !yield(r) {
			return
		}
	}
}

func (x *pageIndex) livePages() (n int) {
	for r := range x.liveRuns {
		n += len(r.pages)
	}
	return n
}

// garbage returns the heap that dead entries keep.
func (x *pageIndex) garbage() int { return pagedKeyHeap * (len(x.entries) - x.live) }

// A spot is a record on a page that has been read.
type spot struct {
	*page
	number int // of the page
	record int
	entry  int
}

func (s spot) parse(r *record) { r.parse(s.raw(s.record)) }

// load returns the record of an entry.
func (x *pageIndex) load(i int) spot {
	e := x.entries[i]
	r := x.runOf(e.page())
	p := loadPage(r.pages[e.page()-int(r.first)].in(x.segments))
	return spot{page: p, number: e.page(), record: p.withTag(e.tag()), entry: i}
}

// walk yields the live records of a run in its order, from a record of a page on. It gets further pages from read.
func (x *pageIndex) walk(r *run, from spot, read func(value.Stub) *page) iter.Seq[spot] {
	return func(yield func(spot) bool) {
		for s := from; s.number < int(r.first)+len(r.pages); s = (spot{number: s.number + 1}) {
			stub := r.pages[s.number-int(r.first)]
			if stub.gone() {
				continue
			}
			if s.page == nil {
				s.page = read(stub.in(x.segments))
			}
			for ; s.record < len(s.index); s.record++ {
				s.entry = x.find(s.tag(s.record))
				if s.entry >= 0 && x.entries[s.entry].page() == s.number && !yield(s) {
					return
				}
			}
		}
	}
}

// records is walk for all of a run, past the cache.
func (x *pageIndex) records(r *run) iter.Seq[spot] {
	return x.walk(r, spot{number: int(r.first)}, readPage)
}

// kill marks an entry dead, and returns its run.
func (x *pageIndex) kill(i int) *run {
	if x.dead == nil {
		x.dead = make([]uint64, (len(x.entries)+63)/64)
	}
	x.dead[i/64] |= 1 << (i % 64)
	x.live--
	r := x.runOf(x.entries[i].page())
	r.live--
	return r
}

// revive reverts kill.
func (x *pageIndex) revive(i int) *run {
	x.dead[i/64] &^= 1 << (i % 64)
	x.live++
	r := x.runOf(x.entries[i].page())
	r.live++
	return r
}

// joined returns an index with the live entries and runs of two others, whose pages it must be able to number.
// It reads no page.
func joined(a, b *pageIndex, born uint32) pageIndex {
	x := pageIndex{live: a.live + b.live, born: born, segments: a.segments, runs: make([]run, 0, len(a.runs)+len(b.runs))}
	var numbers [2][maxIndexPages]uint8
	pages := 0
	for side, from := range [...]*pageIndex{a, b} {
		for r := range from.liveRuns {
			moved := *r
			moved.first = int32(pages)
			x.runs = append(x.runs, moved)
			for i := range r.pages {
				numbers[side][int(r.first)+i] = uint8(pages)
				pages++
			}
		}
	}
	x.entries = make([]entry, 0, x.live)
	next := 0 // of a
	copyUpTo := func(end int) {
		for ; next < end; next++ {
			if e := a.entries[next]; !a.isDead(next) {
				x.entries = append(x.entries, entryOf(e.tag(), int(numbers[0][e.page()])))
			}
		}
	}
	for i, e := range b.entries {
		if !b.isDead(i) {
			copyUpTo(a.search(e.tag()))
			x.entries = append(x.entries, entryOf(e.tag(), int(numbers[1][e.page()])))
		}
	}
	copyUpTo(len(a.entries))
	return x
}
