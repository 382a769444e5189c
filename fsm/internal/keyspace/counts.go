package keyspace

import (
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/value"
)

// counts say what writes cost. All writes pass through Put, Own, Drop or SetDeadline, so no command has to
// report them. Only the difference between two values in one entry means anything, and that is the same on all nodes.
type counts struct {
	allocated, retained, written int
	evictions                    evictionModel
}

// Allocated counts the bytes that writes have added to the data and to the undo log.
func (c *counts) Allocated() int { return c.allocated }

// Retained is Allocated without what can be evicted, and with all that has become pinned.
func (c *counts) Retained() int { return c.retained }

// Written counts the bytes that writes may make a node write to its cold store. Removals count nothing, and
// neither do changes of a key's name or deadline.
func (c *counts) Written() int { return c.written }

// retain counts memory that cannot be evicted.
func (c *counts) retain(bytes int) { c.allocated, c.retained = c.allocated+bytes, c.retained+bytes }

// count counts a changed object, which has the sizes now and that length after such a change.
func (s *Keyspace) count(u *Change, now, change *sizes, length int) {
	o := u.object
	if change.Bytes > 0 {
		s.allocated += change.Bytes + structureBytes(o, length-u.length, change.Bytes)
	}
	// The undo log keeps what was removed. But a value that shrinks until it is evicted as a whole may cross that line often.
	if change.pinned > 0 || now.Bytes <= MaxWhole && u.before.Bytes > MaxWhole && !u.first {
		s.retained += change.pinned
	}
	if u.indexed() && level.MemoryShares.On(s.Level) { // a removal frees more than its record takes
		s.retain(PutBytes * value.TakePuts(o.Held()))
	}
	if u.first && o.FieldsExpire() && u.before.pinned <= stubHeap+deadlineHeap {
		s.retained += expiringHeap
	}
	if u.added > 0 {
		s.written += u.added
		if s.evictions.loads(u, s.written) {
			s.written += u.rewritten(u.length + 1)
		}
	} else if length >= u.length && (change.Bytes >= 0 || o.Kind != Stream) {
		s.written += max(change.Bytes, 0)
		if o.Kind == Hash && length == u.length && u.before.Bytes > MaxWhole { // a value was replaced
			s.written += u.before.Bytes / length
		} else if s.evictions.loads(u, s.written) {
			s.written += u.rewritten(length)
		}
	}
	if u.first && now.warm() > 0 {
		s.warmed(u.in, o.Key, max(change.warm(), 0)+CopyBytes)
	} else {
		s.warmed(u.in, o.Key, change.warm())
	}
}

// rewritten returns how many bytes a change loads if its object is cold. They are evicted again with it.
func (u *Change) rewritten(length int) int {
	switch kind, bytes := u.object.Kind, u.before.Bytes; {
	case kind == Classic || kind < Classic && bytes < value.MinColdString:
		return 0
	case kind < Classic || bytes <= MaxWhole:
		return min(bytes, value.PageSize)
	case kind == List || kind == Stream && length > u.length:
		return value.ChunkBytes(bytes, u.length)
	}
	return 0
}

// An evictionModel says which changes may find their key cold, in the same way on all nodes. It assumes that
// everything is cold when an entry begins, and again after each generation that the entry writes.
type evictionModel struct {
	generation, next int
	changed          map[warmKey]struct{} // since then; nil as long as revisions tell
}

// retimed notes that a key has got the entry's revision without being loaded.
func (m *evictionModel) retimed() {
	if m.changed == nil && m.generation > 0 {
		m.changed = map[warmKey]struct{}{}
	}
}

func (m *evictionModel) loads(u *Change, written int) bool {
	if written > m.next && m.generation > 0 {
		m.next, m.changed = written+m.generation, map[warmKey]struct{}{}
	}
	if m.changed == nil {
		return u.first
	}
	key, n := warmKey{u.in, u.object.Key}, len(m.changed)
	if m.changed[key] = struct{}{}; len(m.changed) == n {
		return false
	}
	m.next -= CopyBytes // which bounds the map
	return true
}

// Moved takes back the counts for the value of o, which Put has just stored: it has only changed its key.
func (s *Keyspace) Moved(o *Object) {
	z := o.sizes()
	s.retained -= z.pinned
	s.entry.room += z.warm()
	s.evictions.retimed()
	if o.Kind <= Classic {
		s.written -= z.storedString()
	} else {
		s.written -= z.Bytes
	}
	if o.Kind != Classic { // at no level is such a value taken back
		s.allocated -= z.Bytes + structureBytes(o, o.Length(), z.Bytes)
	}
}

// These numbers decide which requests end for lack of memory, so others need a new level.
const (
	UndoBytes      = 96        // of a change in the undo log, with the log's spare capacity
	CopyBytes      = 256       // of the copy of a value that changes, besides its elements
	PutBytes       = 48        // of the undo log's record for an element of a large hash, set or sorted set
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
