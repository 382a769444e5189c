package value

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"reflect"
	"runtime"
	"strings"
	"testing"
)

func encodingOf(c Container) []byte {
	var b bytes.Buffer
	e := newRecordEncoder(&b)
	c.Encode(e)
	e.Flush()
	return b.Bytes()
}

// shown returns all that the methods for reading say of a container.
func shown(c Container, r *rand.Rand, probe string) (all []any) {
	n, cursor, count := c.Size(), r.Uint64N(1<<HashBits)>>r.IntN(3), 1+r.IntN(60)
	from := r.IntN(n + 1)
	to := from + r.IntN(n-from+1)
	note := func(v ...any) bool { all = append(all, v...); return true }
	note(encodingOf(c), n, c.Bytes(), CloneWork(c), MemoryOf(c).Pinned)
	switch c := c.(type) {
	case *SortedSet:
		c.Each(from, to, count%2 == 0, func(it Item) { note(it, c.Rank(it)) })
		c.ByHash(func(it Item) bool { return note(it) })
		note(c.Scan(cursor, count, nil, func(it Item) { note(it) }))
		note(c.Score(probe))
		note(c.ScoreRange(ScoreBound{float64(from), true}, ScoreBound{float64(to), false}))
		note(c.RangeBytes(from, to))
		if from < n {
			note(c.At(from))
		}
	case *Hash:
		c.Fields(func(f Field) bool { return note(f.Name(), f.Len(), f.Value()) })
		c.Each(func(e *Entry[string]) bool { return note(e.Key, e.Val) })
		note(c.Scan(cursor, count, nil, func(e *Entry[string]) bool { return note(e.Key, e.Val) }))
		note(c.Get(probe))
		note(c.Search(len(probe)), c.InOrder(), c.Find(probe) == nil)
		if from < n {
			note(c.At(from).Key, c.At(from).Val)
		}
	case *Set:
		c.All(func(member string) bool { return note(member) })
		note(c.Scan(cursor, count, nil, func(e *Entry[struct{}]) bool { return note(e.Key) }))
		note(c.Has(probe), c.Search(len(probe)))
	}
	return all
}

// change makes the same random write for the same seed.
func change(c Container, r *rand.Rand, key, val string) {
	removes := r.IntN(3) == 0
	switch c := c.(type) {
	case *SortedSet:
		score, found := c.Score(key)
		from := r.IntN(c.Size() + 1)
		switch {
		case removes && found:
			c.Remove(Item{score, key})
		case r.IntN(200) == 0:
			c.RemoveRanks(from, from+r.IntN(min(c.Size()-from, 100)+1))
		default:
			c.Put(key, float64(r.IntN(500)))
		}
	case *Hash:
		if removes {
			c.Remove(key)
		} else {
			c.Put(key, val)
		}
	case *Set:
		if removes {
			c.Remove(key)
		} else {
			c.Add(key)
		}
	}
}

func TestFlatFormIsInvisible(t *testing.T) {
	decoders := []func(*Decoder, uint64) Container{DecodeSortedSet, DecodeHash, DecodeSet}
	flats := 0
	for seed := range uint64(90) {
		r := rand.New(rand.NewPCG(seed, 0))
		plain := []Container{NewSortedSet(1), NewHash(1), NewMixedSet(1)}[seed%3]
		compact := []Container{NewSortedSet(1), NewHash(1), NewMixedSet(1)}[seed%3]
		keys, longest := 1+r.IntN([]int{3000, 220, 220}[seed%3]), []int{8, MaxFlatString, MaxFlatString + 1}[r.IntN(3)]
		frozen, was := NewHash(1).Clone(1), encodingOf(NewHash(1))
		for step := range uint64(2000) {
			n := r.IntN(keys)
			key, val := fmt.Sprintf("%0*d", n*7919%(longest+1), n), strings.Repeat("v", r.IntN(longest+1))
			change(compact, rand.New(rand.NewPCG(seed, step)), key, val)
			change(plain, rand.New(rand.NewPCG(seed, step)), key, val)
			if Compact(compact); step%40 != 0 || compact.Size() == 0 {
				continue
			}
			if err := compact.Check(); err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
			if !reflect.DeepEqual(shown(compact, rand.New(rand.NewPCG(seed, step)), key), shown(plain, rand.New(rand.NewPCG(seed, step)), key)) {
				t.Fatalf("seed %d: the forms differ at step %d", seed, step)
			}
			if !bytes.Equal(was, encodingOf(frozen)) {
				t.Fatalf("seed %d: a write has changed a view", seed)
			}
			if MemoryOf(compact).Flat > 0 {
				flats++
			}
			if frozen, was, compact = compact, encodingOf(compact), compact.Clone(step+2); r.IntN(4) == 0 {
				compact = decoders[seed%3](NewRecordDecoder(was), step+2)
			}
		}
	}
	if flats < 1500 {
		t.Errorf("only %d states were flat", flats)
	}
}

// A string that a client keeps must not keep its leaf alive, and the estimate must cover the rest.
func TestFlatMemory(t *testing.T) {
	heap := func() int {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int(m.HeapAlloc)
	}
	const sets, members = 200, 800
	before, estimate := heap(), 0
	var all []*SortedSet
	var kept []string
	for range sets {
		z := NewSortedSet(1)
		for i := range members {
			z.Put(fmt.Sprintf("%018d", i), float64(i*7919%members))
			if Compact(z); i%16 == 0 {
				kept = append(kept, z.At(z.Size()/2).Member)
			}
		}
		all, estimate = append(all, z), estimate+MemoryOf(z).Flat
	}
	used := heap() - before - 48*len(kept)
	if used > estimate || used > 35*sets*members {
		t.Errorf("%d bytes for each member, estimated as %d", used/sets/members, estimate/sets/members)
	}
	runtime.KeepAlive(all)
	runtime.KeepAlive(kept)
}
