package keyspace

// An UndoLog has the previous values of what was written since a savepoint. It rolls
// back a command, script or transaction that exceeds a limit or panics. A savepoint starts
// a new epoch, so older containers and their parts are copied before they change, as after
// a freeze; the log only has to keep what each key held then, and never keeps an object that was made
// since. Of a large container it keeps less; see pasts. It may cover several entries.
type UndoLog struct {
	on      bool
	since   uint64 // the epoch that the last savepoint began
	writes  uint64 // counts writes, including repeated ones that add no change
	changes []undone
	filled  []Object // previous contents, for undoneContents
	pasts   pasts
	sums    []savedSums // of the savepoints
	// replaced says that the log has all tombstones as they were at some point since the last
	// savepoint. Later changes of them need no record, which saves a purge most of its memory.
	replaced bool
}

// An undone is one change to revert.
type undone struct {
	what   undoneKind
	age    uint8 // with the next two the place for undonePacked, which would not fit into the padding as a struct
	shard  uint16
	record uint32
	k      *DB // of old
	key    string
	old    *Object // nil if the key is new
	back   func()  // reverts a rarer change
}

type undoneKind uint8

const (
	undoneHeld      undoneKind = iota // the key held old
	undoneContents                    // the key's object was overwritten in place; its contents are the last of filled
	undonePacked                      // the key was moved out of a block
	undoneTombstone                   // a tombstone was added
	undoneOther
)

// An UndoMark is a position in the undo log.
type UndoMark struct {
	changes int
	writes  uint64
}

// Mark returns the present position.
func (u *UndoLog) Mark() UndoMark { return UndoMark{len(u.changes), u.writes} }

// Wrote reports whether anything was written since m.
func (u *UndoLog) Wrote(m UndoMark) bool { return u.writes > m.writes || len(u.changes) > m.changes }

// NoteWrite counts a write that a savepoint has a copy for.
func (u *UndoLog) NoteWrite() { u.writes++ }

// Recording reports whether there is a savepoint.
func (u *UndoLog) Recording() bool { return u.on }

// Len returns the number of changes in the log.
func (u *UndoLog) Len() int { return len(u.changes) }

// object records what a key held, nil for nothing.
func (u *UndoLog) object(k *DB, key string, old *Object) {
	if u.needs(old) {
		u.changes = append(u.changes, undone{what: undoneHeld, k: k, key: key, old: old})
	}
}

// needs reports whether a key held old at the savepoint, or may have held nothing.
func (u *UndoLog) needs(old *Object) bool {
	return u.on && (old == nil || old.epoch.number() < u.since)
}

// contents records an object that is about to be overwritten in place.
func (u *UndoLog) contents(k *DB, o *Object) {
	if u.on && o.epoch.number() < u.since {
		u.changes = append(u.changes, undone{what: undoneContents, k: k})
		u.filled = append(u.filled, *o)
	}
}

// loosened records that a key was packed.
func (u *UndoLog) loosened(k *DB, at place) {
	if u.on {
		u.changes = append(u.changes, undone{what: undonePacked, age: at.age, shard: at.shard, record: at.record, k: k})
	}
}

// tombstone records that one is added.
func (u *UndoLog) tombstone() {
	u.writes++
	if u.on && !u.replaced {
		u.changes = append(u.changes, undone{what: undoneTombstone})
	}
}

// OnUndo records a function that reverts any other change.
func (u *UndoLog) OnUndo(back func()) {
	if u.on {
		u.changes = append(u.changes, undone{what: undoneOther, back: back})
	}
}

// Forget stops recording and drops the log. It keeps memory of a usual size for reuse.
func (u *UndoLog) Forget() {
	const keep = 1 << 13
	u.on = false
	u.pasts.release()
	u.sums = u.sums[:0]
	clear(u.changes)
	if u.changes = u.changes[:0]; cap(u.changes) > keep {
		u.changes = nil
	}
	clear(u.filled)
	if u.filled = u.filled[:0]; cap(u.filled) > keep {
		u.filled = nil
	}
}

// savedSums are those of a database.
type savedSums struct {
	of      *openDB
	size    int
	evicted uint64
	sizes
}

// A Savepoint is what Rollback returns to.
type Savepoint struct {
	changes int
	dbs     []savedSums // in the memory of the undo log
}

// Save makes a savepoint. No object may be dirty.
func (s *Keyspace) Save() Savepoint {
	s.epoch++
	s.Undo.on, s.Undo.replaced, s.Undo.since = true, false, s.epoch
	first := len(s.Undo.sums)
	for _, k := range s.DBs.open {
		s.Undo.sums = append(s.Undo.sums, savedSums{k, k.Size, k.evicted, k.sizes})
	}
	return Savepoint{changes: len(s.Undo.changes), dbs: s.Undo.sums[first:]}
}

// Rollback reverts all that the undo log has recorded since p.
func (s *Keyspace) Rollback(p *Savepoint) {
	for _, u := range s.dirty {
		u.object.flags &^= dirty
	}
	clear(s.dirty)
	s.dirty = s.dirty[:0]
	s.Undo.on = false
	for i := len(s.Undo.changes) - 1; i >= p.changes; i-- {
		s.revert(&s.Undo.changes[i])
		s.Undo.changes[i] = undone{}
	}
	s.Undo.changes, s.Undo.on, s.Undo.replaced = s.Undo.changes[:p.changes], true, false
	for _, k := range s.DBs.open { // for those that were opened since
		k.Size, k.evicted, k.sizes = 0, 0, sizes{}
	}
	for i := range p.dbs {
		saved := &p.dbs[i]
		saved.of.Size, saved.of.evicted, saved.of.sizes = saved.size, saved.evicted, saved.sizes
	}
	s.epoch++ // objects made since p may share parts with those that remain
	s.Undo.since = s.epoch
}

// revert reverts one change. The later ones are reverted already.
func (s *Keyspace) revert(c *undone) {
	switch c.what {
	case undoneHeld:
		s.restore(c.k, c.key, c.old)
	case undoneContents:
		last := len(s.Undo.filled) - 1
		s.restore(c.k, s.Undo.filled[last].Key, new(s.Undo.filled[last]))
		s.Undo.filled[last] = Object{}
		s.Undo.filled = s.Undo.filled[:last]
	case undonePacked:
		s.revive(c.k, place{c.shard, c.age, c.record})
	case undoneTombstone:
		s.Tombstones.removeNewest()
	default:
		c.back()
	}
}
