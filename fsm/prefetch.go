package fsm

import "github.com/cespare/xxhash/v2"

// To find a key among many, the processor waits for memory four times, each time to learn the next
// address. It can wait for many addresses at once if they do not depend on one another. So before some
// commands are applied their keys are looked up side by side, a step at a time, and the commands find them
// in the cache. That changes nothing, and its work is bounded by the size of the batch.

const (
	prefetchWidth = 32      // keys that are looked up side by side
	prefetchFrom  = 1 << 12 // keys of a database; fewer are in the cache anyway
	prefetchBytes = 1 << 19 // of a group; the keys of more would push one another out
)

// A prefetcher has the keys that are to be looked up next.
type prefetcher struct {
	shards [prefetchWidth]*shard
	hashes [prefetchWidth]uint64
	n      int
	sum    uint64 // of what was read, which the compiler would leave out otherwise
}

// prefetch looks up the keys of the first groups in a body, and returns for how many bytes it need not
// be called again. It takes the first argument of each command for a key, as it mostly is.
func (s *State) prefetch(body []byte) int {
	var p prefetcher
	body = body[:min(len(body), prefetchBytes)]
	d := decoder{b: body}
	for commands := uint64(0); len(d.b) > 0 && commands < prefetchWidth; {
		head, n := d.group(s.level)
		db := head.db
		if d.err != nil || s.dbs[db].size < prefetchFrom {
			return len(body)
		}
		for commands += n; n > 0 && d.err == nil; n-- {
			p.add(&s.dbs[db], xxhash.Sum64(d.firstArgument()))
		}
	}
	p.look()
	return len(body) - len(d.b)
}

// firstArgument reads a command and returns its first argument, or that of the pop which it wraps.
func (d *decoder) firstArgument() (first []byte) {
	for i, at, argc := uint64(0), uint64(1), d.uvarint(); i < argc && d.err == nil; i++ {
		switch arg, _ := d.argument(); {
		case i == 0 && string(arg) == "TX|POP":
			at += PopArgs
		case i == at:
			first = arg
		}
	}
	return first
}

func (p *prefetcher) add(k *keyspace, hash uint64) {
	if p.n > 0 && p.hashes[p.n-1] == hash {
		return
	}
	p.shards[p.n], p.hashes[p.n] = &k.shards[hash>>(64-shardBits)], hash
	if p.n++; p.n == prefetchWidth {
		p.look()
	}
}

// look reads the keys' buckets, then their slots, their objects and their names.
func (p *prefetcher) look() {
	const probes = 8
	var tables [prefetchWidth]*bucket
	hashes := p.hashes[:p.n]
	for i, hash := range hashes {
		tables[i] = p.shards[i].of(hash)
	}
	for i, hash := range hashes {
		if t := tables[i]; t.slots != nil {
			p.sum += t.slots[t.home(hash)].tag
		}
	}
	found := make([]*object, 0, prefetchWidth)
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
		p.sum += uint64(o.kind)
	}
	for _, o := range found {
		if o.key != "" {
			p.sum += uint64(o.key[0]) + uint64(o.key[len(o.key)-1])
		}
	}
	p.n = 0
}
