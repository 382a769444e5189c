package keyspace

import (
	"maps"
	"slices"
	"strings"

	"github.com/trivetdb/trivet/resp"
)

// A shard is a hash table of objects. A large one is split into parts, by the next bits of
// the hash, so that a write after a freeze copies little.
type shard struct {
	parts *[parts]bucket // nil unless the shard is split; then its own bucket has no slots
	packs *packs         // the keys that are not in the table; may be nil
	// The allocator's header pushes the last word into another cache line, so that is one which lookups do not read.
	bucket
}

const (
	partBits = 4
	parts    = 1 << partBits
	// SplitSize is the number of keys from which a shard is split.
	SplitSize = 256
)

// A bucket is a hash table with open addressing and linear probing. A Go map would take
// twice the memory and twice the cache lines. The order of its slots depends on its
// history, which differs between nodes: use shard.sorted wherever the order can be seen.
// Epoch is Keyspace.freezes at the time when it was made or copied.
type bucket struct {
	slots []slot // at least a fifth of them empty; nil if there are no keys
	// far has the objects that found no free slot within maxProbe; nil for none. That does not
	// happen by chance, but an attacker can compute keys with equal hashes.
	far   map[string]slot
	epoch uint32
	size  int
}

// A slot is empty if tag is 0. Tag is the key's hash with the highest bit set, which the
// keys of a shard have in common anyway.
type slot struct {
	tag uint64
	o   *Object
}

const (
	minSlots = 8
	maxProbe = 256 // the most slots that a search visits
	usedSlot = 1 << 63
)

// of returns the bucket for a hash.
func (sh *shard) of(hash uint64) *bucket {
	if sh.parts == nil {
		return &sh.bucket
	}
	return &sh.parts[hash>>(64-shardBits-partBits)%parts]
}

// own copies what a write to a key changes, if a frozen view shares it.
func (sh *shard) own(hash uint64, epoch uint32) {
	if sh.parts == nil {
		sh.bucket.own(epoch)
		return
	}
	if sh.epoch != epoch {
		parts := *sh.parts
		sh.parts, sh.epoch = &parts, epoch
	}
	sh.of(hash).own(epoch)
}

// get returns the object of a key, or nil.
func (sh *shard) get(hash uint64, key []byte) *Object {
	if o := sh.of(hash).get(hash, key); o != nil || sh.packs == nil {
		return o
	}
	return sh.packs.get(hash, key)
}

// len returns the number of keys. Size is that of the loose ones.
func (sh *shard) len() int {
	if sh.packs == nil {
		return sh.size
	}
	return sh.size + sh.packs.ages[old].live + sh.packs.ages[young].live + sh.packs.pagedKeys()
}

// set stores an object under its key.
func (sh *shard) set(hash uint64, key []byte, o *Object) {
	if sh.parts == nil && sh.size >= SplitSize {
		sh.split()
	}
	if t := sh.of(hash); t.set(hash, key, o) && sh.parts != nil {
		sh.size++
	}
}

// remove deletes a key, which must exist.
func (sh *shard) remove(hash uint64, key []byte) {
	sh.of(hash).remove(hash, key)
	if sh.parts == nil {
		return
	}
	if sh.size--; sh.size < SplitSize/4 {
		sh.join()
	}
}

// split distributes the objects over parts.
func (sh *shard) split() {
	whole := sh.bucket
	sh.slots, sh.far, sh.parts = nil, nil, new([parts]bucket)
	for i := range sh.parts {
		sh.parts[i].epoch = sh.epoch
	}
	whole.each(func(s slot) { sh.of(s.tag).set(s.tag, []byte(s.o.Key), s.o) })
}

// join reverts a split.
func (sh *shard) join() {
	whole := bucket{epoch: sh.epoch}
	for i := range sh.parts {
		sh.parts[i].each(func(s slot) { whole.set(s.tag, []byte(s.o.Key), s.o) })
	}
	sh.bucket, sh.parts = whole, nil
}

// each calls f with the slot of each loose key. The order differs between nodes and must not show.
func (sh *shard) each(f func(slot)) {
	sh.bucket.each(f)
	if sh.parts != nil {
		for i := range sh.parts {
			sh.parts[i].each(f)
		}
	}
}

// all is each with the objects.
func (sh *shard) all(f func(*Object)) { sh.each(func(s slot) { f(s.o) }) }

// objects is all with the packed keys too.
func (sh *shard) objects(f func(*Object)) {
	sh.all(f)
	for p := range sh.packs.all {
		for i := range p.records {
			f(p.object(i))
		}
	}
	for at := range sh.packs.pagedRecords {
		f(at.object(at.record))
	}
}

// names is objects with only the keys. Shared says that one is a part of a block, and must be cloned to be kept.
func (sh *shard) names(f func(key string, shared bool)) {
	sh.residentNames(f)
	for at := range sh.packs.pagedRecords {
		f(resp.Shared(at.name(at.record)), true)
	}
}

// residentNames is names without the paged keys.
func (sh *shard) residentNames(f func(key string, shared bool)) {
	sh.all(func(o *Object) { f(o.Key, false) })
	for p := range sh.packs.all {
		for i := range p.records {
			f(resp.Shared(p.name(i)), true)
		}
	}
}

// sorted returns the objects in the byte order of their keys.
func (sh *shard) sorted() []*Object { return sortedObjects(sh.len(), sh.objects) }

func sortedObjects(n int, each func(func(*Object))) []*Object {
	if n == 0 { // as in most shards of a small database
		return nil
	}
	list := make([]*Object, 0, n)
	each(func(o *Object) { list = append(list, o) })
	slices.SortFunc(list, func(a, b *Object) int { return strings.Compare(a.Key, b.Key) })
	return list
}

// own copies the bucket if it is of another epoch.
func (t *bucket) own(epoch uint32) {
	if t.epoch != epoch {
		t.slots, t.far, t.epoch = slices.Clone(t.slots), maps.Clone(t.far), epoch
	}
}

// home returns the slot at which the search for a hash begins.
func (t *bucket) home(hash uint64) int { return int(uint64(uint32(hash)) * uint64(len(t.slots)) >> 32) }

// next returns the slot behind another. The first follows the last.
func (t *bucket) next(i int) int {
	if i++; i == len(t.slots) {
		return 0
	}
	return i
}

// distance returns how many steps lead from one slot to another.
func (t *bucket) distance(from, to int) int {
	if to < from {
		to += len(t.slots)
	}
	return to - from
}

// find returns the slot of a key, or the empty one that ends the search, or -1 if the
// search ends after maxProbe slots. The bucket must have slots. Key is not copied.
func (t *bucket) find(hash uint64, key []byte) int {
	tag := hash | usedSlot
	for n, i := 0, t.home(tag); n < maxProbe; n, i = n+1, t.next(i) {
		if s := &t.slots[i]; s.tag == 0 || s.tag == tag && s.o.Key == string(key) {
			return i
		}
	}
	return -1
}

// get returns the object of a key, or nil.
func (t *bucket) get(hash uint64, key []byte) *Object {
	if t.slots == nil {
		return nil
	}
	if i := t.find(hash, key); i >= 0 && t.slots[i].o != nil {
		return t.slots[i].o
	}
	if t.far == nil {
		return nil
	}
	return t.far[string(key)].o
}

// set stores an object under its key and reports whether the key is new.
func (t *bucket) set(hash uint64, key []byte, o *Object) (added bool) {
	if s, ok := t.far[string(key)]; ok {
		t.far[string(key)] = slot{s.tag, o}
		return false
	}
	if 5*(t.size+1) > 4*len(t.slots) {
		t.resize(max(minSlots, len(t.slots)*11/8))
	}
	i := t.find(hash, key)
	if i < 0 {
		t.put(slot{hash | usedSlot, o})
		t.size++
		return true
	}
	s := &t.slots[i]
	if added = s.tag == 0; added {
		t.size++
	}
	*s = slot{hash | usedSlot, o}
	return added
}

// put adds an object whose key is new.
func (t *bucket) put(s slot) {
	for n, i := 0, t.home(s.tag); n < maxProbe; n, i = n+1, t.next(i) {
		if t.slots[i].tag == 0 {
			t.slots[i] = s
			return
		}
	}
	if t.far == nil {
		t.far = map[string]slot{}
	}
	t.far[s.o.Key] = s
}

// remove deletes a key, which must exist, and closes the gap in its run of slots. So a
// search may end at the first empty slot.
func (t *bucket) remove(hash uint64, key []byte) {
	hole := t.find(hash, key)
	t.size--
	if hole < 0 || t.slots[hole].tag == 0 {
		if delete(t.far, string(key)); len(t.far) == 0 {
			t.far = nil
		}
		return
	}
	// No object is farther than maxProbe from its home slot.
	for i := t.next(hole); t.slots[i].tag != 0 && t.distance(hole, i) < maxProbe; i = t.next(i) {
		if t.distance(t.home(t.slots[i].tag), i) >= t.distance(hole, i) {
			t.slots[hole] = t.slots[i]
			hole = i
		}
	}
	t.slots[hole] = slot{}
	if len(t.slots) > minSlots && 8*t.size < len(t.slots) {
		t.resize(max(minSlots, len(t.slots)/2))
	}
}

// resize moves the objects to a table of n slots, or as many more as its memory has room for.
func (t *bucket) resize(n int) {
	old := t.slots
	t.slots = slices.Grow([]slot(nil), n)
	t.slots = t.slots[:cap(t.slots)]
	for _, s := range old {
		if s.tag != 0 {
			t.put(s)
		}
	}
}

// each calls f with each slot that is in use, in an order that must not show.
func (t *bucket) each(f func(slot)) {
	for _, s := range t.slots {
		if s.o != nil {
			f(s)
		}
	}
	for _, s := range t.far {
		f(s)
	}
}
