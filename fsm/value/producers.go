package value

import (
	"fmt"
	"math"
)

// Producers are what a stream remembers of XADD with IDMP: the IDs of the messages that
// each producer has sent, so that one that comes again is not added again. An ID is
// forgotten after Duration, or once its producer has sent MaxSize others. The zero value
// is that of a stream that never had any, and is not encoded.
type Producers struct {
	Duration   int64  // seconds, 0 for a stream without producers
	MaxSize    int    // IDs of a producer
	Added      uint64 // entries that ever came with an ID
	Duplicates uint64 // messages that were not added, as their ID was known

	all   Tree[Name, producer]
	sent  Tree[sending, int64] // the time from which each ages, in milliseconds since 1970
	bytes int
}

// The limits that a stream begins with.
const (
	SentDuration = 100 // seconds
	SentMaxSize  = 100
)

// A producer has its messages by their IDs, and the IDs in the order of their arrival.
type producer struct {
	name    Name
	entries Tree[Name, arrival]
	ids     Tree[arrival, Name]
}

// An arrival is a message's place among those of its producer. Entries usually ascend, and a new
// round starts when one does not. Only the order is encoded, so rounds may differ between nodes.
type arrival struct {
	round uint64
	entry StreamID
}

// Less is the order of arrival.
func (a arrival) Less(b arrival) bool {
	return a.round < b.round || a.round == b.round && a.entry.Less(b.entry)
}

// A sending identifies a message among those of all producers.
type sending struct {
	by Name
	arrival
}

// Less orders messages by their entries, so the oldest comes first.
func (a sending) Less(b sending) bool {
	switch {
	case a.entry != b.entry:
		return a.entry.Less(b.entry)
	case a.by != b.by:
		return a.by < b.by
	}
	return a.round < b.round
}

// Has reports whether there are settings or IDs to keep.
func (p *Producers) Has() bool { return p.Duration > 0 }

// Tracked returns how many producers and IDs are remembered.
func (p *Producers) Tracked() (producers, ids int) { return p.all.n, p.sent.n }

// Live is Tracked without the IDs that have expired and are not forgotten yet. It calls visit
// before it looks at one.
func (p *Producers) Live(now int64, visit func()) (producers, ids int) {
	const many = 10_000 // the IDs of an idle stream have all expired, and are not worth counting
	if p.sent.n > many && p.past(*p.sent.Get(p.sent.Last()), now) {
		return 0, 0
	}
	producers, ids = p.Tracked()
	expired := map[Name]int{}
	p.sent.Each(sending{}, func(m sending, since *int64) bool {
		visit()
		if !p.past(*since, now) {
			return p.past(entryTime(m.entry), now) // it is in its grace period, and later ones may not be
		}
		ids--
		if expired[m.by]++; expired[m.by] == p.all.Get(m.by).ids.n {
			producers--
		}
		return true
	})
	return producers, ids
}

// Each calls f with the messages that have not expired, by producer and then in order of arrival.
func (p *Producers) Each(now int64, f func(by, id Name, entry StreamID)) {
	p.all.Each("", func(by Name, from *producer) bool {
		from.ids.Each(arrival{}, func(a arrival, id *Name) bool {
			if !p.past(*p.sent.Get(sending{by, a}), now) {
				f(by, *id, a.entry)
			}
			return true
		})
		return true
	})
}

// Configure sets the limits, and forgets all IDs if one of them changes.
func (p *Producers) Configure(duration int64, maxSize int) {
	if p.Duration != duration || p.MaxSize != maxSize {
		*p = Producers{Duration: duration, MaxSize: maxSize, Added: p.Added, Duplicates: p.Duplicates}
	}
}

// Entry returns the entry that a message became. Ok is false if the message is not
// known, or is due to be forgotten.
func (p *Producers) Entry(by, id Name, now int64) (entry StreamID, ok bool) {
	if from := p.all.Get(by); from != nil {
		if e := from.entries.Get(id); e != nil && !p.past(*p.sent.Get(sending{by, *e}), now) {
			return e.entry, true
		}
	}
	return entry, false
}

// Oldest returns the ID of a producer's first message, or "".
func (p *Producers) Oldest(by Name) Name {
	from := p.all.Get(by)
	if from == nil {
		return ""
	}
	_, id, _ := from.ids.Seek(arrival{})
	return *id
}

func (p *Producers) past(since, now int64) bool { return since+p.Duration*1000 <= now }

// entryTime returns the time in an entry's ID, capped so that adding a duration cannot overflow.
func entryTime(entry StreamID) int64 { return int64(min(entry.Ms, math.MaxInt64/2)) }

// Due reports whether the oldest ID is due to be forgotten, by Forget.
func (p *Producers) Due(now int64) bool {
	_, since, ok := p.sent.Seek(sending{})
	return ok && p.past(*since, now)
}

// Forget forgets the oldest ID; there must be one.
func (p *Producers) Forget(s *Stream) {
	m, _, _ := p.sent.Seek(sending{})
	p.drop(m, s.epoch)
}

// Note remembers the message that has just become the last entry of s, as data level 3 does: it
// ages from now on, and is the only message of its entry.
func (p *Producers) Note(s *Stream, by, id Name, now int64) {
	last := arrival{entry: s.Last}
	if m, _, ok := p.sent.Seek(sending{arrival: last}); ok && m.entry == s.Last { // XSETID has gone back
		p.drop(m, s.epoch)
	}
	p.makeRoom(by, id, s.epoch)
	p.put(sending{by, last}, id, now, s.epoch)
	p.Added++
}

// gracePeriod is the least time for which a message is remembered, in milliseconds. Redis looks for
// expired ones once a second.
const gracePeriod = 1000

// Record remembers that a message became an entry, which other messages may share. The message ages
// from the time in the entry's ID. The caller counts it in Added.
func (p *Producers) Record(s *Stream, by, id Name, entry StreamID, now int64) {
	p.makeRoom(by, id, s.epoch)
	p.put(p.next(by, entry), id, max(entryTime(entry), now+gracePeriod-p.Duration*1000), s.epoch)
}

// makeRoom forgets an earlier message with the same ID, or the producer's first one if it has too many.
func (p *Producers) makeRoom(by, id Name, epoch uint64) {
	if !p.Has() {
		p.Duration, p.MaxSize = SentDuration, SentMaxSize
	}
	if from := p.all.Get(by); from != nil {
		if old := from.entries.Get(id); old != nil {
			p.drop(sending{by, *old}, epoch)
		} else if from.ids.n >= p.MaxSize {
			first, _, _ := from.ids.Seek(arrival{})
			p.drop(sending{by, first}, epoch)
		}
	}
}

// next returns the place of a message behind the others of its producer.
func (p *Producers) next(by Name, entry StreamID) sending {
	m := sending{by, arrival{entry: entry}}
	if from := p.all.Get(by); from != nil {
		last := from.ids.Last()
		if m.round = last.round; !last.entry.Less(entry) {
			m.round++
		}
	}
	return m
}

func (p *Producers) put(m sending, id Name, since int64, epoch uint64) {
	from := editor(&p.all, epoch).edit(m.by)
	if from == nil {
		editor(&p.all, epoch).put(m.by, producer{name: m.by})
		p.bytes += Overhead + len(m.by)
		from = editor(&p.all, epoch).edit(m.by)
	}
	editor(&from.entries, epoch).put(id, m.arrival)
	editor(&from.ids, epoch).put(m.arrival, id)
	editor(&p.sent, epoch).put(sending{from.name, m.arrival}, since)
	p.bytes += 2*Overhead + len(id)
}

// drop forgets a message, and its producer with the last one.
func (p *Producers) drop(m sending, epoch uint64) {
	editor(&p.sent, epoch).remove(m)
	from := editor(&p.all, epoch).edit(m.by)
	id := *from.ids.Get(m.arrival)
	editor(&from.ids, epoch).remove(m.arrival)
	editor(&from.entries, epoch).remove(id)
	p.bytes -= 2*Overhead + len(id)
	if from.ids.n == 0 {
		editor(&p.all, epoch).remove(m.by)
		p.bytes -= Overhead + len(m.by)
	}
}

// irregular reports whether messages share an entry or arrived out of order, which Note never causes.
func (p *Producers) irregular() (found bool) {
	var before StreamID
	p.sent.Each(sending{}, func(m sending, _ *int64) bool {
		found, before = m.round > 0 || m.entry == before, m.entry
		return !found
	})
	return found
}

// A stream with producers has a kind of its own in the encoding. After the stream and its
// groups, of which there may be none, comes
//
//	duration(v) maxsize(v) added(v) duplicates(v)
//	n(v) { name(s) n(v) { entry(v v) id(s) at(8) } }    by name, then by arrival

// EncodeProducers writes what stands after the groups of a stream that has producers.
func (s *Stream) EncodeProducers(e *Encoder) {
	p := &s.Producers
	e.Uvarint(uint64(p.Duration))
	e.Uvarint(uint64(p.MaxSize))
	e.Uvarint(p.Added)
	e.Uvarint(p.Duplicates)
	e.Uvarint(uint64(p.all.n))
	p.all.Each("", func(name Name, from *producer) bool {
		e.String(string(name))
		e.Uvarint(uint64(from.ids.n))
		from.ids.Each(arrival{}, func(a arrival, id *Name) bool {
			e.streamID(a.entry)
			e.String(string(*id))
			e.Fixed64(uint64(*p.sent.Get(sending{name, a})))
			return true
		})
		return true
	})
}

// DecodeProducedStream reads what Encode, EncodeGroups and EncodeProducers wrote.
func DecodeProducedStream(d *Decoder, epoch uint64) Container {
	s := DecodeStream(d, epoch).(*Stream)
	s.decodeGroups(d)
	p := &s.Producers
	duration, maxSize := d.Uvarint(), d.Uvarint()
	p.Duration, p.MaxSize, p.Added, p.Duplicates = int64(duration), int(maxSize), d.Uvarint(), d.Uvarint()
	if duration == 0 || duration > 1<<32 || maxSize == 0 || maxSize > 1<<32 {
		d.Fail("stream that has no producer after all")
	}
	before := Name("")
	for n := d.Uvarint(); n > 0 && d.Err == nil; n-- {
		name, ids := Name(d.String()), d.Uvarint()
		if !before.Less(name) || ids == 0 || ids > maxSize {
			d.Fail("stream whose producers are not in order")
		}
		for ; ids > 0 && d.Err == nil; ids-- {
			entry, id, at := d.streamID(), Name(d.String()), int64(d.Fixed64())
			// The entry may be past s.Last: XSETID can go back once the entry is trimmed.
			if entry == (StreamID{}) || p.knows(name, id) {
				d.Fail("stream whose messages are not in order")
				break
			}
			p.put(p.next(name, entry), id, at, epoch)
		}
		before = name
	}
	return s
}

func (p *Producers) knows(by, id Name) bool {
	from := p.all.Get(by)
	return from != nil && from.entries.Get(id) != nil
}

// check reports an invariant that does not hold: each message is in all three trees.
func (p *Producers) check(epoch uint64) error {
	if err := editor(&p.all, epoch).check(); err != nil {
		return err
	}
	if err := editor(&p.sent, epoch).check(); err != nil {
		return err
	}
	n, bytes := 0, 0
	var err error
	p.all.Each("", func(name Name, from *producer) bool {
		n += from.ids.n
		bytes += Overhead + len(name)
		if from.ids.n == 0 || from.ids.n > p.MaxSize || from.entries.n != from.ids.n || from.name != name {
			err = fmt.Errorf("producer %q has %d messages and %d entries", name, from.entries.n, from.ids.n)
		}
		from.ids.Each(arrival{}, func(a arrival, id *Name) bool {
			bytes += 2*Overhead + len(*id)
			if e := from.entries.Get(*id); err == nil && (e == nil || *e != a || p.sent.Get(sending{name, a}) == nil) {
				err = fmt.Errorf("entry %v is not that of message %q of %q", a.entry, *id, name)
			}
			return err == nil
		})
		return err == nil
	})
	if err == nil && (n != p.sent.n || bytes != p.bytes) {
		err = fmt.Errorf("%d messages of %d bytes count for %d of %d", n, bytes, p.sent.n, p.bytes)
	}
	return err
}
