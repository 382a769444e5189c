package exec

import (
	"cmp"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// Limits of what is kept. What is popped past them is not kept, and does not return. From level 5 on, a request
// that can wait has them to itself, and they grow with the nodes' memory; see deliveryFits.
const (
	maxDeliveries    = 100_000
	maxDeliveryBytes = 64 << 20 // of elements and keys, with value.Overhead for each element

	// muchDelivered is how many bytes of forgotten pops are worth ending the undo window, which has them.
	muchDelivered = 1 << 20
)

// A Delivery is what a command has popped, on its way to the client.
type Delivery struct {
	Origin Origin // the client's node
	ID     uint64 // given by the origin
	Seq    uint64 // of the batch
	Place  int    // of the reply among those to the batch; -1 for a large write
	DB     int
	Key    string
	Front  bool         // popped from the front of a list
	Elems  []resp.Value // of a list, in the order of the reply
	Items  []value.Item // of a sorted set

	ExpireAt int64 // of the key at the pop, from level 4 on; 0 for none

	To *Destination // of an element that was moved for a waiter; nil for a pop
}

// A Destination is the end of a list to which an element was moved.
type Destination struct {
	Key   string
	Front bool
}

// Deliveries are in the order in which they were applied. Frozen views and savepoints share the
// list: it is appended to, or replaced by another.
type Deliveries struct {
	List []Delivery
	Unconfirmed
}

func (all *Deliveries) keep(p *Delivery, bytes int) {
	all.List = append(all.List, *p)
	all.add(bytes, 1)
}

func (p *Delivery) bytes() int {
	n := len(p.Key) + value.Overhead*(1+len(p.Elems)+len(p.Items))
	for i := range p.Elems {
		n += len(p.Elems[i].Str)
	}
	for i := range p.Items {
		n += len(p.Items[i].Member)
	}
	return n
}

// TrackPop keeps what the running command has popped, if its client's node asked for that. Call it
// before an emptied key is deleted.
func (tx *Tx) TrackPop(key []byte, front bool, elems []resp.Value, items []value.Item) {
	if tx.PopID == 0 || len(elems)+len(items) == 0 {
		return
	}
	p := Delivery{Origin: tx.Origin, ID: tx.PopID, Seq: tx.Seq, Place: tx.Place, DB: tx.DB, Front: front, Elems: elems, Items: items}
	if tx.Has(level.ReturnedDeadlines) {
		p.ExpireAt = tx.Keys().Get(key).ExpireAt()
	}
	all := &tx.st.Deliveries
	if n := len(all.List); n > 0 && all.List[n-1].Key == string(key) {
		p.Key = all.List[n-1].Key
	} else {
		p.Key = string(key)
	}
	if bytes := p.bytes(); tx.deliveryFits(bytes, true) {
		all.keep(&p, bytes)
	}
}

// TrackMove is TrackPop for an element that is moved to another list.
func (tx *Tx) TrackMove(from []byte, front bool, element string, to []byte, toFront bool) {
	if tx.PopID == 0 || tx.InScript {
		return
	}
	all := &tx.st.Deliveries
	before := len(all.List)
	tx.TrackPop(from, front, []resp.Value{resp.Str(element)}, nil)
	if len(all.List) > before {
		all.List[before].To = &Destination{string(to), toFront}
	}
}

// TracksPop reports whether TrackPop would keep a pop from a key. Bytes is called for the size of its elements, and
// loaded says that the request holds them already.
func (tx *Tx) TracksPop(key []byte, loaded bool, bytes func() int) bool {
	if tx.PopID == 0 {
		return false
	}
	size := bytes()
	fits := tx.deliveryFits(len(key)+value.Overhead+size, loaded)
	tx.Took = tx.Took || !fits && size > 0 && !tx.Mixed
	return fits
}

// deliveryFits reports whether one more delivery of so many bytes can be kept. One that shares its strings with the
// reply may have any size, since the limit on the request's memory has allowed that.
func (tx *Tx) deliveryFits(bytes int, loaded bool) bool {
	all, t := &tx.st.Deliveries, &tx.Terms
	pops, bytes := len(all.List)-t.pops, bytes+all.Bytes-t.before.Bytes
	switch {
	case !tx.Has(level.ClientShares):
		return pops < maxDeliveries && bytes <= maxDeliveryBytes
	case pops < maxDeliveries && bytes <= cost.RequestShare.Of(leastMemory): // the usual case, within all that follow
		return true
	case t.Waits && tx.InScript:
		return pops == 0 && loaded || pops < maxDeliveries && bytes <= scriptPopRoom(tx.st)
	case t.Waits:
		return pops < maxDeliveries
	}
	return pops < 2*maxDeliveries && bytes <= 2*popRoom(tx.st)
}

// scriptPopRoom returns the bytes of pops that a script may keep, although it may have let go of their strings.
func scriptPopRoom(s *Store) int { return max(popRoom(s), maxDeliveryBytes) }

// A Listing is the range of a sorted set that a script's last command has returned. The zero value is none.
type Listing struct {
	Key      string
	From, To int
	Cold     value.Listed
}

// Covers reports whether a range of ranks is listed.
func (l *Listing) Covers(key []byte, from, to int) bool {
	return l.From <= from && to <= l.To && l.Key == string(key)
}

// LimitScriptPops is called before each command of a script, which began with so many deliveries. Only its last command may
// exceed scriptPopRoom: another could load as much again.
func (tx *Tx) LimitScriptPops(before int) {
	all := &tx.st.Deliveries
	if len(all.List) != before+1 || all.Bytes <= maxDeliveryBytes || !tx.Terms.Waits || before != tx.Terms.pops {
		return
	}
	if bytes := all.Bytes - tx.Terms.before.Bytes; bytes > scriptPopRoom(tx.st) {
		all.add(bytes, -1)
		all.List[before] = Delivery{}
		all.List, tx.Took = all.List[:before], true
	}
}

// ForgetPops removes the pops for which chosen returns true, and returns how many they were.
func (tx *Tx) ForgetPops(chosen func(*Delivery) bool) int {
	all, before := &tx.st.Deliveries, tx.st.Deliveries.Bytes
	tx.Charge(cost.Times(len(all.List), cost.Element))
	left := make([]Delivery, 0, len(all.List)*5/4) // as many are likely to follow
	for i := range all.List {
		if p := &all.List[i]; chosen(p) {
			all.add(p.bytes(), -1)
		} else {
			left = append(left, *p)
		}
	}
	if before-all.Bytes >= muchDelivered {
		tx.st.Entry.EndsWindow = true
	}
	n := len(all.List) - len(left)
	all.List = left
	return n
}

// ForgetPopsOf forgets what was popped from a database that is flushed.
func (tx *Tx) ForgetPopsOf(db int) { tx.ForgetPopsBetween(db, db+1) }

// ForgetPopsBetween is ForgetPopsOf for the databases from first up to, but without, end.
func (tx *Tx) ForgetPopsBetween(first, end int) {
	tx.ForgetPops(func(p *Delivery) bool { return first <= p.DB && p.DB < end })
	if t := &tx.st.Transit; t.Bytes > 0 {
		tx.st.Keys.Undo.NoteWrite() // the database may be empty
		if first <= t.DB && t.DB < end {
			t.Return(t.Bytes, t.DB)
		}
	}
}

// The ends of keys in the encoding.
const (
	endBack = iota
	endFront
	endNone // of a sorted set

	endExpires = 0x80 // added to the end if a deadline follows
	endMoved   = 0x40 // likewise for a Destination, as its end and its key
)

// Encode writes pops, of which there must be some.
func (all *Deliveries) Encode(e *value.Encoder) {
	e.Uvarint(uint64(len(all.List)))
	for i := range all.List {
		p := &all.List[i]
		e.Fixed64(p.Origin.ID)
		e.Fixed32(p.Origin.Life)
		e.Uvarint(p.ID)
		e.Uvarint(p.Seq)
		e.Uvarint(uint64(p.Place + 1))
		e.Byte(byte(p.DB))
		e.String(p.Key)
		p.encodeEnd(e)
		if p.Items != nil {
			members := value.NewSortedSet(1)
			for _, it := range p.Items {
				members.Insert(it)
			}
			members.Encode(e)
			continue
		}
		e.Uvarint(uint64(len(p.Elems)))
		for _, v := range p.Elems {
			e.String(v.Str)
		}
	}
}

func (p *Delivery) encodeEnd(e *value.Encoder) {
	end := byte(endBack)
	switch {
	case p.Items != nil:
		end = endNone
	case p.Front:
		end = endFront
	}
	if p.ExpireAt != 0 {
		end |= endExpires
	}
	if p.To != nil {
		end |= endMoved
	}
	e.Byte(end)
	if p.ExpireAt != 0 {
		e.Fixed64(uint64(p.ExpireAt))
	}
	if p.To != nil {
		e.Byte(byte(Bool(p.To.Front).Int))
		e.String(p.To.Key)
	}
}

// Decode reads what Encode wrote, for a state at a level. Elements share the strings of the origins' replies again.
func (all *Deliveries) Decode(d *value.Decoder, at uint64, origins map[uint64]LastBatch) {
	known := interner{}
	for _, o := range origins {
		known.add(o.Replies)
	}
	if all.List != nil {
		d.Fail("second list of pops")
	}
	n := d.Uvarint()
	if n == 0 || n > maxDeliveries && !level.ClientShares.On(at) {
		d.Fail("list of pops that is empty or too long")
	}
	for ; n > 0 && d.Err == nil; n-- {
		p := Delivery{Origin: Origin{d.Fixed64(), d.Fixed32()}, ID: d.Uvarint(), Seq: d.Uvarint(), Place: int(d.Uvarint()) - 1, DB: int(d.Byte()), Key: d.String()}
		end := d.Byte()
		if end&endExpires != 0 && level.ReturnedDeadlines.On(at) {
			end &^= endExpires
			if p.ExpireAt = int64(d.Fixed64()); p.ExpireAt <= 0 {
				d.Fail("deadline of a pop that is wrong")
			}
		}
		if end&endMoved != 0 && level.Waiters.On(at) {
			end &^= endMoved
			to := d.Byte()
			p.To = &Destination{d.String(), to == endFront}
			if to > endFront || end > endFront {
				d.Fail("move that is wrong")
			}
		}
		if p.Front = end == endFront; end == endNone {
			members := value.DecodeSortedSet(d, 1).(*value.SortedSet)
			members.Each(0, members.Size(), false, func(it value.Item) {
				it.Member = known.intern(it.Member)
				p.Items = append(p.Items, it)
			})
		} else {
			for n := d.Uvarint(); n > 0 && d.Err == nil; n-- {
				p.Elems = append(p.Elems, resp.Str(known.intern(d.String())))
			}
		}
		if end > endNone || p.ID == 0 || len(p.Elems)+len(p.Items) == 0 {
			d.Fail("pop that is wrong")
		}
		all.keep(&p, p.bytes())
	}
}

// An interner has long strings that are in memory already.
type interner map[string]string

func (known interner) add(values []resp.Value) {
	const long = 512
	for i := range values {
		if s := values[i].Str; len(s) >= long {
			known[s] = s
		}
		known.add(values[i].Elems)
	}
}

func (known interner) intern(s string) string { return cmp.Or(known[s], s) }
