package keyspace

import (
	"math"

	"github.com/trivetdb/trivet/fsm/value"
)

// MaxTombstones bounds the tombstones of all databases together. They only have to last
// from a client's WATCH to its EXEC.
const MaxTombstones = 1 << 14

// maxClearTombstones is how many keys a cleared database may have to get a tombstone for
// each. With more keys it raises the floor instead.
const maxClearTombstones = 1000

// tombstones record recently deleted keys, so that a WATCH on a missing key notices if the
// key was created and deleted again before EXEC. They are the same on all nodes.
type tombstones struct {
	All   []tombstone // oldest first
	Bytes int         // of their names
	floor uint64      // tombstones up to this index may have been dropped

	// last has each key's greatest index in All[:indexed]. It catches up when it is asked, since few clients watch missing keys.
	last    map[Key]uint64
	indexed int
}

// A tombstone says that a key was deleted at a log index.
type tombstone struct {
	Key
	index uint64
}

// addTombstone records that a key was deleted. If there are too many, the older half
// goes.
func (s *Keyspace) addTombstone(db int, key string, index uint64) {
	if len(s.Tombstones.All) == MaxTombstones {
		s.replaceTombstones(s.Tombstones.newerHalf())
	}
	s.Tombstones.All = append(s.Tombstones.All, tombstone{Key{db, key}, index})
	s.Tombstones.Bytes += len(key)
	s.Undo.tombstone()
}

// replaceTombstones puts others in the place of all tombstones. The old ones stay
// unchanged, for the undo log.
func (s *Keyspace) replaceTombstones(next tombstones) {
	s.Undo.writes++
	if old := s.Tombstones; !s.Undo.replaced {
		s.Undo.OnUndo(func() { s.Tombstones = old })
	}
	s.Tombstones, s.Undo.replaced = next, true
}

// lastOf returns the greatest index of a key, 0 for none. That of an expired key may be older than the
// one before it; see Keyspace.Delete.
func (t *tombstones) lastOf(k Key) uint64 {
	if t.last == nil {
		t.last = make(map[Key]uint64, len(t.All))
	}
	for _, one := range t.All[t.indexed:] {
		t.last[one.Key] = max(t.last[one.Key], one.index)
	}
	t.indexed = len(t.All)
	return t.last[k]
}

// removeNewest reverts addTombstone.
func (t *tombstones) removeNewest() {
	t.Bytes -= len(t.All[len(t.All)-1].Name)
	if t.All = t.All[:len(t.All)-1]; t.indexed > len(t.All) {
		t.last, t.indexed = nil, 0
	}
}

// newerHalf returns a copy without the older half, which raises the floor.
func (t *tombstones) newerHalf() tombstones {
	half := len(t.All) / 2
	left := tombstones{floor: t.floor, Bytes: t.Bytes, All: append(make([]tombstone, 0, MaxTombstones), t.All[half:]...)}
	for _, old := range t.All[:half] {
		left.floor, left.Bytes = max(left.floor, old.index), left.Bytes-len(old.Name)
	}
	return left
}

// DeletedSince reports whether the key was deleted after index. Below the floor nobody knows, and
// the answer is yes: EXEC then fails and the client tries again. Only a write may ask.
func (s *Keyspace) DeletedSince(db int, key string, index uint64) bool {
	return s.Tombstones.floor > index || s.Tombstones.lastOf(Key{db, key}) > index
}

// addTombstones records that all keys of a database are deleted.
func (s *Keyspace) addTombstones(db int) {
	if s.DBs.At(db).Size > maxClearTombstones {
		s.replaceTombstones(tombstones{floor: s.Index})
		return
	}
	for o := range s.DBs.At(db).All() {
		s.addTombstone(db, o.Key, s.Index)
	}
}

// HasTombstones reports whether there is anything for EncodeTombstones to write.
func (f *View) HasTombstones() bool { return len(f.tombstones.All) > 0 || f.tombstones.floor > 0 }

// EncodeTombstones writes the keys that were deleted recently.
func (f *View) EncodeTombstones(e *value.Encoder) {
	e.Uvarint(f.tombstones.floor)
	e.Uvarint(uint64(len(f.tombstones.All)))
	for _, one := range f.tombstones.All {
		e.Byte(byte(one.DB))
		e.String(one.Name)
		e.Uvarint(one.index)
	}
}

// DecodeTombstones reads what EncodeTombstones wrote.
func (s *Keyspace) DecodeTombstones(d *value.Decoder) {
	again := s.Tombstones.floor > 0 || s.Tombstones.All != nil
	if s.Tombstones.floor = d.Uvarint(); again || s.Tombstones.floor > min(s.Index, math.MaxInt64) {
		d.Fail("second list of keys that went, or one of another time")
	}
	n := d.Uvarint()
	if n > MaxTombstones || n == 0 && s.Tombstones.floor == 0 {
		d.Fail("list of %d keys that went", n)
	}
	for ; n > 0 && d.Err == nil; n-- {
		db, key, index := int(d.Byte()), d.String(), d.Uvarint()
		if index == 0 || index > s.Index {
			d.Fail("key that went at another time")
			return
		}
		s.Tombstones.All = append(s.Tombstones.All, tombstone{Key{db, key}, index})
		s.Tombstones.Bytes += len(key)
	}
}
