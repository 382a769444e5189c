package keyspace

import (
	"github.com/cespare/xxhash/v2"

	"github.com/trivetdb/trivet/fsm/value"
)

// To find a key among many, the processor waits for memory four times, each time to learn the next
// address. It can wait for many addresses at once if they do not depend on one another. So before some
// commands are applied their keys are looked up side by side, a step at a time, and the commands find them
// in the cache. That changes nothing, and its work is bounded by the size of the batch.

// PrefetchWidth is how many keys are looked up side by side.
const PrefetchWidth = 32

// A Prefetcher has the keys that are to be looked up next.
type Prefetcher struct {
	Strings bool // also read the values of strings

	shards [PrefetchWidth]*shard
	hashes [PrefetchWidth]uint64
	n      int
	sum    uint64 // of what was read, which the compiler would leave out otherwise
}

// Add adds a key of a database that is not empty.
func (p *Prefetcher) Add(k *DB, key []byte) {
	hash := xxhash.Sum64(key)
	if p.n > 0 && p.hashes[p.n-1] == hash {
		return
	}
	p.shards[p.n], p.hashes[p.n] = k.shards.at(int(hash>>(64-shardBits))), hash
	if p.n++; p.n == PrefetchWidth {
		p.Flush()
	}
}

// Flush reads the keys' buckets, then their slots, their objects, their names, and the heads of lists.
func (p *Prefetcher) Flush() {
	const probes = 8
	var tables [PrefetchWidth]*bucket
	hashes := p.hashes[:p.n]
	for i, hash := range hashes {
		tables[i] = p.shards[i].of(hash)
	}
	for i, hash := range hashes {
		if t := tables[i]; t.slots != nil {
			p.sum += t.slots[t.home(hash)].tag
		}
	}
	found := make([]*Object, 0, PrefetchWidth)
	for i, hash := range hashes {
		t := tables[i]
		for n, at := 0, t.home(hash); n < probes && t.slots != nil; n, at = n+1, t.next(at) {
			if s := t.slots[at]; s.tag == hash|usedSlot {
				found = append(found, s.o)
				break
			}
		}
	}
	for _, o := range found {
		p.sum += uint64(o.Kind)
	}
	for _, o := range found {
		if o.Key != "" {
			p.sum += uint64(o.Key[0]) + uint64(o.Key[len(o.Key)-1])
		}
		if p.Strings && o.Str != "" {
			p.sum += uint64(o.Str[0]) + uint64(o.Str[len(o.Str)-1])
		}
	}
	lists := make([]*value.List, 0, PrefetchWidth)
	for _, o := range found {
		if l, ok := o.Held().(*value.List); ok {
			lists = append(lists, l)
		}
	}
	p.sum += uint64(value.PrefetchLists(lists))
	p.n = 0
}
