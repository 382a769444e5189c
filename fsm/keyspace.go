package fsm

import (
	"iter"

	"github.com/cespare/xxhash/v2"

	"github.com/trivetdb/trivet/fsm/value"
)

// Keys are spread over shards by the top bits of their hash. Shards are copied on write:
// a freeze shares them all with the frozen view, and the first write to a shard, or to a
// part of a large one, copies it. The hash must never change: SCAN's cursors and the
// encoding depend on it.
const (
	shardBits = 12
	shards    = 1 << shardBits
)

// shardOf returns the shard of a key by value.HashOf.
func shardOf(place uint64) int { return int(place >> (value.HashBits - shardBits)) }

// A keyspace is one database. Frozen views have only its shards, size, sizes and rev.
type keyspace struct {
	shards []shard // nil until the first key
	size   int
	sizes  // of keys and objects
	due    value.Deadlines
	hashes hashDeadlines // of each hash's first field to expire
	rev    uint64        // the index of the last SWAPDB
	last   *object       // what a write has found last, and is likely to ask for again; may be nil
}

func (k *keyspace) len() int { return k.size }

// all yields the objects by shard, and by key within a shard: the same order on all nodes.
// The caller may remove keys meanwhile.
func (k *keyspace) all() iter.Seq[*object] {
	return func(yield func(*object) bool) {
		for at := range k.shards {
			for _, o := range k.shards[at].sorted() {
				if !yield(o) {
					return
				}
			}
		}
	}
}

// get returns the object of key, or nil.
func (k *keyspace) get(key []byte) *object {
	switch {
	case k.last != nil && k.last.key == string(key):
		return k.last
	case k.shards == nil:
		return nil
	}
	hash := xxhash.Sum64(key)
	return k.shards[hash>>(64-shardBits)].get(hash, key)
}

// live is get without expired keys. Unlike Tx.get it charges nothing and removes nothing.
func (k *keyspace) live(key []byte, now int64) *object {
	if o := k.get(key); o != nil && !o.expired(now) {
		return o
	}
	return nil
}

// writable returns the shard of a key's hash, copied if a frozen view shares it.
func (k *keyspace) writable(s *State, hash uint64) *shard {
	if k.shards == nil {
		k.shards = make([]shard, shards)
	}
	k.last = nil
	sh := &k.shards[hash>>(64-shardBits)]
	sh.own(hash, s.freezes)
	return sh
}

// put stores a copy of o at key, adds its deadline, and returns the copy and whether the
// key is new. The key's previous object must not be used afterwards: put reuses its memory
// if it can.
func (k *keyspace) put(s *State, key []byte, o *object) (kept *object, added bool) {
	s.undo.writes++
	hash := xxhash.Sum64(key)
	sh := k.writable(s, hash)
	kept = sh.get(hash, key)
	added = kept == nil
	if added {
		k.size++
		k.add(keySizes(len(key)))
		s.allocated += undoBytes + keyOverhead + len(key)
	} else {
		if kept.rev != s.index || kept.kind > kindClassic || o.kind > kindClassic {
			s.allocated += undoBytes + keyOverhead
		}
		k.subtract(kept.sizes())
		k.leave(kept)
	}
	var name string
	if added {
		name = string(key)
	} else {
		name = kept.key
	}
	// A string overwrites the object that the key held, which saves an allocation, unless
	// a frozen view shares that object or accountDirty has still to measure it.
	epoch := stampOf(s.epoch)
	switch {
	case added || kept.dirty || kept.kind > kindClassic || o.kind > kindClassic || kept.epoch.number() < s.viewed:
		s.undo.object(k, name, kept)
		kept = &object{key: name}
		sh.set(hash, key, kept)
	case kept.epoch != epoch:
		s.undo.contents(k, kept)
	}
	*kept = *o
	kept.key = name
	kept.epoch, kept.rev, kept.due, kept.dirty = epoch, s.index, dueAt(o.expireAt(), name), false
	if kept.kind <= kindClassic {
		size := kept.sizes()
		k.add(size)
		s.allocated += size.bytes
	} else {
		s.allocated += containerBytes
		s.markDirty(k, kept, sizes{}) // the caller may fill it now
	}
	k.enter(kept)
	return kept, added
}

// refill gives an object, which a key still holds, its previous contents.
func (k *keyspace) refill(o *object, was object) {
	if o.due != nil {
		k.due.Remove(o.due)
	}
	if *o = was; o.due != nil {
		k.due.Add(o.due)
	}
}

// restore makes key hold its previous object, or nothing. Rollback restores the sums
// itself.
func (k *keyspace) restore(s *State, key string, old *object) {
	name := []byte(key)
	hash := xxhash.Sum64(name)
	sh := k.writable(s, hash)
	now := sh.get(hash, name)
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

// own returns o, which key holds, or a copy of it that may be changed in place. An object
// of the present epoch is not shared, and neither is its shard.
func (k *keyspace) own(s *State, key []byte, o *object) *object {
	s.undo.writes++
	was := o
	switch epoch := stampOf(s.epoch); {
	case o.epoch == epoch:
	case o.box == nil && o.epoch.number() >= s.viewed: // a string that no frozen view shares, as in put
		s.undo.contents(k, o)
		o.epoch = epoch
	default:
		s.undo.object(k, o.key, o)
		o = o.clone(s.epoch)
		hash := xxhash.Sum64(key)
		k.writable(s, hash).set(hash, key, o)
	}
	if o.rev != s.index { // whether o was copied just now differs between nodes, and this does not
		s.allocated += copySize(o)
	}
	o.rev = s.index
	if !o.dirty {
		s.markDirty(k, o, was.sizes()) // which may be cold
	}
	return o
}

// remove deletes key, which holds o.
func (s *State) remove(db int, key string, o *object) {
	s.addTombstone(db, key, s.index)
	s.touch(db, key)
	s.changes++
	s.dbs[db].drop(s, key, o)
}

// expire deletes key, which must exist and have expired. The tombstone gets the index of
// the key's last change, not of this entry: a WATCH that already saw the key as expired
// must not fail because it is removed only now.
func (s *State) expire(db int, key string) {
	o := s.dbs[db].get([]byte(key))
	s.addTombstone(db, key, o.rev)
	s.touch(db, key)
	s.dbs[db].drop(s, key, o)
}

// drop takes key out of its shard, the deadlines and the sums.
func (k *keyspace) drop(s *State, key string, o *object) {
	k.leave(o)
	s.allocated += undoBytes
	s.undo.object(k, o.key, o)
	name := []byte(key)
	hash := xxhash.Sum64(name)
	k.writable(s, hash).remove(hash, name)
	k.subtract(keySizes(len(key)))
	k.subtract(o.sizes())
	k.size--
}

// clear deletes all keys of a database, and the jobs that are out of its lists.
func (s *State) clear(db int) {
	s.accountDirty()
	s.signal(Signal{DB: db, All: true})
	s.touchAll()
	s.changes += uint64(s.dbs[db].size)
	s.addTombstones(db)
	s.allocated += clearBytes
	old, jobs := s.dbs[db], s.dbs[jobsDB+db]
	s.undo.other(func() { s.dbs[db], s.dbs[jobsDB+db] = old, jobs })
	s.dbs[db], s.dbs[jobsDB+db] = keyspace{rev: old.rev}, newJobKeyspace()
}

// enter adds the deadlines of o, which a key holds now.
func (k *keyspace) enter(o *object) {
	if o.due != nil {
		k.due.Add(o.due)
	}
	if h, ok := o.held().(*value.ExpiringHash); ok {
		h.Next = &value.Deadline{At: h.First(), Key: o.key}
		k.hashes.Add(h.Next)
	}
}

// leave removes the deadlines of o, which its key no longer holds.
func (k *keyspace) leave(o *object) {
	if o.due != nil {
		k.due.Remove(o.due)
	}
	if h, ok := o.held().(*value.ExpiringHash); ok && h.Next != nil {
		k.hashes.Remove(h.Next)
		h.Next = nil
	}
}

// retime updates the deadline of a hash whose fields have changed. If no field expires any
// more, the hash becomes a plain one.
func (k *keyspace) retime(o *object) {
	h, ok := o.held().(*value.ExpiringHash)
	if !ok || h.Next == nil {
		return
	}
	if h.Due.Size() == 0 {
		k.hashes.Remove(h.Next)
		plain := h.Hash
		o.box = boxed(&plain)
		return
	}
	if first := h.First(); first != h.Next.At {
		k.hashes.Move(h.Next, first)
	}
}
