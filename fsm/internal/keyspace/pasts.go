package keyspace

import (
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/value"
)

// pasts are what the undo log keeps of large hashes, sets and sorted sets. If a copy of those would not fit, they
// catch up whenever half a generation may have been copied. That differs between nodes, and shows in no result.
type pasts struct {
	all      []*value.Past
	elements int // of their containers
	changes  int // since the last look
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
	p, e := &s.Undo.pasts, &s.Eviction
	if p.changes++; e.Memory == 0 || min(p.changes*pathBytes, p.elements*indexBytes) < e.generation()/2 {
		return
	}
	p.changes = 0
	if z := s.sizes(); z.resident()+p.elements*indexBytes > cost.PinnedShare.Of(e.Memory) || e.tight() {
		s.catchUp()
	}
	if e.Copied != nil {
		e.Copied()
	}
}

func (s *Keyspace) catchUp() {
	for _, past := range s.Undo.pasts.all {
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
