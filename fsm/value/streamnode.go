package value

import (
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/num"
)

// Redis keeps the entries of a stream in nodes, and XTRIM with ~ removes only whole ones.
// There are no nodes here: the first one is computed, as Redis would fill it from the
// first entry on. It is the same as in Redis while all trims have ~ and no entry is
// deleted by XDEL.

const (
	// Redis's defaults of stream-node-max-entries and stream-node-max-bytes.
	nodeEntries = 100
	nodeBytes   = 4096
	// MaxTrimmed is how many entries a trim with ~ and without LIMIT removes at most.
	MaxTrimmed = 100 * nodeEntries
)

// A streamNode is the first node of a stream, as far as it was looked at. The next look
// goes on from there. Appending an entry leaves it valid, since a node is filled in
// order; removing one from the stream resets it.
type streamNode struct {
	first StreamEntry
	last  StreamID
	n     int  // entries
	bytes int  // of its listpack
	full  bool // the next entry begins another
	steps int  // of having looked at it
}

// FirstNode returns how many entries the first node has, and the last ID in it. What is
// charged does not depend on how much was known. If s is the caller's to change, it keeps
// the node for the next call.
func (s *Stream) FirstNode(keep bool, charge func(steps int)) (n int, last StreamID) {
	node := s.node
	node.look(s)
	charge(node.steps) // at once, since nodes that know more or less of it must charge alike
	// Once no more names are compared, the entry is let go, since it may be evicted.
	if node.full || node.bytes >= nodeBytes {
		node.first.Fields = nil
	}
	if keep {
		s.node = node
	}
	return node.n, node.last
}

// NodeFrom is FirstNode for the node that would begin with the first entry at or after an ID.
func (s *Stream) NodeFrom(from StreamID, charge func(steps int)) (n int, last StreamID) {
	var node streamNode
	node.fill(s, from)
	charge(node.steps)
	return node.n, node.last
}

// look makes the node that begins with the first entry of s complete. It counts what a
// look from the start would cost: a node that has restored a snapshot knows nothing yet,
// and must count the same.
func (sn *streamNode) look(s *Stream) {
	if sn.full {
		return
	}
	from, more := StreamID{}, true
	if sn.n > 0 {
		from, more = sn.last.Next()
	}
	if more {
		sn.fill(s, from)
	}
}

// fill adds the entries from an ID on, as far as they fit.
func (sn *streamNode) fill(s *Stream, from StreamID) {
	s.Each(from, MaxStreamID, false, func(e *StreamEntry) bool {
		sn.steps += cost.Element + len(e.Fields)
		if sn.full = !sn.takes(e); !sn.full {
			sn.add(e)
		}
		return !sn.full
	})
}

// takes reports whether Redis would put the entry into this node rather than into a new
// one.
func (sn *streamNode) takes(e *StreamEntry) bool {
	bytes := 0
	for _, f := range e.Fields {
		bytes += len(f)
	}
	return sn.n == 0 || sn.n < nodeEntries && sn.bytes+bytes < nodeBytes
}

// add puts an entry into the node. The names of its fields take room only where they are
// not those of the first entry, which stand ahead of all.
func (sn *streamNode) add(e *StreamEntry) {
	names := len(e.Fields) / 2
	if sn.n == 0 {
		sn.first = *e
		sn.bytes = emptyListpack + 3*listpackInt(0) + listpackInt(int64(names)) // entries, those deleted, an end
		for i := 0; i < len(e.Fields); i += 2 {
			sn.bytes += listpackSize(e.Fields[i])
		}
	}
	parts := 3 + names // flags, and the ID in two
	same := sn.sameNames(e)
	if !same {
		sn.bytes += listpackInt(int64(names))
		parts += 1 + names
	}
	for i, f := range e.Fields {
		if i%2 == 1 || !same {
			sn.bytes += listpackSize(f)
		}
	}
	sn.bytes += listpackInt(0) + listpackInt(int64(e.ID.Ms-sn.first.ID.Ms)) + listpackInt(int64(e.ID.Seq-sn.first.ID.Seq)) + listpackInt(int64(parts))
	sn.n++
	sn.last = e.ID
}

// sameNames reports whether an entry has the names of the first one, in the same order.
func (sn *streamNode) sameNames(e *StreamEntry) bool {
	if len(e.Fields) != len(sn.first.Fields) {
		return false
	}
	for i := 0; i < len(e.Fields); i += 2 {
		if e.Fields[i] != sn.first.Fields[i] {
			return false
		}
	}
	return true
}

// A listpack begins with its size and its number of elements, and ends with a byte.
const emptyListpack = 7 // bytes

// listpackSize returns how many bytes a short element takes in a listpack, Redis's compact
// encoding: its head, itself, and its length behind it.
func listpackSize(s string) int {
	size := len(s) + 1
	if n, ok := num.Parse([]byte(s)); ok {
		size = intSize(n)
	} else if len(s) >= 1<<12 {
		size += 4
	} else if len(s) >= 1<<6 {
		size++
	}
	if size >= 1<<7 {
		return size + 2
	}
	return size + 1
}

// listpackInt returns how many bytes an integer takes in a listpack.
func listpackInt(n int64) int { return intSize(n) + 1 }

// intSize returns how many bytes an integer takes in a listpack without its length.
func intSize(n int64) int {
	switch {
	case n >= 0 && n < 1<<7:
		return 1
	case n >= -1<<12 && n < 1<<12:
		return 2
	case n == int64(int16(n)):
		return 3
	case n >= -1<<23 && n < 1<<23:
		return 4
	case n == int64(int32(n)):
		return 5
	}
	return 9
}
