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
	length int // before: the elements of any container
}

// markDirty has o measured after the command; k counts it with the size before. The command
// may still delete o: Drop then subtracts its size at that time, and that does not change
// any more.
func (s *Keyspace) markDirty(k *DB, o *Object, before sizes) {
	o.Dirty = true
	length := 0
	if before.Bytes > 0 {
		length = o.Length()
	}
	s.dirty = append(s.dirty, Change{k, o, before, length})
}

// Measure updates the sums with the changed objects, and the deadlines of their fields. Resized, if not nil,
// is told of each list, sorted set and stream whose length has changed.
func (s *Keyspace) Measure(resized func(db int, key string, change, length int)) {
	for _, u := range s.dirty {
		u.in.retime(u.object)
		change := u.object.sizes()
		change.subtract(u.before)
		u.in.add(change)
		s.entry.warmed += change.warmOther + change.warmQueues
		if grown := change.Bytes; grown > 0 {
			s.allocated += grown + structureBytes(u.object, u.object.Length()-u.length, grown)
		}
		u.object.Dirty = false
		if resized != nil {
			s.report(&u, resized)
		}
	}
	clear(s.dirty)
	s.dirty = s.dirty[:0]
}

func (s *Keyspace) report(u *Change, resized func(db int, key string, change, length int)) {
	length := u.object.Length()
	if kind := u.object.Kind; kind == Hash || kind == Set || length == u.length {
		return
	}
	for db := range s.DBs {
		if &s.DBs[db] == u.in {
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

// These numbers decide which requests end for lack of memory, so others need a new level.
const (
	UndoBytes      = 96        // of a change in the undo log, with the log's spare capacity
	CopyBytes      = 256       // of the copy of a value that changes, besides its elements
	copiedBytes    = 40        // of an element of a small hash or set in that copy
	clearBytes     = 256 << 10 // of a cleared database's shards, which the undo log keeps
	containerBytes = 192       // of an empty container
)

// copySize returns the memory of the copy that the first change of an object makes.
func copySize(o *Object) int {
	n := UndoBytes + CopyBytes
	if o.Kind == Hash || o.Kind == Set {
		n += copiedBytes * min(o.Length(), value.MaxSmall)
	}
	return n
}

// structureBytes returns the memory that a container has taken beyond the bytes by which it has
// grown, with so many more elements. The size that maxmemory counts is too low for small elements.
func structureBytes(o *Object, added, grown int) int {
	const (
		inDict     = 64
		inTree     = 80  // of a sorted set, with its dictionary
		withExpiry = 160 // of a field in a hash whose fields expire
		ofProducer = 400 // of a message that IDMP remembers
		ofGroups   = 6   // for each byte of consumer groups and their pending entries
	)
	added = max(added, 0)
	switch { // by the kind, since the value may be cold
	case o.FieldsExpire():
		return max(added, 1) * withExpiry
	case o.Kind == Hash, o.Kind == Set:
		return added * inDict
	case o.Kind == ZSet:
		return added * inTree
	case o.Kind != Stream:
		return 0
	case added == 0:
		return grown * ofGroups
	case o.Form() == kindProducedStream:
		return added * ofProducer
	}
	return added * inDict
}

// Allocation returns what storing the object has added to Allocated for its value.
func (o *Object) Allocation() int {
	if o.Kind == Classic { // to measure one is to encode it
		return 0
	}
	return o.Bytes() + structureBytes(o, o.Length(), o.Bytes())
}

// Allocated counts the bytes that writes have added to the data and to the undo log. Only the difference
// between two values in one request means anything, and that is the same on all nodes.
func (s *Keyspace) Allocated() int { return s.allocated }
