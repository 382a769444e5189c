package cold

import (
	"container/list"
	"sync"
	"sync/atomic"

	"github.com/trivetdb/trivet/fsm/value"
)

// A cache has the decoded records that were used last. It keeps the newest, however large, because a
// command may look at one value many times; see DropOversized.
type cache struct {
	mu          sync.Mutex
	limit, used int64     // bytes
	order       list.List // of *cached, the newest first
	entries     map[value.Stub]*list.Element
	period      int         // counts the calls of ExpireCache
	oversized   atomic.Bool // used exceeds limit
}

type cached struct {
	stub   value.Stub
	value  any
	weight int64
	used   int // the cache's period in which it was last used
}

func newCache(bytes int64) *cache {
	return &cache{limit: bytes, entries: map[value.Stub]*list.Element{}}
}

// weight estimates the memory of a decoded record, which is many times its size if the elements are tiny.
func weight(s value.Stub, decoded any) int64 {
	const (
		cachedHeap = 256
		stringHeap = 24 // the header, and what the allocator adds to a short string
		entryHeap  = 48
	)
	n := int(s.Size + s.Size/8) // the allocator adds up to an eighth to a long string
	switch v := decoded.(type) {
	case []string:
		n += stringHeap * len(v)
	case []value.StreamEntry:
		for i := range v {
			n += entryHeap + stringHeap*len(v[i].Fields)
		}
	case interface{ Heap() int }:
		n = max(n, v.Heap())
	}
	return int64(cachedHeap + n)
}

// SizeCache gives the cache another limit.
func (s *Store) SizeCache(bytes int64) {
	c := s.cache
	c.mu.Lock()
	defer c.mu.Unlock()
	c.limit = bytes
	c.trim()
}

// ExpireCache drops the records that were not used since the last call. After a drain they are those of jobs
// that are gone, which nothing else would displace.
func (s *Store) ExpireCache() {
	c := s.cache
	c.mu.Lock()
	defer c.mu.Unlock()
	for e := c.order.Back(); e != nil && e.Value.(*cached).used < c.period; e = c.order.Back() {
		c.remove(e)
	}
	if c.period++; len(c.entries) == 0 {
		c.entries = map[value.Stub]*list.Element{} // a map never shrinks
	}
}

// DropOversized drops a record that is larger than the cache, which no share of memory has room for. Call it when the
// command that has loaded it is over.
func (s *Store) DropOversized() {
	if c := s.cache; c.oversized.Load() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.trimTo(0)
	}
}

// get returns a record or nil. Unless keep is set, it removes the record.
func (c *cache) get(s value.Stub, keep bool) any {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.entries[s]
	switch {
	case e == nil:
		return nil
	case keep:
		c.order.MoveToFront(e)
		e.Value.(*cached).used = c.period
	default:
		c.remove(e)
	}
	return e.Value.(*cached).value
}

func (c *cache) add(s value.Stub, v any) {
	added := &cached{stub: s, value: v, weight: weight(s, v)}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.entries[s] != nil { // another reader was faster
		return
	}
	added.used = c.period
	c.entries[s], c.used = c.order.PushFront(added), c.used+added.weight
	c.trim()
}

func (c *cache) trim() { c.trimTo(1) }

// trimTo drops the oldest records until the rest fits, or only so many are left.
func (c *cache) trimTo(least int) {
	for c.used > c.limit && c.order.Len() > least {
		c.remove(c.order.Back())
	}
	c.oversized.Store(c.used > c.limit)
}

func (c *cache) remove(e *list.Element) {
	gone := c.order.Remove(e).(*cached)
	delete(c.entries, gone.stub)
	c.used -= gone.weight
}
