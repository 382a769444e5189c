package fsm

import (
	"encoding/binary"
	"slices"
	"strconv"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// What a client pops is gone from its key before the reply has reached the client. So the
// state keeps the elements until the client's node says that they were delivered. If they
// were not, or the node is lost, they return to the end of the key from which they came.
var undeliveredCode = code{
	"TX|POP":         txPop,
	"TX|DELIVERED":   txDelivered,
	"TX|UNDELIVERED": txUndelivered,
	"TX|LOST":        txLost,
}

// Limits of what is kept. What is popped past them is not kept, and does not return.
const (
	maxDeliveries    = 100_000
	maxDeliveryBytes = 64 << 20 // of elements and keys, with value.Overhead for each element
)

// ErrReturned is the reply to a pop whose elements have returned to their key before the
// client's node asked for the reply.
var ErrReturned = spec.ErrorID("pop-returned").Reply()

// A delivery is what a command has popped, on its way to the client.
type delivery struct {
	origin Origin // the client's node
	id     uint64 // given by the origin
	seq    uint64 // of the batch
	place  int    // of the reply among those to the batch; -1 for a large write
	db     int
	key    string
	front  bool         // popped from the front of a list
	elems  []resp.Value // of a list, in the order of the reply
	items  []value.Item // of a sorted set

	expireAt int64 // of the key at the pop, from level 4 on; 0 for none
}

// deliveries are in the order in which they were applied. Frozen views and savepoints share the
// list: it is appended to, or replaced by another.
type deliveries struct {
	list  []delivery
	bytes int
}

func (p *delivery) bytes() int {
	n := len(p.key) + value.Overhead*(1+len(p.elems)+len(p.items))
	for i := range p.elems {
		n += len(p.elems[i].Str)
	}
	for i := range p.items {
		n += len(p.items[i].Member)
	}
	return n
}

// AddPop is Add for a command that Delivers: what it pops is kept under a number, unless that is 0.
// The origin must not use a number again in the same life. For the reply of a script see OfScript.
func (g *Group) AddPop(number uint64, c *Command, args [][]byte, typed []bool) {
	if number == 0 {
		g.Add(c, args, typed)
		return
	}
	var digits [20]byte
	g.buf = binary.AppendUvarint(g.buf, uint64(PopArgs+len(args)))
	g.addWord("TX|POP")
	g.addWord(string(strconv.AppendUint(digits[:0], number, 10)))
	g.addWord(c.Name)
	g.addArguments(args, nil)
}

// PopArgs is how many arguments AddPop puts before those of a command.
const PopArgs = 2

func txPop(tx *Tx, args [][]byte) resp.Value {
	id, ok := num.Parse(args[1])
	c := tx.st.previousPop
	if c == nil || c.Name != string(args[2]) {
		c = findRow(string(args[2]))
		tx.st.previousPop = c
	}
	if !ok || id <= 0 || c == nil || !Delivers(c) || !c.ArityOK(len(args)-2) {
		return errs.Syntax
	}
	tx.number, tx.mixed = uint64(id), false
	defer func() { tx.number = 0 }()
	if c.Pops {
		return tx.call(c, args[2:])
	}
	before := tx.st.deliveries
	v := c.Run(tx, args[2:])
	kept := len(tx.st.deliveries.list) > len(before.list) && !tx.mixed && tx.shows(v, tx.st.deliveries.list[len(before.list):])
	if !kept {
		tx.st.deliveries = before
	}
	return resp.List(truth(kept), v)
}

// Delivers reports whether AddPop may wrap a command: it pops, or runs a script, which may pop.
func Delivers(c *Command) bool { return c.Pops || RunsScript(c) || c.Name == "TX|AS" }

// OfScript returns the reply of a script that AddPop wrapped, and whether what it has popped is
// kept. Only a script that does nothing but remove elements, and replies with them, is like a
// pop. Others keep books of their own.
func OfScript(v resp.Value) (reply resp.Value, kept bool) {
	if len(v.Elems) != 2 {
		return v, false
	}
	return v.Elems[1], v.Elems[0].Int == 1
}

// removes reports whether a command does nothing but remove elements of lists or sorted sets,
// which deliver is told of.
func removes(c *Command) bool {
	return c.Pops || c.Role == spec.RemovesMembers
}

// shows reports whether a reply has all that was popped.
func (tx *Tx) shows(v resp.Value, popped []delivery) bool {
	texts := map[string]bool{}
	tx.texts(v, texts)
	for i := range popped {
		p := &popped[i]
		tx.Charge(cost.Times(len(p.elems)+len(p.items), cost.Lookup))
		for _, e := range p.elems {
			if !texts[e.Str] {
				return false
			}
		}
		for _, it := range p.items {
			if !texts[it.Member] {
				return false
			}
		}
	}
	return true
}

// texts adds the strings of a reply to found.
func (tx *Tx) texts(v resp.Value, found map[string]bool) {
	tx.Charge(cost.Insert + cost.Read(len(v.Str)))
	found[v.Str] = true
	for _, e := range v.Elems {
		tx.texts(e, found)
	}
}

// deliver keeps what the running command has popped, if its client's node asked for that. Call it
// before an emptied key is deleted.
func (tx *Tx) deliver(key []byte, front bool, elems []resp.Value, items []value.Item) {
	if tx.number == 0 || len(elems)+len(items) == 0 {
		return
	}
	p := delivery{origin: tx.batch.Origin, id: tx.number, seq: tx.batch.Seq, place: tx.place, db: tx.db, front: front, elems: elems, items: items}
	if tx.Has(level.ReturnedDeadlines) {
		p.expireAt = tx.keys().Get(key).ExpireAt()
	}
	all := &tx.st.deliveries
	if n := len(all.list); n > 0 && all.list[n-1].key == string(key) {
		p.key = all.list[n-1].key
	} else {
		p.key = string(key)
	}
	if bytes := p.bytes(); all.fits(bytes) {
		all.list, all.bytes = append(all.list, p), all.bytes+bytes
	}
}

// delivers reports whether deliver would keep a range of a sorted set, so that it is worth loading.
func (tx *Tx) delivers(key []byte, z *value.SortedSet, from, to int) bool {
	return tx.number != 0 && tx.st.deliveries.fits(len(key)+value.Overhead+z.RangeBytes(from, to))
}

// fits reports whether one more delivery of so many bytes can be kept.
func (all *deliveries) fits(bytes int) bool {
	return len(all.list) < maxDeliveries && all.bytes+bytes <= maxDeliveryBytes
}

// forget removes the pops for which chosen returns true, and returns how many they were.
func (tx *Tx) forget(chosen func(*delivery) bool) int {
	all := &tx.st.deliveries
	tx.Charge(cost.Times(len(all.list), cost.Element))
	left := make([]delivery, 0, len(all.list)*5/4) // as many are likely to follow
	for i := range all.list {
		if p := &all.list[i]; chosen(p) {
			all.bytes -= p.bytes()
		} else {
			left = append(left, *p)
		}
	}
	n := len(all.list) - len(left)
	all.list = left
	return n
}

// take is forget, and returns the pops.
func (tx *Tx) take(chosen func(*delivery) bool) (taken []delivery) {
	tx.forget(func(p *delivery) bool {
		if !chosen(p) {
			return false
		}
		taken = append(taken, *p)
		return true
	})
	return taken
}

// numbered chooses the pops of the batch's origin that have the numbers in args.
func (tx *Tx) numbered(args [][]byte) func(*delivery) bool {
	tx.Charge(cost.Times(len(args), cost.Element))
	ids := make([]int64, 0, len(args))
	for _, arg := range args {
		id, _ := num.Parse(arg)
		ids = append(ids, id)
	}
	slices.Sort(ids)
	at := 0
	return func(p *delivery) bool {
		at++ // a pipeline's pops follow one another
		found := at < len(ids) && ids[at] == int64(p.id)
		if !found {
			at, found = slices.BinarySearch(ids, int64(p.id))
		}
		return found && p.origin == tx.batch.Origin
	}
}

// txDelivered forgets pops whose clients have the reply.
func txDelivered(tx *Tx, args [][]byte) resp.Value {
	return resp.Int(int64(tx.forget(tx.numbered(args[1:]))))
}

// txUndelivered returns the elements of pops whose clients never got the reply. Its reply
// is that of giveBack.
func txUndelivered(tx *Tx, args [][]byte) resp.Value {
	return tx.giveBack(tx.take(tx.numbered(args[1:])))
}

// txLost returns the elements of all pops that an origin made up to a life. If it lives after
// all, and asks for the replies, it must not deliver them. Args are its ID and life.
func txLost(tx *Tx, args [][]byte) resp.Value {
	id, err := strconv.ParseUint(string(args[1]), 10, 64)
	life, err2 := strconv.ParseUint(string(args[2]), 10, 32)
	if err != nil || err2 != nil {
		return errs.Syntax
	}
	lost := tx.take(func(p *delivery) bool { return p.origin.ID == id && p.origin.Life <= uint32(life) })
	tx.st.recall(id, lost)
	return tx.giveBack(lost)
}

// recall replaces the kept replies to pops whose elements return.
func (s *State) recall(id uint64, lost []delivery) {
	was := s.origins[id]
	o := was
	o.replies = slices.Clone(was.replies)
	recalled := false
	for i := range lost {
		if p := &lost[i]; p.origin.Life == o.life && p.seq == o.seq && p.place >= 0 && p.place < len(o.replies) {
			o.replies[p.place], recalled = ErrReturned, true
		}
	}
	if recalled {
		s.keys.Undo.OnUndo(func() { s.origins[id] = was })
		s.origins[id] = o
	}
}

// giveBack returns elements to the ends from which they came, the last ones first, so that
// their order is what it was. The reply has how many returned, and how many could not, since
// their key holds another type by now. Clients that wait get them as after a push. The work is
// bounded by what is kept, and must not be refused: nobody would ask again.
//
// A key that has to be created again gets the deadline that it had. One that exists keeps its own.
func (tx *Tx) giveBack(back []delivery) resp.Value {
	db, meter := tx.db, tx.Meter
	tx.Meter = cost.Unlimited()
	defer func() { tx.db, tx.Meter = db, meter }()
	returned, refused := 0, 0
	for i := len(back) - 1; i >= 0; i-- {
		p := &back[i]
		n := len(p.elems) + len(p.items)
		tx.db = p.db
		key := []byte(p.key)
		recreates := p.expireAt != 0 && tx.get(key) == nil
		if recreates && p.expireAt <= tx.now {
			continue // they would have expired with their key
		}
		if fail := tx.putBack(p); fail.IsError() {
			refused += n
			continue
		}
		if returned += n; recreates {
			tx.expire(key, p.expireAt)
			tx.emit("PEXPIREAT", key, p.expireAt)
		}
	}
	return resp.List(resp.Int(int64(returned)), resp.Int(int64(refused)))
}

// putBack returns the elements of one pop. A member that was added again keeps its new score.
func (tx *Tx) putBack(p *delivery) resp.Value {
	key := []byte(p.key)
	if p.items == nil {
		l, fail := change[*value.List](tx, key, keyspace.List)
		if fail.IsError() {
			return fail
		}
		for _, e := range slices.Backward(p.elems) {
			l.Push(e.Str, p.front)
			tx.emitPush(key, e.Str, p.front)
		}
		tx.notify(notify.List, pushed(p.front), key)
		return resp.Nil
	}
	z, fail := change[*value.SortedSet](tx, key, keyspace.ZSet)
	if fail.IsError() {
		return fail
	}
	for _, it := range p.items {
		if _, exists := z.Score(it.Member); !exists {
			z.Insert(it)
			tx.emit("ZADD", key, resp.AppendFloat(nil, it.Score), it.Member)
		}
	}
	tx.notify(notify.ZSet, "zadd", key)
	return resp.Nil
}

// forgetDeliveries forgets what was popped from a database that is flushed.
func (tx *Tx) forgetDeliveries(db int) { tx.forget(func(p *delivery) bool { return p.db == db }) }

// Undelivered returns the origins that have popped elements which may not have been delivered.
func (s *State) Undelivered() (found []Origin) {
	for i := range s.deliveries.list {
		if o := s.deliveries.list[i].origin; !slices.Contains(found, o) {
			found = append(found, o)
		}
	}
	return found
}

// The ends of keys in the encoding.
const (
	endBack = iota
	endFront
	endNone // of a sorted set

	endExpires = 0x80 // added to the end if a deadline follows
)

func encodeDeliveries(e *value.Encoder, f *Frozen) {
	e.Uvarint(uint64(len(f.deliveries.list)))
	for i := range f.deliveries.list {
		p := &f.deliveries.list[i]
		e.Fixed64(p.origin.ID)
		e.Fixed32(p.origin.Life)
		e.Uvarint(p.id)
		e.Uvarint(p.seq)
		e.Uvarint(uint64(p.place + 1))
		e.Byte(byte(p.db))
		e.String(p.key)
		p.encodeEnd(e)
		if p.items != nil {
			members := value.NewSortedSet(1)
			for _, it := range p.items {
				members.Insert(it)
			}
			members.Encode(e)
			continue
		}
		e.Uvarint(uint64(len(p.elems)))
		for _, v := range p.elems {
			e.String(v.Str)
		}
	}
}

func (p *delivery) encodeEnd(e *value.Encoder) {
	end := byte(endBack)
	switch {
	case p.items != nil:
		end = endNone
	case p.front:
		end = endFront
	}
	if p.expireAt == 0 {
		e.Byte(end)
		return
	}
	e.Byte(end | endExpires)
	e.Fixed64(uint64(p.expireAt))
}

func decodeDeliveries(d *value.Decoder, s *State) {
	if s.deliveries.list != nil {
		d.Fail("second list of pops")
	}
	n := d.Uvarint()
	if n == 0 || n > maxDeliveries {
		d.Fail("list of pops that is empty or too long")
	}
	for ; n > 0 && d.Err == nil; n-- {
		p := delivery{origin: Origin{d.Fixed64(), d.Fixed32()}, id: d.Uvarint(), seq: d.Uvarint(), place: int(d.Uvarint()) - 1, db: int(d.Byte()), key: d.String()}
		end := d.Byte()
		if end&endExpires != 0 && level.ReturnedDeadlines.On(s.level) {
			end &^= endExpires
			if p.expireAt = int64(d.Fixed64()); p.expireAt <= 0 {
				d.Fail("deadline of a pop that is wrong")
			}
		}
		if p.front = end == endFront; end == endNone {
			members := value.DecodeSortedSet(d, 1).(*value.SortedSet)
			members.Each(0, members.Size(), false, func(it value.Item) { p.items = append(p.items, it) })
		} else {
			for n := d.Uvarint(); n > 0 && d.Err == nil; n-- {
				p.elems = append(p.elems, resp.Str(d.String()))
			}
		}
		if end > endNone || p.db >= keyspace.Databases || p.id == 0 || len(p.elems)+len(p.items) == 0 {
			d.Fail("pop that is wrong")
		}
		s.deliveries.list, s.deliveries.bytes = append(s.deliveries.list, p), s.deliveries.bytes+p.bytes()
	}
}
