package value

import "math"

// Entries are not numbered, so a group counts those that it reads. The count is only exact while no
// entry ahead of the group is removed. Otherwise it is derived from the ends of the stream, if possible.

// Advance notes that the entry after g.Last was delivered.
func (g *Group) Advance(s *Stream, id StreamID) {
	switch {
	case g.Read != UnknownRead && !g.Last.Less(s.first()) && !s.deletedFrom(g.Last):
		if g.Read < math.MaxInt64 {
			g.Read++
		}
	case s.Added > 0:
		g.Read = s.position(id)
	}
	g.Last = id
}

// Unread returns the group's lag, the number of entries that it has yet to read, if that is known.
// It is never negative, even if a client has set a count that is too high.
func (g *Group) Unread(s *Stream) (n int64, ok bool) {
	if first := s.first(); s.n == 0 || g.Last.Less(first) && s.Deleted.Less(first) {
		return int64(s.n), true
	}
	read := g.Read
	if read == UnknownRead || s.deletedFrom(g.Last) {
		read = s.position(g.Last)
	}
	return max(0, int64(s.Added)-read), read != UnknownRead
}

// deletedFrom reports whether id or a later entry may have been deleted other than by trimming.
func (s *Stream) deletedFrom(id StreamID) bool {
	return s.Deleted != (StreamID{}) && !s.Deleted.Less(id)
}

// position is ordinal for a stream with entries. It is unknown before a deleted entry.
func (s *Stream) position(id StreamID) int64 {
	if id != (StreamID{}) && id.Less(s.Deleted) {
		return UnknownRead
	}
	return s.ordinal(id)
}
