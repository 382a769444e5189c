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

// A kind is the type of a value. Its number is part of the encoding and never changes.
type kind uint8

const (
	kindString  kind = iota
	kindInteger      // a string that a classic client stored as an integer
	kindClassic      // a value of the classic dialect: null, array, dictionary
	kindList         // this and the following are containers, see containerKinds
	kindHash
	kindSet
	kindZSet
	kindStream
	kindGroupedStream  // a stream with consumer groups; only in the encoding
	kindExpiringHash   // a hash with fields that expire; only in the encoding
	kindProducedStream // a stream with producers, and maybe groups; only in the encoding
)

// An object is the value of a key with its metadata. One that is shared with a frozen
// view must not be changed: see keyspace.own. It takes 64 bytes, a line of the processor's cache.
type object struct {
	key       string          // its key
	str       string          // kindString, kindInteger
	box       *any            // of other kinds; see val
	rev       uint64          // the index of the entry that changed it last
	due       *value.Deadline // nil for never; among the keyspace's deadlines while the key holds this
	epoch     stamp           // in which it was made or cloned
	kind      kind
	unsettled bool // see memory.go
}

// val returns a resp.Value for kindClassic, a container for other kinds and long strings, else nil.
func (o *object) val() any {
	if o.box == nil {
		return nil
	}
	return *o.box
}

// boxed returns the box for a value. Copies of an object share their box, so it is never refilled.
func boxed(v any) *any { return &v }

// expireAt returns when the key expires, in milliseconds since 1970; 0 for never.
func (o *object) expireAt() int64 {
	if o.due == nil {
		return 0
	}
	return o.due.At
}

// dueAt returns an object's deadline for such a time. Like a box it is replaced, not changed. An object
// that no key holds yet needs no key in it: put gives it a deadline of its own.
func dueAt(at int64, key string) *value.Deadline {
	if at == 0 {
		return nil
	}
	return &value.Deadline{At: at, Key: key}
}

// A stamp is an epoch in 48 bits, which fit into the padding of an object. At 100,000
// epochs a second they last for 90 years.
type stamp [3]uint16

func stampOf(epoch uint64) stamp {
	return stamp{uint16(epoch), uint16(epoch >> 16), uint16(epoch >> 32)}
}

// clone returns a copy that may be changed while o stays as it is.
func (o *object) clone(epoch uint64) *object {
	clone := *o
	clone.epoch, clone.unsettled = stampOf(epoch), false
	if c, ok := o.val().(value.Container); ok {
		clone.box = boxed(c.Clone(epoch))
	}
	return &clone
}

// A keyspace is one database. Frozen views have only its shards, size and rev.
type keyspace struct {
	shards []shard // nil until the first key
	size   int
	bytes  int // size of keys and objects, see memory.go
	due    value.Deadlines
	hashes value.Deadlines // of each hash's first field to expire
	rev    uint64          // the index of the last SWAPDB
	last   *object         // what a write has found last, and is likely to ask for again; may be nil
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
		k.bytes += keyOverhead + len(key)
	} else {
		k.bytes -= kept.bytes()
		k.leave(kept)
	}
	var name string
	if added {
		name = string(key)
	} else {
		name = kept.key
	}
	// A string overwrites the object that the key held, which saves an allocation, unless
	// a frozen view shares that object or settle has still to measure it.
	epoch := stampOf(s.epoch)
	switch {
	case added || kept.unsettled || kept.kind > kindClassic || o.kind > kindClassic || kept.epoch.number() < s.viewed:
		s.undo.object(k, name, kept)
		kept = &object{key: name}
		sh.set(hash, key, kept)
	case kept.epoch != epoch:
		s.undo.contents(k, kept)
	}
	*kept = *o
	kept.key = name
	kept.epoch, kept.rev, kept.due, kept.unsettled = epoch, s.index, dueAt(o.expireAt(), name), false
	if kept.kind <= kindClassic {
		k.bytes += kept.bytes()
	} else {
		s.unsettle(k, kept, 0) // the caller may fill it now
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
	o.rev = s.index
	if !o.unsettled {
		s.unsettle(k, o, o.bytes())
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
	s.undo.object(k, o.key, o)
	name := []byte(key)
	hash := xxhash.Sum64(name)
	k.writable(s, hash).remove(hash, name)
	k.bytes -= keyOverhead + len(key) + o.bytes()
	k.size--
}

// clear deletes all keys of a database, and the jobs that are out of its lists.
func (s *State) clear(db int) {
	s.settle()
	s.signal(Signal{DB: db, All: true})
	s.touchAll()
	s.changes += uint64(s.dbs[db].size)
	s.addTombstones(db)
	old, jobs := s.dbs[db], s.dbs[jobsDB+db]
	s.undo.other(func() { s.dbs[db], s.dbs[jobsDB+db] = old, jobs })
	s.dbs[db], s.dbs[jobsDB+db] = keyspace{rev: old.rev}, keyspace{}
}

// fieldsExpire reports whether o is a hash with fields that expire.
func (o *object) fieldsExpire() bool {
	_, ok := o.val().(*value.ExpiringHash)
	return ok
}

// late reports whether o has what is only known from LevelAnswers on.
func (o *object) late() bool {
	s, ok := o.val().(*value.Stream)
	return ok && (s.Releases() || s.Producers.Has()) || o.fieldsExpire()
}

// expired reports whether the key or all of its fields have expired.
func (o *object) expired(now int64) bool {
	return o.due != nil && o.due.At <= now || o.kind == kindHash && fieldsExpired(o, now)
}

func fieldsExpired(o *object, now int64) bool {
	h, ok := o.val().(*value.ExpiringHash)
	return ok && h.Gone(now)
}

// nextDue returns the earliest deadline of a key or field and its database, the lowest one
// if several are equal. It returns nil if nothing expires.
func (s *State) nextDue() (d *value.Deadline, db int) {
	for i := range s.dbs {
		if s.dbs[i].size == 0 { // most are, and each entry looks here
			continue
		}
		for _, due := range [...]*value.Deadline{s.dbs[i].due.First(), s.dbs[i].hashes.First()} {
			if due != nil && (d == nil || due.At < d.At) {
				d, db = due, i
			}
		}
	}
	return d, db
}

// enter adds the deadlines of o, which a key holds now.
func (k *keyspace) enter(o *object) {
	if o.due != nil {
		k.due.Add(o.due)
	}
	if h, ok := o.val().(*value.ExpiringHash); ok {
		h.Next = &value.Deadline{At: h.First(), Key: o.key}
		k.hashes.Add(h.Next)
	}
}

// leave removes the deadlines of o, which its key no longer holds.
func (k *keyspace) leave(o *object) {
	if o.due != nil {
		k.due.Remove(o.due)
	}
	if h, ok := o.val().(*value.ExpiringHash); ok && h.Next != nil {
		k.hashes.Remove(h.Next)
		h.Next = nil
	}
}

// retime updates the deadline of a hash whose fields have changed. If no field expires any
// more, the hash becomes a plain one.
func (k *keyspace) retime(o *object) {
	h, ok := o.val().(*value.ExpiringHash)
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
