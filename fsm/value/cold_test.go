package value

import (
	"bytes"
	"cmp"
	"errors"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/test/random"
)

// A cachingStore is a ColdStore that hands out each decoded record again and again, so that a change
// to a cached value shows.
type cachingStore struct {
	segments []*Segment
	records  [][]byte
	cache    map[Stub]any
}

func (s *cachingStore) Put(record []byte) Stub {
	if len(s.records)%16 == 0 {
		s.segments = append(s.segments, &Segment{ID: uint64(len(s.segments)), Store: s})
	}
	s.records = append(s.records, bytes.Clone(record))
	return Stub{s.segments[len(s.segments)-1], uint32(len(s.records) - 1), uint32(len(record))}
}

func (s *cachingStore) Read(stub Stub, use func([]byte)) { use(s.records[stub.Offset]) }

func (s *cachingStore) Load(stub Stub, _ bool, decode func([]byte) any) any {
	if s.cache[stub] == nil {
		s.cache[stub] = decode(s.records[stub.Offset])
	}
	return s.cache[stub]
}

// A coldModel describes the random edits of one kind of container.
type coldModel[C Container] struct {
	create func(epoch uint64) C
	decode func(d *Decoder, epoch uint64) Container
	// edit changes a container and returns what it has read. It takes all its choices from g.
	edit  func(g *rand.Rand, c C, grow bool) []string
	steps int
}

// run makes the same edits on a container that stays resident, and on one that is spilled, moved, cloned
// and restored from images in between. Both must read and encode alike, and clones must stay as they were.
func (m coldModel[C]) run(t *testing.T) {
	g, store := random.New(t), &cachingStore{cache: map[Stub]any{}}
	warm, cold, epoch, cursor := m.create(1), m.create(1), uint64(1), uint64(0)
	var clone Container
	var cloned []byte
	wasCold := false
	steps := m.steps * random.Size(1, 10)
	for step := range steps {
		seed, grow := g.Uint64(), step/(m.steps/2)%2 == 0
		want := m.edit(rand.New(rand.NewPCG(seed, 0)), warm, grow)
		if got := m.edit(rand.New(rand.NewPCG(seed, 0)), cold, grow); !slices.Equal(got, want) {
			t.Fatalf("step %d: read %.40q, want %.40q", step, got, want)
		}
		switch choice := g.IntN(20); {
		case choice < 6:
			w := Spiller{Store: store, Resident: choice > 0, Left: []int{1, 20_000, math.MaxInt}[g.IntN(3)]}
			if odd := g.Uint64N(8); odd < 2 {
				w.Sparse = func(s *Segment) bool { return s.ID%8 == odd }
			}
			cursor, _ = w.Spill(cold, cursor)
			wasCold = wasCold || MemoryOf(cold).Cold > 0
		case choice == 6:
			if clone != nil && (clone.Check() != nil || !bytes.Equal(bytesOfContainer(clone), cloned)) {
				t.Fatalf("step %d: a clone has changed: %v", step, clone.Check())
			}
			epoch++
			clone, cloned, cold = cold, bytesOfContainer(warm), cold.Clone(epoch).(C)
		case choice == 7 && cold.Size() > 0:
			epoch++
			cold = m.throughImage(t, cold, epoch)
		case choice == 8 || step == steps-1:
			a, b := MemoryOf(cold), MemoryOf(warm)
			if a.Cold = 0; a != b || cold.Check() != nil || !bytes.Equal(bytesOfContainer(cold), bytesOfContainer(warm)) {
				t.Fatalf("step %d: the containers differ, with %+v and %+v: %v", step, a, b, cold.Check())
			}
		}
	}
	if !wasCold {
		t.Error("nothing was spilled")
	}
}

func (m coldModel[C]) throughImage(t *testing.T, c C, epoch uint64) C {
	var image bytes.Buffer
	e := NewEncoder(&image)
	var segments []*Segment
	EachStub(c, func(s Stub) {
		if !slices.Contains(segments, s.Segment) {
			segments = append(segments, s.Segment)
		}
	})
	e.WriteImage(segments)
	c.Encode(e)
	err := e.Finish()
	d := readerOf(image.Bytes())
	d.ReadImage(segments)
	back := m.decode(d, epoch).(C)
	if d.Finish(); errors.Join(err, d.Err) != nil {
		t.Fatal(err, d.Err)
	}
	return back
}

var filler = strings.Repeat("x", maxRun+2)

// element returns one of a few strings. Most are short, and some are too long to share a cold chunk.
func element(g *rand.Rand) string {
	n := g.IntN(8)
	switch g.IntN(4000) {
	case 0:
		n = maxRun + 1
	case 1, 2:
		n = maxRun / 2
	}
	return filler[:n]
}

// batch returns how many elements to add. The first batch of a container nearly fills a page, so that
// later ones split it.
func batch(g *rand.Rand, size int, grow bool) int {
	if size == 0 && grow {
		return maxPage*maxChunk - g.IntN(2*maxChunk)
	}
	return g.IntN(200)
}

func TestColdList(t *testing.T) {
	t.Parallel()
	coldModel[*List]{NewList, DecodeList, editList, 100}.run(t)
}

func editList(g *rand.Rand, l *List, grow bool) (read []string) {
	n, front := l.Size(), g.IntN(2) == 0
	switch choice := g.IntN(8); {
	case n == 0 || choice == 0:
		for range batch(g, n, grow) {
			l.Push(element(g), front)
		}
	case choice == 1:
		count, split := min(g.IntN(200), n), g.IntN(n+1)
		left := l.EndBytes(split, true) + l.EndBytes(n-split, false) - l.EndBytes(count, front)
		for range count {
			read = append(read, l.Pop(front))
		}
		if l.Bytes() != left {
			panic("EndBytes is wrong")
		}
	case choice == 2:
		l.Set(g.IntN(n), filler[:g.IntN(maxRun)])
	case choice == 3 && !grow:
		l.Trim(g.IntN(n/8+1), n-g.IntN(n/8+1))
	case choice == 4 && !grow:
		read = append(read, strconv.Itoa(lrem(l, element(g), g.IntN(n), front)))
	case choice == 5:
		walk := l.Each
		if front {
			walk = l.EachBack
		}
		walk(g.IntN(n), func(_ int, s string) bool { read = append(read, s); return len(read) < 300 })
	default:
		for range 10 {
			l.Insert(g.IntN(n+1), element(g))
		}
	}
	return read
}

func TestColdStream(t *testing.T) {
	t.Parallel()
	coldModel[*Stream]{NewStream, DecodeStream, editStream, 100}.run(t)
}

func editStream(g *rand.Rand, s *Stream, grow bool) (read []string) {
	n := s.Size()
	id := StreamID{Ms: s.Last.Ms - g.Uint64N(min(uint64(2*n), s.Last.Ms)+1)}
	switch choice := g.IntN(5); {
	case n == 0 || choice == 0:
		for range batch(g, n, grow) {
			s.Add(StreamID{Ms: s.Last.Ms + 1 + g.Uint64N(2)}, []string{"f", element(g)})
		}
	case choice == 1:
		for range g.IntN(300) {
			read = append(read, strconv.FormatBool(s.Remove(id)))
			id.Ms++
		}
	case choice == 2 && !grow:
		s.DropFront(g.IntN(n/4 + 2))
	case choice == 3:
		first, last := s.FirstNode(true, func(steps int) { read = append(read, strconv.Itoa(steps)) })
		read = append(read, strconv.Itoa(first), last.String(), strconv.Itoa(s.CountAhead(id)))
	default:
		s.Each(id, StreamID{Ms: id.Ms + 500}, g.IntN(2) == 0, func(e *StreamEntry) bool {
			read = append(read, e.ID.String(), e.Fields[1])
			return true
		})
	}
	return read
}

// names returns members or fields: short ones, long ones, and long ones that share a hash, enough of them
// for a crowd.
func names(t *testing.T) []string {
	all := random.SameLongHash(2*maxLeaf, MinColdString)
	if len(all[0]) < MinColdString || all[0] == all[1] || HashOf(all[0]) != HashOf(all[1]) {
		t.Fatal("the names are short, or have different hashes")
	}
	for i := range 300 {
		all = append(all, filler[:i%3*MinColdString]+strconv.Itoa(i))
	}
	return all
}

func TestColdHash(t *testing.T) {
	t.Parallel()
	for _, fields := range [][]string{names(t), names(t)[:MaxSmall]} {
		coldModel[*Hash]{NewHash, DecodeHash, func(g *rand.Rand, h *Hash, grow bool) (read []string) {
			for range 10 {
				name := fields[g.IntN(len(fields))]
				f, ok := h.Field(name)
				if old, _ := h.Get(name); ok {
					read = append(read, old, f.Value(), strconv.Itoa(f.Len()))
				}
				if grow == (g.IntN(8) > 0) {
					h.Put(name, filler[:g.IntN(3*MinColdString)])
				} else {
					h.Remove(name)
				}
			}
			h.Scan(g.Uint64N(1<<HashBits), 5, nil, func(e *Entry[string]) bool { read = append(read, e.Key, e.Val); return true })
			return read
		}, 300}.run(t)
	}
}

func TestColdSortedSet(t *testing.T) {
	t.Parallel()
	members := names(t)
	coldModel[*SortedSet]{NewSortedSet, DecodeSortedSet, func(g *rand.Rand, z *SortedSet, grow bool) (read []string) {
		note := func(it Item) { read = append(read, it.Member, strconv.Itoa(z.Rank(it))) }
		for range 10 {
			member := members[g.IntN(len(members))]
			if score, ok := z.Score(member); grow == (g.IntN(8) > 0) {
				z.Put(member, float64(g.IntN(4)))
			} else if ok {
				z.Remove(Item{score, member})
			}
		}
		from := g.IntN(z.Size() + 1)
		to := min(from+g.IntN(4), z.Size())
		if g.IntN(100) == 0 {
			from, to = min(from, z.Size()/8), cmp.Or(z.Size()*7/8, z.Size())
		}
		size, bytes, gone := z.Size(), z.Bytes()-z.RangeBytes(from, to), itemsOf(z, from, to)
		z.RemoveRanks(from, to)
		for _, it := range gone {
			if _, ok := z.Score(it.Member); ok || z.Size() != size-len(gone) || z.Bytes() != bytes {
				t.Fatalf("ranks %d to %d of %d are not removed", from, to, size)
			}
		}
		z.Scan(g.Uint64N(1<<HashBits), 5, nil, note)
		return read
	}, 600}.run(t)
}
