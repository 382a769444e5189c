package value

import (
	"testing"

	"github.com/cespare/xxhash/v2"

	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/test/random"
)

// Keys that share a hash, as anybody can make them, are kept in the order of all
// others and found like them.
func TestCrowd(t *testing.T) {
	keys := random.SameHash(2000)
	for _, key := range keys {
		if xxhash.Sum64String(key) != xxhash.Sum64String(keys[0]) {
			t.Fatal("the keys have different hashes")
		}
	}
	m := NewSet(1)
	m.ints = false
	for i, key := range keys {
		m.Add(key)
		m.Add(num.Format(int64(i)))
	}
	if m.Add(keys[7]) || m.Size() != 4000 {
		t.Fatalf("%d members", m.Size())
	}
	if err := m.Check(); err != nil {
		t.Fatal(err)
	}
	frozen := m.Clone(2).(*Set)
	frozen, m = m, frozen
	at := 0
	m.Each(func(e *Entry[struct{}]) bool {
		if m.At(at).Key != e.Key || !m.Has(e.Key) {
			t.Fatalf("member %d is not %q", at, e.Key)
		}
		at++
		return true
	})
	for _, key := range keys {
		if !m.Remove(key) || m.Has(key) {
			t.Fatal("a member is not removed")
		}
	}
	if err := m.Check(); err != nil || m.Size() != 2000 {
		t.Fatalf("%d members: %v", m.Size(), err)
	}
	if err := frozen.Check(); err != nil || frozen.Size() != 4000 {
		t.Fatalf("a frozen view has %d members: %v", frozen.Size(), err)
	}
}
