package keyspace

import (
	"iter"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/value"
)

// Keys are spread over shards by the top bits of their hash. Shards are copied on write:
// a freeze shares them all with the frozen view, and the first write to a shard, or to a
// part of a large one, copies it. The hash must never change: SCAN's cursors and the
// encoding depend on it.
const (
	shardBits = 12
	shards    = 1 << shardBits
	groupSize = 32
)

// A shardList has the shards in groups. A group is nil until its first key, so a small
// database is quick to make and to freeze.
type shardList []*[groupSize]shard

var emptyShard shard

// at returns a shard for reading.
func (l shardList) at(i int) *shard {
	if group := l[uint(i)/groupSize]; group != nil {
		return &group[uint(i)%groupSize]
	}
	return &emptyShard
}

// used yields the shards of the groups that exist. Which those are differs between nodes.
func (l shardList) used(yield func(int, *shard) bool) {
	for g, group := range l {
		for i := 0; group != nil && i < groupSize; i++ {
			if !yield(g*groupSize+i, &group[i]) {
				return
			}
		}
	}
}

func (l shardList) clone() shardList {
	l = slices.Clone(l)
	for g, group := range l {
		if group != nil {
			l[g] = new(*group)
		}
	}
	return l
}

// shardOf returns the shard of a key by value.HashOf.
func shardOf(place uint64) int { return int(place >> (value.HashBits - shardBits)) }

// A DB is one database. Frozen views have only its shards, Size, sizes, usage, disk and Rev.
type DB struct {
	shards   shardList // nil until the first key
	Size     int
	sizes    // of keys and objects
	usage    usage
	disk     pagedSums
	Due      value.Deadlines // of the loose keys, and the first of each pack and run
	unlisted int             // the number of other deadlines
	Hashes   hashDeadlines   // of each hash's first field to expire
	Rev      uint64          // the index of the last SWAPDB
	last     *Object         // what a write has found last, and is likely to ask for again; may be nil
}

// Len returns the number of keys, including expired ones that are not removed yet.
func (k *DB) Len() int { return k.Size }

// All yields the objects by shard, and by key within a shard: the same order on all nodes.
// The caller may remove keys meanwhile.
func (k *DB) All() iter.Seq[*Object] { return k.walk((*shard).sorted) }

func (k *DB) walk(objects func(*shard) []*Object) iter.Seq[*Object] {
	return func(yield func(*Object) bool) {
		for _, sh := range k.shards.used {
			for _, o := range objects(sh) {
				if !yield(o) {
					return
				}
			}
		}
	}
}

// Get returns the object of key, or nil.
func (k *DB) Get(key []byte) *Object {
	switch {
	case k.last != nil && k.last.Key == string(key):
		return k.last
	case k.shards == nil:
		return nil
	}
	hash := xxhash.Sum64(key)
	return k.shards.at(int(hash>>(64-shardBits))).get(hash, key)
}

// Live is Get without expired keys. Unlike exec.Tx.Get it charges nothing and removes nothing.
func (k *DB) Live(key []byte, now int64) *Object {
	if o := k.Get(key); o != nil && !o.Expired(now) {
		return o
	}
	return nil
}

// writable returns the shard of a key's hash, copied if a frozen view shares it.
func (s *Keyspace) writable(k *DB, hash uint64) *shard {
	if k.shards == nil {
		if k == &unopened {
			panic("write to a database that is not open")
		}
		k.shards = make(shardList, shards/groupSize)
	}
	at := hash >> (64 - shardBits)
	group := k.shards[at/groupSize]
	if group == nil {
		group = new([groupSize]shard)
		k.shards[at/groupSize] = group
	}
	k.last = nil
	sh := &group[at%groupSize]
	sh.own(hash, s.freezes)
	return sh
}

// Put stores a copy of o at key, adds its deadline, and returns the copy and whether the
// key is new. The key's previous object must not be used afterwards: Put reuses its memory
// if it can.
func (s *Keyspace) Put(k *DB, key []byte, o *Object) (kept *Object, added bool) {
	s.Undo.writes++
	var hash uint64 // 0 until it is needed
	if kept = k.last; kept == nil || kept.Key != string(key) {
		hash = xxhash.Sum64(key)
		kept = s.writable(k, hash).get(hash, key)
	}
	if added = kept == nil; !added && kept.packed() {
		kept = s.loosen(k, kept)
	}
	var use flags
	if added {
		k.Size++
		k.add(new(keySizes(len(key))))
		s.allocated += UndoBytes + KeyOverhead + len(key)
		s.retained += UndoBytes + keyHeap + len(key)
	} else {
		if kept.Rev != s.Index || kept.Kind > Classic || o.Kind > Classic {
			s.retain(UndoBytes + KeyOverhead)
			s.retainKey(kept)
		}
		if use = kept.flags & used; kept.Rev != s.Index {
			use = used
		}
		var size sizes
		size.weigh(kept)
		k.subtract(s.exceptJob(&size, kept.Key))
		k.leave(kept)
	}
	var name string
	if added {
		name = string(key)
	} else {
		name = kept.Key
	}
	// A string overwrites the object that the key held, which saves an allocation, unless
	// a frozen view shares that object or Measure has still to measure it.
	epoch := stampOf(s.epoch)
	switch {
	case added || kept.Dirty() || kept.Kind > Classic || o.Kind > Classic || kept.epoch.number() < s.viewed:
		s.Undo.object(k, name, kept)
		kept = &Object{Key: name}
		if hash == 0 {
			hash = xxhash.Sum64(key)
		}
		s.writable(k, hash).set(hash, key, kept)
	case kept.epoch != epoch:
		s.Undo.contents(k, kept)
	}
	*kept = *o
	kept.Key = name
	kept.epoch, kept.Rev, kept.Due, kept.flags = epoch, s.Index, DueAt(o.ExpireAt(), name), use
	if kept.cold() != nil {
		kept.epoch[2] |= coldBit
	}
	if kept.Kind <= Classic {
		var size sizes
		size.weigh(kept)
		k.add(s.exceptJob(&size, name))
		s.allocated, s.retained, s.written = s.allocated+size.Bytes, s.retained+size.pinned, s.written+size.storedString()
		s.warmed(k, name, size.warm())
	} else {
		s.allocated += containerBytes
		s.markDirty(k, kept, nil, true) // the caller may fill it now
	}
	k.enter(kept)
	return kept, added
}

// restore makes key hold its previous object, or nothing. Rollback restores the sums
// itself.
func (s *Keyspace) restore(k *DB, key string, old *Object) {
	name := []byte(key)
	hash := xxhash.Sum64(name)
	sh := s.writable(k, hash)
	now := sh.of(hash).get(hash, name)
	if now != nil {
		k.leave(now)
	}
	switch {
	case old != nil:
		sh.set(hash, name, old)
		k.enter(old) // even if a frozen view shares it: views ignore deadlines
	case now != nil:
		sh.remove(hash, name)
	}
}

// Own returns o, which key holds, or a copy of it that may be changed in place. An object
// of the present epoch is not shared, and neither is its shard.
func (s *Keyspace) Own(k *DB, key []byte, o *Object) *Object {
	if o.packed() {
		o = s.loosen(k, o)
	}
	was, first := o, s.revise(o)
	switch epoch := stampOf(s.epoch); {
	case o.epoch == epoch:
	case o.box == nil && o.epoch.number() >= s.viewed: // a string that no frozen view shares, as in Put
		s.Undo.contents(k, o)
		o.epoch = epoch
	default:
		o = s.replace(k, key, o, o.Clone(s.epoch))
	}
	if o.Rev = s.Index; !o.Dirty() {
		s.markDirty(k, o, was, first) // which may be cold
	}
	if first {
		o.flags |= used
	}
	return o
}

// revise counts a change of o, and reports whether it is the entry's first. Whether that copies o differs
// between nodes, and this does not.
func (s *Keyspace) revise(o *Object) (first bool) {
	s.Undo.writes++
	if first = o.Rev != s.Index; first {
		s.allocated += copySize(o)
		s.retained += 2 * UndoBytes // and the old object. Eviction sees to the copy of its value.
		s.retainKey(o)
	}
	return first
}

// retainKey counts what else it takes to loosen a key, whether or not this node has packed it.
func (s *Keyspace) retainKey(o *Object) {
	if !level.PackedKeys.On(s.Level) {
		return
	}
	if s.retained += len(o.Key); o.Due != nil {
		s.retained += deadlineHeap
	}
}

// unshare is Own for a change that leaves the contents of the value alone. It loads nothing.
func (s *Keyspace) unshare(k *DB, key []byte, o *Object) *Object {
	if o.epoch.number() == s.epoch {
		return o
	}
	return s.replace(k, key, o, o.CloneUnloaded(s.epoch))
}

// replace puts a clone in the place of o, and returns it.
func (s *Keyspace) replace(k *DB, key []byte, o, clone *Object) *Object {
	switch {
	case !s.Undo.needs(o):
		value.Follow(o.Held(), clone.Held())
	case o.indexed():
		s.keepPast(k, o, clone)
	default:
		s.Undo.object(k, o.Key, o)
	}
	hash := xxhash.Sum64(key)
	s.writable(k, hash).set(hash, key, clone)
	return clone
}

// Drop takes key out of its shard, the deadlines and the sums.
func (s *Keyspace) Drop(k *DB, key string, o *Object) {
	if o.packed() {
		o = s.loosen(k, o)
	}
	k.leave(o)
	s.retain(UndoBytes)
	s.Undo.writes++
	s.Undo.object(k, o.Key, o)
	name := []byte(key)
	hash := xxhash.Sum64(name)
	s.writable(k, hash).remove(hash, name)
	k.subtract(new(keySizes(len(key))))
	k.subtract(s.exceptJob(new(o.sizes()), o.Key))
	k.Size--
}

// enter adds the deadlines of o, which a key holds now.
func (k *DB) enter(o *Object) {
	if o.Due != nil {
		k.Due.Add(o.Due)
	}
	if h, ok := o.Held().(*value.ExpiringHash); ok {
		h.Next = &value.Deadline{At: h.First(), Key: o.Key}
		k.Hashes.Add(h.Next)
	}
}

// leave removes the deadlines of o, which its key no longer holds.
func (k *DB) leave(o *Object) {
	if o.Due != nil {
		k.Due.Remove(o.Due)
	}
	if h, ok := o.Held().(*value.ExpiringHash); ok && h.Next != nil {
		k.Hashes.Remove(h.Next)
		h.Next = nil
	}
}

// retime updates the deadline of a hash whose fields have changed. If no field expires any
// more, the hash becomes a plain one.
func (k *DB) retime(o *Object) {
	h, ok := o.Held().(*value.ExpiringHash)
	if !ok || h.Next == nil {
		return
	}
	if h.Due.Size() == 0 {
		k.Hashes.Remove(h.Next)
		plain := h.Hash
		o.box = boxed(&plain)
		return
	}
	if first := h.First(); first != h.Next.At {
		k.Hashes.Move(h.Next, first)
	}
}

// ExpireFields makes a hash ready for deadlines of its fields. It must be dirty: Measure corrects the time.
func (k *DB) ExpireFields(o *Object) {
	h := value.NewExpiringHash(o.Value().(*value.Hash))
	h.Next = &value.Deadline{At: h.First(), Key: o.Key}
	k.Hashes.Add(h.Next)
	o.box = boxed(h)
}

// SetDeadline sets when o expires, which key holds. 0 is never. A cold value stays as it is.
func (s *Keyspace) SetDeadline(k *DB, key []byte, o *Object, at int64) {
	if o.packed() {
		o = s.loosen(k, o)
	}
	if s.revise(o) && o.Kind != Classic && o.Bytes() >= value.MinColdString {
		s.evictions.retimed()
	}
	o = s.unshare(k, key, o)
	var before, change sizes
	resized := (o.Due == nil) != (at == 0) && !o.Dirty() // or Measure finds it
	if resized {
		before.weigh(o)
	}
	if o.Rev = s.Index; o.Due != nil {
		k.Due.Remove(o.Due)
	}
	if o.Due = DueAt(at, o.Key); o.Due != nil {
		k.Due.Add(o.Due)
	}
	if resized {
		change.weigh(o)
		change.subtract(&before)
		k.add(s.exceptJob(&change, o.Key))
		s.retained += max(change.pinned, 0)
	}
}

// Remember makes the next Get of o quick. Only a write may call it, since reads run side by side.
func (k *DB) Remember(o *Object) {
	if k.last != o { // so a database that is not open stays as it is
		k.last = o
	}
}
