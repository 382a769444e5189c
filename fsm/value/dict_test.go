package value

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/trivetdb/trivet/test/random"
)

func (h *Hash) contents() map[string]string {
	all := map[string]string{}
	h.Each(func(e *Entry[string]) bool {
		all[e.Key] = e.Val
		return true
	})
	return all
}

// bytesOfContainer returns what a container encodes to.
func bytesOfContainer(c Container) []byte {
	var b bytes.Buffer
	e := NewEncoder(&b)
	c.Encode(e)
	e.Flush()
	return b.Bytes()
}

// readerOf returns a reader of what a container was encoded to.
func readerOf(b []byte) *Decoder {
	return NewDecoder(bytes.NewReader(b), errors.New("damaged"))
}

// A dict does what a map does, its clones stay as they were, and it is the same
// after a restore.
func TestDictIsAMap(t *testing.T) {
	t.Parallel()
	g := random.New(t)
	rounds := random.Size(200, 4000)
	phase := random.Size(100, 500) // rounds in which it grows, then shrinks
	epoch := uint64(1)
	h := NewHash(epoch)
	model := map[string]string{}
	type frozen struct {
		h    *Hash
		want map[string]string
	}
	var old []frozen
	for i := range rounds {
		grow := i/phase%2 == 0
		for range g.IntN(200) {
			key, val := fmt.Sprint(g.IntN(5000)), fmt.Sprint(g.IntN(100))
			_, there := model[key]
			switch {
			case grow && g.IntN(4) > 0:
				if h.Put(key, val) == there {
					t.Fatalf("round %d: %q is new or not", i, key)
				}
				model[key] = val
			default:
				if h.Remove(key) != there {
					t.Fatalf("round %d: %q was there or not", i, key)
				}
				delete(model, key)
			}
		}
		checkDict(t, h, model)
		if g.IntN(5) == 0 {
			old = append(old, frozen{h, maps.Clone(model)})
			epoch++
			h = h.Clone(epoch).(*Hash)
		}
		if len(old) > 8 {
			if f := old[0]; f.h.Check() != nil || !maps.Equal(f.h.contents(), f.want) {
				t.Fatalf("round %d: a clone changed", i)
			}
			old = old[1:]
		}
		if g.IntN(20) == 0 && h.Size() > 0 {
			r := readerOf(bytesOfContainer(h))
			back := DecodeHash(r, epoch).(*Hash)
			if r.Err != nil || !bytes.Equal(bytesOfContainer(back), bytesOfContainer(h)) {
				t.Fatalf("round %d: restored, it differs: %v", i, r.Err)
			}
			h = back
		}
	}
}

func checkDict(t *testing.T, h *Hash, model map[string]string) {
	t.Helper()
	if err := h.Check(); err != nil {
		t.Fatal(err)
	}
	if h.Size() != len(model) || !maps.Equal(h.contents(), model) {
		t.Fatal("the dictionary differs from its model")
	}
	place := 0
	h.Each(func(e *Entry[string]) bool {
		if place%50 == 0 {
			if at := h.At(place); at.Key != e.Key {
				t.Fatalf("%q is at %d, not %q", at.Key, place, e.Key)
			}
		}
		if v, ok := h.Get(e.Key); !ok || v != e.Val {
			t.Fatalf("%q has %q, not %q", e.Key, v, e.Val)
		}
		place++
		return true
	})
}

// The encoding of a large dict depends on its entries only.
func TestDictForgetsItsHistory(t *testing.T) {
	const n = 3000
	a, b := NewHash(1), NewHash(1)
	for i := range n {
		a.Put(fmt.Sprint(i), "v")
		b.Put(fmt.Sprint(n-1-i), "w")
	}
	for i := range n {
		b.Put(fmt.Sprint(i), "v")
		b.Put(fmt.Sprint("guest", i), "v")
	}
	for i := range n {
		b.Remove(fmt.Sprint("guest", i))
	}
	if !bytes.Equal(bytesOfContainer(a), bytesOfContainer(b)) {
		t.Error("equal dictionaries encode to other bytes")
	}
}

// A scan of a hash sees what stays, once, whatever comes and goes meanwhile.
func TestDictPages(t *testing.T) {
	g := random.New(t)
	for _, stay := range []int{5, 100, 128, 129, 2000} { // some become large on the way
		h := NewHash(1)
		for i := range stay {
			h.Put(fmt.Sprint("stay", i), "v")
		}
		seen := map[string]int{}
		cursor := uint64(0)
		for calls := 0; ; calls++ {
			page := 0
			cursor = h.Scan(cursor, 7, nil, func(e *Entry[string]) bool {
				seen[e.Key]++
				page++
				return true
			})
			if cursor == 0 {
				break
			}
			if page < 7 || page > 10 {
				t.Fatalf("a page of %d", page)
			}
			h.Put(fmt.Sprint("guest", g.IntN(500)), "v")
			h.Remove(fmt.Sprint("guest", g.IntN(500)))
			if calls > stay+500 {
				t.Fatal("the scan does not end")
			}
		}
		for i := range stay {
			if n := seen[fmt.Sprint("stay", i)]; n != 1 {
				t.Fatalf("stay%d was seen %d times", i, n)
			}
		}
	}
}

// The order of a set: integers by value, others as they came, many by hash.
func TestSetOrder(t *testing.T) {
	list := func(m *Set) (all []string) {
		m.All(func(s string) bool {
			all = append(all, s)
			return true
		})
		return all
	}
	m := NewSet(1)
	for _, s := range []string{"10", "-3", "7", "7"} {
		m.Add(s)
	}
	if got := list(m); !slices.Equal(got, []string{"-3", "7", "10"}) {
		t.Errorf("got %q", got)
	}
	m.Add("x")
	m.Add("5")
	m.Remove("7")
	if got := list(m); !slices.Equal(got, []string{"-3", "10", "x", "5"}) {
		t.Errorf("got %q", got)
	}
	m = NewSet(1)
	for i := range MaxInts {
		m.Add(fmt.Sprint(i))
	}
	if !m.ints || m.Check() != nil {
		t.Error("many integers are no longer integers")
	}
	big := m.Clone(2).(*Set)
	big.Add("x")
	m.Add("100000")
	for _, m := range []*Set{m, big} {
		if m.ints || m.root == nil || m.Size() != MaxInts+1 || m.Check() != nil {
			t.Errorf("a large set is small: %v", m.Check())
		}
	}
}

// What encode cannot have written is refused.
func TestContainersRefuseDamage(t *testing.T) {
	large := NewHash(1)
	for i := range 200 {
		large.Put(fmt.Sprint(i), "")
	}
	swapped := bytesOfContainer(large)
	first := large.At(0).Key
	swapped = append(swapped[:3], swapped[3+2+len(first):]...)
	swapped = append(swapped, byte(len(first)))
	swapped = append(append(swapped, first...), 0)
	for name, tt := range map[string]struct {
		decode func(*Decoder, uint64) Container
		data   string
	}{
		"empty list":    {DecodeList, "\x00"},
		"short list":    {DecodeList, "\x02\x01a"},
		"hash form":     {DecodeHash, "\x01\x01\x01a\x01b"},
		"empty hash":    {DecodeHash, "\x00\x00"},
		"field twice":   {DecodeHash, "\x00\x02\x01a\x01b\x01a\x01c"},
		"small hash":    {DecodeHash, "\x00\x81\x01"},
		"order":         {DecodeHash, string(swapped)},
		"set form":      {DecodeSet, "\x03\x01\x01a"},
		"no integer":    {DecodeSet, "\x01\x01\x01a"},
		"integer order": {DecodeSet, "\x01\x02\x012\x011"},
		"integer twice": {DecodeSet, "\x01\x02\x011\x011"},
	} {
		r := readerOf([]byte(tt.data))
		if tt.decode(r, 1); r.Err == nil {
			t.Errorf("%s is accepted", name)
		}
	}
}
