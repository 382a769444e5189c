package fsm

import (
	"math"

	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// transactionCode has the internal commands that a node adds to the group of an EXEC. A
// transaction needs no more than these: a group is applied without interleaving.
var transactionCode = code{
	"TX|WATCH":    txWatch,
	"TX|SELECT":   txSelect,
	"TX|ADMIT":    txAdmit,
	"TX|REVISION": txRevision,
}

// revision returns what WATCH remembers of a key: the index of the entry that last changed
// it or swapped its database. For a missing key it is the state's index, negated.
func (tx *Tx) revision(key []byte) int64 {
	if o := tx.peek(key); o != nil {
		return int64(max(o.rev, tx.keys().rev))
	}
	return -int64(tx.st.index)
}

// same reports whether a key is unchanged since revision returned this value.
func (tx *Tx) same(key []byte, revision int64) bool {
	now := tx.revision(key)
	if revision > 0 || now > 0 {
		return now == revision
	}
	return !tx.st.tombstones.since(tx.db, string(key), uint64(-revision))
}

func txRevision(tx *Tx, args [][]byte) resp.Value { return resp.Int(tx.revision(args[1])) }

// txWatch takes triples of database, key and revision. If one of the keys has changed, the
// rest of the group is skipped.
func txWatch(tx *Tx, args [][]byte) resp.Value {
	was := tx.db
	defer func() { tx.db = was }()
	for i := 1; i+2 < len(args); i += 3 {
		db, ok := num.Parse(args[i])
		rev, ok2 := num.Parse(args[i+2])
		if !ok || !ok2 || db < 0 || db >= Databases {
			return errSyntax
		}
		if tx.db = int(db); !tx.same(args[i+1], rev) {
			tx.skip = true
			return resp.Value{Kind: resp.NullArray}
		}
	}
	return resp.OK
}

func txSelect(tx *Tx, args [][]byte) resp.Value {
	db, ok := num.Parse(args[1])
	if !ok || db < 0 || db >= Databases {
		return errSyntax
	}
	tx.db = int(db)
	return resp.OK
}

// maxTombstones bounds the tombstones of all databases together. They only have to last
// from a client's WATCH to its EXEC.
const maxTombstones = 1 << 14

// maxClearTombstones is how many keys a cleared database may have to get a tombstone for
// each. With more keys it raises the floor instead.
const maxClearTombstones = 1000

// tombstones record recently deleted keys, so that a WATCH on a missing key notices if the
// key was created and deleted again before EXEC. They are the same on all nodes.
type tombstones struct {
	all   []tombstone      // oldest first
	last  map[dbKey]uint64 // each key's newest index
	floor uint64           // tombstones up to this index may have been dropped
}

type dbKey struct {
	db  int
	key string
}

// A tombstone says that a key was deleted at a log index.
type tombstone struct {
	dbKey
	index uint64
}

// addTombstone records that a key was deleted. If there are too many, the older half
// goes.
func (s *State) addTombstone(db int, key string, index uint64) {
	if len(s.tombstones.all) == maxTombstones {
		s.replaceTombstones(s.tombstones.newerHalf())
	}
	k := dbKey{db, key}
	s.undo.tombstone(k, s.tombstones.last[k])
	s.tombstones.add(k, index)
}

// replaceTombstones puts others in the place of all tombstones. The old ones stay
// unchanged, for the undo log.
func (s *State) replaceTombstones(next tombstones) {
	s.undo.writes++
	if old := s.tombstones; !s.undo.replaced {
		s.undo.other(func() { s.tombstones = old })
	}
	s.tombstones, s.undo.replaced = next, true
}

// add keeps the greatest index of a key: that of an expired one may be older than the
// last, see State.expire.
func (t *tombstones) add(k dbKey, index uint64) {
	if t.last == nil {
		t.last = map[dbKey]uint64{}
	}
	t.all = append(t.all, tombstone{k, index})
	t.last[k] = max(t.last[k], index)
}

// undoAdd reverts the last add. Index is that of the key's previous tombstone, 0 for none.
func (t *tombstones) undoAdd(k dbKey, index uint64) {
	t.all = t.all[:len(t.all)-1]
	if t.last[k] = index; index == 0 {
		delete(t.last, k)
	}
}

// newerHalf returns a copy without the older half, which raises the floor.
func (t *tombstones) newerHalf() tombstones {
	half := len(t.all) / 2
	left := tombstones{floor: t.floor, all: make([]tombstone, 0, maxTombstones), last: make(map[dbKey]uint64, maxTombstones)}
	for _, old := range t.all[:half] {
		left.floor = max(left.floor, old.index)
	}
	for _, one := range t.all[half:] {
		left.add(one.dbKey, one.index)
	}
	return left
}

// since reports whether the key was deleted after index. Below the floor nobody knows, and
// the answer is yes: EXEC then fails and the client tries again.
func (t *tombstones) since(db int, key string, index uint64) bool {
	return t.floor > index || t.last[dbKey{db, key}] > index
}

// addTombstones records that all keys of a database are deleted.
func (s *State) addTombstones(db int) {
	if s.dbs[db].size > maxClearTombstones {
		s.replaceTombstones(tombstones{floor: s.index})
		return
	}
	for o := range s.dbs[db].all() {
		s.addTombstone(db, o.key, s.index)
	}
}

func encodeTombstones(e *value.Encoder, f *Frozen) {
	e.Uvarint(f.tombstones.floor)
	e.Uvarint(uint64(len(f.tombstones.all)))
	for _, one := range f.tombstones.all {
		e.Byte(byte(one.db))
		e.String(one.key)
		e.Uvarint(one.index)
	}
}

func decodeTombstones(d *value.Decoder, s *State) {
	again := s.tombstones.floor > 0 || s.tombstones.all != nil
	if s.tombstones.floor = d.Uvarint(); again || s.tombstones.floor > min(s.index, math.MaxInt64) {
		d.Fail("second list of keys that went, or one of another time")
	}
	n := d.Uvarint()
	if n > maxTombstones || n == 0 && s.tombstones.floor == 0 {
		d.Fail("list of %d keys that went", n)
	}
	for ; n > 0 && d.Err == nil; n-- {
		db, key, index := int(d.Byte()), d.String(), d.Uvarint()
		if db >= Databases || index == 0 || index > s.index {
			d.Fail("key that went at another time")
			return
		}
		s.tombstones.add(dbKey{db, key}, index)
	}
}
