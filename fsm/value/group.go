package value

import (
	"fmt"
	"math"

	"github.com/trivetdb/trivet/fsm/cost"
)

// A Group is a consumer group: how far a stream was delivered to its consumers, and which
// entries they have not acknowledged. Those are pending: the group has them by ID, and
// each consumer has the IDs of its own. Assign, Release, Forget and RemoveConsumer keep
// the two equal, so that both a look at one entry (XACK) and at all of a consumer
// (XREADGROUP with an ID) cost little.
type Group struct {
	Last      StreamID // entries up to it were delivered
	Read      int64    // how many of all ever added those are, or UnknownRead
	Pending   PendingList
	Consumers Tree[Name, Consumer]
	Released  Tree[Turn, StreamID] // what is pending with no consumer
}

// A Delivery is an entry that a consumer has not acknowledged. The entry itself
// may have been deleted.
type Delivery struct {
	To    Name
	At    int64 // milliseconds since 1970
	Count int64 // of deliveries
	Turn  Turn  // if it was released; To and At are zero then

	Order   uint32 // among the deliveries with the same At; equal ones go by ID
	skipped bool   // see Group.Skip
}

// Again counts one more delivery.
func (d *Delivery) Again() {
	if d.Count < math.MaxInt64 {
		d.Count++
	}
}

// A Consumer is one of a group's consumers. Times are in milliseconds since 1970.
type Consumer struct {
	Seen    int64 // when it last asked for something
	Active  int64 // when it last got something, -1 for never
	Pending Tree[StreamID, struct{}]
}

// ConsumerLook is the steps of finding a group and a consumer by their names.
const ConsumerLook = 4 * cost.Lookup

// UnknownRead is Group.Read where it is not known.
const UnknownRead = -1

// Group returns a group to look at, or nil.
func (s *Stream) Group(name []byte) *Group { return s.Groups.Get(Name(name)) }

// EditGroup returns a group to be changed, or nil; it is good until one is added or
// removed. What changes a group takes its stream, too, which counts the bytes.
func (s *Stream) EditGroup(name Name) *Group { return editor(&s.Groups, s.epoch).edit(name) }

// AddGroup adds a group without consumers, which has a new name.
func (s *Stream) AddGroup(name Name, g Group) {
	editor(&s.Groups, s.epoch).put(name, g)
	s.inGroups += g.bytes(name)
}

// RemoveGroup removes a group, which must be there. What it has goes with it, at no
// cost.
func (s *Stream) RemoveGroup(name Name) {
	s.inGroups -= s.Groups.Get(name).bytes(name)
	editor(&s.Groups, s.epoch).remove(name)
}

// bytes estimates the memory that a group of a name takes.
func (g *Group) bytes(name Name) int {
	return len(name) + (1+g.Consumers.n+2*g.Pending.n)*Overhead
}

// EditConsumer returns a consumer to be changed, good until one is added or removed. It
// makes one that was seen now where there is none.
func (g *Group) EditConsumer(s *Stream, name Name, now int64) (c *Consumer, made bool) {
	if c = editor(&g.Consumers, s.epoch).edit(name); c != nil {
		return c, false
	}
	editor(&g.Consumers, s.epoch).put(name, Consumer{Seen: now, Active: -1})
	s.inGroups += Overhead
	return editor(&g.Consumers, s.epoch).edit(name), true
}

// RemoveConsumer removes a consumer, and returns how many entries it had pending.
func (g *Group) RemoveConsumer(s *Stream, name Name) int {
	c := g.Consumers.Get(name)
	if c == nil {
		return 0
	}
	c.Pending.Each(StreamID{}, func(id StreamID, _ *struct{}) bool {
		return g.Pending.remove(id, s.epoch)
	})
	n := c.Pending.n
	s.inGroups -= (1 + 2*n) * Overhead
	editor(&g.Consumers, s.epoch).remove(name)
	return n
}

// Assign makes an entry pending with a consumer, which must be there. An entry that
// another consumer has pending is taken from it, as by XCLAIM; so is a released one.
func (g *Group) Assign(s *Stream, id StreamID, d Delivery) {
	d.Turn, d.skipped = 0, false
	old := g.Pending.Get(id)
	if old == nil || old.To != d.To || old.Turn > 0 {
		if old != nil {
			g.detach(s, id, old)
		}
		c := editor(&g.Consumers, s.epoch).edit(d.To)
		editor(&c.Pending, s.epoch).put(id, struct{}{})
	}
	if g.Pending.put(id, d, s.epoch) {
		s.inGroups += 2 * Overhead
	}
}

// Forget makes an entry no longer pending, as it was acknowledged or deleted. It reports
// whether it was pending.
func (g *Group) Forget(s *Stream, id StreamID) bool {
	d := g.Pending.Get(id)
	if d == nil {
		return false
	}
	s.inGroups -= 2 * Overhead
	g.detach(s, id, d)
	return g.Pending.remove(id, s.epoch)
}

// first returns the ID of the first entry, 0-0 where there is none.
func (s *Stream) first() StreamID {
	if s.n == 0 {
		return StreamID{}
	}
	return s.Edge(false).ID
}

// holesPast reports whether entries past id may have been deleted one by one, so that
// numbers of entries do not tell how many were passed over. The greatest deleted ID is
// all that is known of deletions, as in Redis.
func (s *Stream) holesPast(id StreamID) bool {
	return s.n > 0 && s.Deleted != (StreamID{}) && !s.Deleted.Less(s.first()) && !s.Deleted.Less(id)
}

// ordinal returns how many entries there ever were up to id, or UnknownRead.
//
// Entries are not numbered. The ordinal follows from Added and from how many are left,
// but only at the ends of the stream: for the last ID, for the first entry and for what
// is ahead of it, and only if nothing was deleted in between.
func (s *Stream) ordinal(id StreamID) int64 {
	first := s.first()
	switch {
	case s.Added == 0:
		return 0
	case s.n == 0 && !s.Last.Less(id), id == s.Last:
		return int64(s.Added)
	case s.Last.Less(id):
		return UnknownRead
	case s.Deleted != (StreamID{}) && !s.Deleted.Less(first):
		return UnknownRead
	case id.Less(first):
		return int64(s.Added) - int64(s.n)
	case id == first:
		return int64(s.Added) - int64(s.n) + 1
	}
	return UnknownRead
}

// Pass notes that an entry was delivered, and does nothing unless it is past Last. Read
// counts on by one as long as that is exact, and is else computed again from the ID. This is
// how data levels up to 3 count, which miss entries that were trimmed unread; see Advance.
func (g *Group) Pass(s *Stream, id StreamID) {
	switch {
	case !g.Last.Less(id):
		return
	case g.Read != UnknownRead && !s.holesPast(id):
		if g.Read < math.MaxInt64 {
			g.Read++
		}
	case s.Added > 0:
		g.Read = s.ordinal(id)
	}
	g.Last = id
}

// Lag returns how many entries were not delivered yet, if that is known. That is XINFO's
// lag: the entries ever added less those read. Clients see null where a deletion has made
// it unknown. Like Pass, it is for data levels up to 3; see Unread.
func (g *Group) Lag(s *Stream) (n int64, ok bool) {
	read := g.Read
	if s.Added == 0 {
		return 0, true
	}
	if read == UnknownRead || s.holesPast(g.Last) {
		read = s.ordinal(g.Last)
	}
	return int64(s.Added) - read, read != UnknownRead
}

// A stream with groups has a kind of its own in the encoding, so that a version
// that knows of none stops at it. After the stream comes
//
//	n(v) { name(s) last(v v) read+1(v) consumers pending }    groups by name
//	consumers: n(v) { name(s) seen(8) active(8) }             by name
//	pending:   n(v) { id(v v) consumer(v) at(8) count(v) }    by ID
//
// with a consumer by its place among those of the group. A released entry has the place
// behind the last consumer, and its turn as at. From data level 4 on, the consumer may be
// preceded by the place after that and by 2*order+skipped(v), unless both are zero.

// EncodeGroups writes what stands after a stream that has groups.
func (s *Stream) EncodeGroups(e *Encoder) {
	e.Uvarint(uint64(s.Groups.n))
	s.Groups.Each("", func(name Name, g *Group) bool {
		e.String(string(name))
		e.streamID(g.Last)
		e.Uvarint(uint64(g.Read) + 1)
		g.encode(e)
		return true
	})
}

// encode writes the consumers and what is pending.
func (g *Group) encode(e *Encoder) {
	places := make(map[Name]uint64, g.Consumers.n)
	e.Uvarint(uint64(g.Consumers.n))
	g.Consumers.Each("", func(name Name, c *Consumer) bool {
		places[name] = uint64(len(places))
		e.String(string(name))
		e.Fixed64(uint64(c.Seen))
		e.Fixed64(uint64(c.Active))
		return true
	})
	e.Uvarint(uint64(g.Pending.n))
	g.Pending.Each(StreamID{}, func(id StreamID, d *Delivery) bool {
		e.streamID(id)
		to, at := places[d.To], uint64(d.At)
		if d.Turn > 0 {
			to, at = uint64(len(places)), uint64(d.Turn)
		}
		if extra := d.extra(); extra != 0 {
			e.Uvarint(uint64(len(places)) + 1)
			e.Uvarint(extra)
		}
		e.Uvarint(to)
		e.Fixed64(at)
		e.Uvarint(uint64(d.Count))
		return true
	})
}

// extra returns what a delivery has beyond data level 3, as it is encoded.
func (d *Delivery) extra() uint64 {
	if d.skipped {
		return 2*uint64(d.Order) + 1
	}
	return 2 * uint64(d.Order)
}

// Extended reports whether the stream has state that data level 3 cannot encode. It is only exact
// right after decoding.
func (s *Stream) Extended() (found bool) {
	s.Groups.Each("", func(_ Name, g *Group) bool {
		g.Pending.Each(StreamID{}, func(_ StreamID, d *Delivery) bool {
			found = d.extra() != 0
			return !found
		})
		return !found
	})
	return found || s.Producers.irregular()
}

// DecodeGroupedStream reads what Encode and then EncodeGroups wrote.
func DecodeGroupedStream(d *Decoder, epoch uint64) Container {
	s := DecodeStream(d, epoch).(*Stream)
	if s.decodeGroups(d); s.Groups.n == 0 {
		d.Fail("stream that has no group after all")
	}
	return s
}

func (s *Stream) decodeGroups(d *Decoder) {
	n := d.Uvarint()
	before := Name("")
	for i := n; i > 0 && d.Err == nil; i-- {
		name, last, read := Name(d.String()), d.streamID(), int64(d.Uvarint()-1)
		if i < n && !before.Less(name) || read < UnknownRead {
			d.Fail("stream whose groups are not in order")
			break
		}
		s.AddGroup(name, Group{Last: last, Read: read})
		s.EditGroup(name).decode(d, s)
		before = name
	}
}

// decode fills a group that was just added to s. Assign finds the consumers by name, so
// they come first.
func (g *Group) decode(d *Decoder, s *Stream) {
	var names []Name
	for n := d.Uvarint(); n > 0 && d.Err == nil; n-- {
		name, seen, active := Name(d.String()), int64(d.Fixed64()), int64(d.Fixed64())
		if len(names) > 0 && !names[len(names)-1].Less(name) {
			d.Fail("stream whose consumers are not in order")
		}
		names = append(names, name)
		c, _ := g.EditConsumer(s, name, seen)
		c.Active = active
	}
	before := StreamID{}
	n := d.Uvarint()
	for i := n; i > 0 && d.Err == nil; i-- {
		id, to, extra := d.streamID(), d.Uvarint(), uint64(0)
		if to == uint64(len(names))+1 {
			if extra, to = d.Uvarint(), d.Uvarint(); extra == 0 || extra/2 > math.MaxUint32 {
				d.Fail("stream whose pending entries are not in order")
			}
		}
		at, count := d.Fixed64(), int64(d.Uvarint())
		released := to == uint64(len(names))
		wrong := released && (extra > 1 || at == 0 || at > math.MaxInt64 || g.Released.Get(Turn(at)) != nil)
		if i < n && !before.Less(id) || to > uint64(len(names)) || count < 0 || wrong {
			d.Fail("stream whose pending entries are not in order")
			return
		}
		if released {
			g.release(s, id, Delivery{Count: count, Turn: Turn(at)})
		} else {
			g.Assign(s, id, Delivery{To: names[to], At: int64(at), Count: count, Order: uint32(extra / 2)})
		}
		if extra%2 == 1 {
			g.Skip(s, id, true)
		}
		before = id
	}
}

// checkGroups is the part of Check for groups.
func (s *Stream) checkGroups() error {
	err := editor(&s.Groups, s.epoch).check()
	sum := 0
	s.Groups.Each("", func(name Name, g *Group) bool {
		sum += g.bytes(name)
		if err == nil {
			if err = g.check(s.epoch); err != nil {
				err = fmt.Errorf("group %q: %w", name, err)
			}
		}
		return err == nil
	})
	if err == nil && sum != s.inGroups {
		err = fmt.Errorf("groups of %d bytes count for %d", sum, s.inGroups)
	}
	return err
}

// check reports an invariant that does not hold: in particular, what is pending with the
// group is pending with exactly one consumer, or released.
func (g *Group) check(epoch uint64) error {
	if g.Read < UnknownRead {
		return fmt.Errorf("%d entries were read", g.Read)
	}
	if err := g.Pending.check(epoch); err != nil {
		return err
	}
	if err := editor(&g.Consumers, epoch).check(); err != nil {
		return err
	}
	if err := editor(&g.Released, epoch).check(); err != nil {
		return err
	}
	n := g.Released.n
	var err error
	g.Released.Each(0, func(t Turn, id *StreamID) bool {
		if d := g.Pending.Get(*id); d == nil || d.Turn != t || d.To != "" || d.At != 0 {
			err = fmt.Errorf("entry %v is not pending as released", *id)
		}
		return err == nil
	})
	if err != nil {
		return err
	}
	g.Consumers.Each("", func(name Name, c *Consumer) bool {
		n += c.Pending.n
		if err = editor(&c.Pending, epoch).check(); err != nil {
			return false
		}
		c.Pending.Each(StreamID{}, func(id StreamID, _ *struct{}) bool {
			if d := g.Pending.Get(id); d == nil || d.To != name || d.Turn > 0 || d.Count < 0 {
				err = fmt.Errorf("entry %v is not pending with consumer %q alone", id, name)
			}
			return err == nil
		})
		return err == nil
	})
	if err == nil && n != g.Pending.n {
		err = fmt.Errorf("%d entries are pending with consumers or released, %d in all", n, g.Pending.n)
	}
	return err
}
