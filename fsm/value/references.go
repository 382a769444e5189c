package value

import "math"

// A group refers to the entries that it has not acknowledged: those that are pending, and those that
// it was not given yet. An entry can be deleted while groups refer to it.

// Given returns the last ID up to which all groups were given the entries.
func (s *Stream) Given() StreamID {
	least := MaxStreamID
	s.Groups.Each("", func(_ Name, g *Group) bool {
		if g.Last.Less(least) {
			least = g.Last
		}
		return true
	})
	return least
}

// Referenced reports whether a group refers to an ID. There may be no such entry.
func (s *Stream) Referenced(id StreamID) (found bool) {
	s.Groups.Each("", func(_ Name, g *Group) bool {
		found = g.Last.Less(id) || g.Pending.Get(id) != nil
		return !found
	})
	return found
}

// Unreference makes an ID pending in no group. Groups that were not given the entry yet lose it by
// its deletion alone.
func (s *Stream) Unreference(id StreamID) {
	s.Groups.Each("", func(name Name, g *Group) bool {
		if g.Pending.Get(id) != nil {
			s.EditGroup(name).Forget(s, id)
		}
		return true
	})
}

// A Turn is the place of an entry among those that were released in its group, the first being 1.
// The zero Turn is that of an entry that a consumer has.
type Turn uint64

// Less is the order in which the entries were released.
func (t Turn) Less(other Turn) bool { return t < other }

// Releases reports whether a group has released entries.
func (s *Stream) Releases() (found bool) {
	s.Groups.Each("", func(_ Name, g *Group) bool {
		found = g.Released.n > 0
		return !found
	})
	return found
}

// Release makes an entry pending with no consumer, as by XNACK, behind those that were released
// before. It may be pending already. Count is that of its Delivery.
func (g *Group) Release(s *Stream, id StreamID, count int64) {
	if old := g.Pending.Get(id); old != nil {
		g.detach(s, id, old)
	}
	last := Turn(0)
	if g.Released.n > 0 {
		last = g.Released.Last()
	}
	g.release(s, id, Delivery{Count: count, Turn: last + 1})
}

func (g *Group) release(s *Stream, id StreamID, d Delivery) {
	editor(&g.Released, s.epoch).put(d.Turn, id)
	if g.Pending.put(id, d, s.epoch) {
		s.inGroups += 2 * Overhead
	}
}

// detach takes a pending entry from its consumer, or from the released ones.
func (g *Group) detach(s *Stream, id StreamID, d *Delivery) {
	if d.Turn > 0 {
		editor(&g.Released, s.epoch).remove(d.Turn)
		return
	}
	c := editor(&g.Consumers, s.epoch).edit(d.To)
	editor(&c.Pending, s.epoch).remove(id)
}

// Idle returns how many milliseconds ago an entry was delivered. One that was released is free for
// any consumer, as if that were for ever.
func (d *Delivery) Idle(now int64) int64 {
	if d.Turn > 0 {
		return math.MaxInt64
	}
	return now - d.At
}
