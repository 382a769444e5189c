package value

import (
	"math"
	"strings"
	"testing"
)

// A hintedStore counts the records that are loaded without having been prefetched.
type hintedStore struct {
	cachingStore
	surprises int
}

func (s *hintedStore) Put(record []byte) Stub {
	stub := s.cachingStore.Put(record)
	stub.Segment.Store = s
	return stub
}

func (s *hintedStore) Prefetch(stub Stub, decode func([]byte) any) {
	s.cachingStore.Load(stub, true, decode)
}

func (s *hintedStore) Load(stub Stub, keep bool, decode func([]byte) any) any {
	if s.cache[stub] == nil {
		s.surprises++
	}
	return s.cachingStore.Load(stub, keep, decode)
}

// A consumer waits only for its first chunks, at either end of a list and in a stream.
func TestConsumersFindChunksPrefetched(t *testing.T) {
	const jobs = 40_000
	job := strings.Repeat("j", 20)
	drain := func(name string, c Container, take func()) {
		store := &hintedStore{cachingStore: cachingStore{cache: map[Stub]any{}}}
		(&Spiller{Store: store, Resident: true, Left: math.MaxInt}).Spill(c, 0)
		take()
		if len(store.records) < 200 || store.surprises > chunksAhead {
			t.Errorf("%s: %d of %d chunks were not prefetched", name, store.surprises, len(store.records))
		}
	}
	for name, front := range map[string]bool{"front": true, "back": false} {
		l := NewList(1)
		for range jobs {
			l.PushBack(job)
		}
		drain(name, l, func() {
			for range jobs {
				l.Pop(front)
			}
		})
	}
	s := NewStream(1)
	for i := range uint64(jobs) {
		s.Add(StreamID{i + 1, 0}, []string{"job", job})
	}
	drain("stream", s, func() {
		s.Each(StreamID{}, StreamID{math.MaxUint64, 0}, false, func(*StreamEntry) bool { return true })
	})
}
