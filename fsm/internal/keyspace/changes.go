package keyspace

import "github.com/trivetdb/trivet/fsm/value"

// The size of the data is an estimate that depends on the data alone, so that all nodes
// refuse the same commands when it exceeds maxmemory. Containers keep the sum of their
// elements. An object that a command changes is dirty: its database counts the old size
// until Measure is called after the command.

// A Change is an object that the running command has changed. Its database still counts
// it with its old size.
type Change struct {
	in     *DB
	object *Object
	before sizes
	length int  // before: the elements of any container
	added  int  // bytes, see NoteAdded
	first  bool // the entry had not changed the key yet
}

// markDirty has o measured after the command; k counts it with the size of was, which is nil for none. The command
// may still delete o: Drop then subtracts its size at that time, and that does not change
// any more.
func (s *Keyspace) markDirty(k *DB, o, was *Object, first bool) {
	o.flags |= dirty
	s.dirty = append(s.dirty, Change{})
	u := &s.dirty[len(s.dirty)-1]
	if u.in, u.object, u.first = k, o, first; was != nil {
		u.before.weigh(was)
	}
	if u.before.Bytes > 0 {
		u.length = o.Length()
	}
	if u.indexed() {
		value.TakePuts(o.Held())
	}
}

// NoteAdded says that the command has appended so many bytes to the object that it changed last, and also removed
// elements from it. The change of its size does not show what has to be written then.
func (s *Keyspace) NoteAdded(bytes int) { s.dirty[len(s.dirty)-1].added = bytes }

func (u *Change) indexed() bool { return indexed(u.object.Kind, u.before.Bytes, u.length) }

// Measure updates the sums with the changed objects, and the deadlines of their fields. Resized, if not nil,
// is told of each list, sorted set and stream whose length has changed.
func (s *Keyspace) Measure(resized func(db int, key string, change, length int)) {
	for i := range s.dirty {
		u := &s.dirty[i]
		u.in.retime(u.object)
		if s.entry.compacts && u.first {
			if c, ok := u.object.Held().(value.Container); ok {
				value.Compact(c)
			}
		}
		var now, change sizes
		now.weigh(u.object)
		change.add(&now)
		change.subtract(&u.before)
		u.in.add(s.exceptJob(&change, u.object.Key))
		length := u.object.Length()
		s.count(u, &now, &change, length)
		u.object.flags &^= dirty
		if resized != nil {
			s.report(u, length, resized)
		}
	}
	clear(s.dirty)
	s.dirty = s.dirty[:0]
}

func (s *Keyspace) report(u *Change, length int, resized func(db int, key string, change, length int)) {
	if kind := u.object.Kind; kind == Hash || kind == Set || length == u.length {
		return
	}
	for db, k := range s.DBs.All {
		if k == u.in {
			resized(db, u.object.Key, length-u.length, length)
			return
		}
	}
}

// Changes returns the objects that are not measured yet.
func (s *Keyspace) Changes() []Change { return s.dirty }

// Lengths returns the kind of the object, and its number of elements before the command and now.
func (u *Change) Lengths() (k Kind, before, now int) {
	return u.object.Kind, u.length, u.object.Length()
}

// HasGroup reports whether the object is a stream with a consumer group.
func (u *Change) HasGroup() bool {
	return u.object.Kind == Stream && u.object.Value().(*value.Stream).Groups.Len() > 0
}

// Key returns that of the object.
func (u *Change) Key() string { return u.object.Key }

// In reports whether the object is in a database.
func (u *Change) In(db *DB) bool { return u.in == db }
