package cold

import (
	"container/list"
	"sync"

	"github.com/trivetdb/trivet/fsm/value"
)

// A cache has the decoded records that were used last. It always keeps the newest, however large, because a
// command may look at one value many times.
type cache struct {
	mu      sync.Mutex
	room    int64     // bytes; negative if the only record is too large
	order   list.List // of *cached, the newest first
	entries map[value.Stub]*list.Element
}

type cached struct {
	stub  value.Stub
	value any
}

func newCache(bytes int64) *cache {
	return &cache{room: bytes, entries: map[value.Stub]*list.Element{}}
}

// weight estimates the memory of a decoded record. A small one may consist of many tiny elements.
func weight(s value.Stub) int64 { return 256 + int64(s.Size) + min(8*int64(s.Size), 16<<10) }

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
	default:
		c.remove(e)
	}
	return e.Value.(*cached).value
}

func (c *cache) add(s value.Stub, v any) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.entries[s] != nil { // another reader was faster
		return
	}
	for c.room -= weight(s); c.room < 0 && c.order.Len() > 0; {
		c.remove(c.order.Back())
	}
	c.entries[s] = c.order.PushFront(&cached{s, v})
}

func (c *cache) remove(e *list.Element) {
	s := c.order.Remove(e).(*cached).stub
	delete(c.entries, s)
	c.room += weight(s)
}
