package keyspace

import (
	"cmp"

	"github.com/trivetdb/trivet/fsm/value"
)

// pasts are what the undo log keeps of large hashes, sets and sorted sets. They catch up whenever the nodes that
// only they still hold may have reached half a generation. That differs between nodes, and shows in no result.
type pasts struct {
	all      []*value.Past
	elements int // of their containers
	changes  int // since they caught up
}

// What a container takes for an element without its strings, and what one change may copy of that.
const indexBytes, pathBytes = 96, 4 << 10

// indexed reports whether a value of such a size is kept in trees on all nodes.
func indexed(k Kind, bytes, length int) bool {
	return bytes > MaxWhole && length > value.MaxSmall && (k == Hash || k == Set || k == ZSet)
}

func (o *Object) indexed() bool { return o.Kind >= Hash && indexed(o.Kind, o.Bytes(), o.Length()) }

func (p *pasts) release() {
	for _, past := range p.all {
		past.Release()
	}
	*p = pasts{}
}

// keepPast records in the undo log that a key held o, which the clone is about to replace.
func (s *Keyspace) keepPast(k *DB, o, clone *Object) {
	p, was := &s.Undo.pasts, *o
	past := value.NewPast(clone.Held().(value.Container), s.changed)
	p.all, p.elements, was.box = append(p.all, past), p.elements+o.Length(), nil
	s.Undo.OnUndo(func() {
		s.restore(k, was.Key, nil) // first, or the present version would keep each node that Restore copies
		s.epoch++
		was.box = boxed(past.Restore(s.epoch))
		s.restore(k, was.Key, &was)
	})
}

// changed counts a change of an element, in the middle of a command.
func (s *Keyspace) changed() {
	const unknownMemory = 16 << 20
	p, room := &s.Undo.pasts, cmp.Or(s.Eviction.generation(), unknownMemory)/2
	if p.changes++; p.changes*pathBytes < room || p.elements*indexBytes < room {
		return
	}
	p.changes = 0
	for _, past := range p.all {
		past.CatchUp()
	}
	// The command goes on changing the objects that it has, so they are not cloned for the new epoch.
	before := stampOf(s.epoch)
	s.epoch++
	for i := range s.dirty {
		if o := s.dirty[i].object; o.epoch == before {
			o.epoch = stampOf(s.epoch)
			value.Renew(o.Held(), s.epoch)
		}
	}
	if s.Eviction.Copied != nil {
		s.Eviction.Copied()
	}
}

// Leaving returns a copy of o for another key, which will take the place of its present one. It loads nothing.
func (s *Keyspace) Leaving(k *DB, key []byte, o *Object) *Object {
	if o.indexed() {
		o = s.unshare(k, key, o)
	}
	moved := o.CloneUnloaded(s.epoch)
	value.Follow(o.Held(), moved.Held())
	return moved
}
