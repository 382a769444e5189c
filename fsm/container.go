package fsm

import (
	"fmt"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// A containerKind is how to make a container, and its name for TYPE. Create is nil for a
// kind that exists only in the encoding.
type containerKind struct {
	name   string
	create func(epoch uint64) value.Container
	// decode reads what Encode wrote, and calls d.Fail for anything else.
	decode func(d *value.Decoder, epoch uint64) value.Container
}

// containerKinds has a row for each kind past kindClassic.
var containerKinds = map[kind]containerKind{
	kindList:   {"list", func(epoch uint64) value.Container { return value.NewList(epoch) }, value.DecodeList},
	kindHash:   {"hash", func(epoch uint64) value.Container { return value.NewHash(epoch) }, value.DecodeHash},
	kindSet:    {"set", func(epoch uint64) value.Container { return value.NewSet(epoch) }, value.DecodeSet},
	kindZSet:   {"zset", func(epoch uint64) value.Container { return value.NewSortedSet(epoch) }, value.DecodeSortedSet},
	kindStream: {"stream", func(epoch uint64) value.Container { return value.NewStream(epoch) }, value.DecodeStream},

	kindGroupedStream:  {"stream", nil, value.DecodeGroupedStream},
	kindExpiringHash:   {"hash", nil, value.DecodeExpiringHash},
	kindProducedStream: {"stream", nil, value.DecodeProducedStream},
}

// view returns the container of kind k at a key, or the zero C if there is none. If the
// key holds another type, fail is the WRONGTYPE error. The container must not
// be changed: a frozen view may share it.
func view[C value.Container](tx *Tx, key []byte, k kind) (c C, ok bool, fail resp.Value) {
	o := tx.get(key)
	switch {
	case o == nil || o.kind != k && tx.holdsNone(o, k):
		return c, false, resp.Nil
	case o.kind != k:
		return c, false, errWrongType
	}
	return o.val().(C), true, resp.Nil
}

// change returns the container of kind k at a key for changing, and creates it if needed.
// The caller must leave an element in it or call dropEmpty.
//
// The key counts as changed from then on, also for WATCH and client-side caching. So
// commands look with view first, charge for the work, and call change only when there is
// something to change.
func change[C value.Container](tx *Tx, key []byte, k kind) (c C, fail resp.Value) {
	o := tx.get(key)
	switch {
	case o == nil || o.kind != k && tx.holdsNone(o, k):
		o = tx.begin(key, o, k)
	case o.kind != k:
		return c, errWrongType
	default:
		o = tx.edit(key, o)
	}
	return o.val().(C), resp.Nil
}

// begin creates an empty container at a key. The key is missing, or holds o, an empty
// value of simpledb, whose deadline is kept.
func (tx *Tx) begin(key []byte, o *object, k kind) *object {
	made := &object{kind: k, box: boxed(containerKinds[k].create(tx.st.epoch))}
	if o != nil {
		made.due = o.due
	}
	return tx.put(key, made)
}

// dropEmpty deletes the key if its container is empty.
func (tx *Tx) dropEmpty(key []byte) {
	if o := tx.get(key); o != nil {
		if c, ok := o.val().(value.Container); ok && c.Size() == 0 {
			tx.remove(key)
			tx.notifyDeleted(key)
		}
	}
}

// checkContainer is the part of Check for values.
func checkContainer(o *object) error {
	if l, ok := o.val().(*value.LongString); ok {
		if o.kind != kindString || o.str != "" {
			return fmt.Errorf("a long string beside something else")
		}
		return l.Check()
	}
	k, ok := containerKinds[o.kind]
	if !ok {
		return nil
	}
	c, ok := o.val().(value.Container)
	switch {
	case !ok:
		return fmt.Errorf("a %s without a value", k.name)
	case c.Size() == 0 && k.name != "stream":
		return fmt.Errorf("an empty %s", k.name)
	}
	return c.Check()
}

// text returns the string in o, which may be nil for an empty one.
func (o *object) text() value.Text {
	if o == nil {
		return value.Text{}
	}
	if l, ok := o.val().(*value.LongString); ok {
		return l.Text()
	}
	return value.TextOf(o.str)
}

// setText stores a string in o, which own or edit has returned.
func (o *object) setText(s string) { o.str, o.box, o.kind = s, nil, kindString }

// flat returns the bytes of a text from one offset to another as a Go string. For a long
// text it always charges for a copy, since the cost must depend on the value alone, not on
// how this node stores it.
func (tx *Tx) flat(t value.Text, from, to int) string {
	if t.Len() >= value.LongFrom {
		tx.charge(cost.Made(to - from))
	}
	return t.Cut(from, to)
}

// textAt returns the string at a key, empty if there is none.
func textAt(tx *Tx, key []byte) (t value.Text, exists bool, fail resp.Value) {
	o := tx.get(key)
	if !isString(o) {
		return value.Text{}, true, errWrongType
	}
	return o.text(), o != nil, resp.Nil
}

// putText stores s at a key and keeps the deadline.
func (tx *Tx) putText(key []byte, s string) {
	o := tx.get(key)
	if o == nil {
		tx.put(key, &object{str: s})
		return
	}
	tx.edit(key, o).setText(s)
}

// patch overwrites a string from an offset on, keeps its deadline, and returns the new
// length. A shorter string is padded with zeros first. The key holds o, which may be nil.
func (tx *Tx) patch(key []byte, o *object, at int, b []byte) int {
	t := o.text()
	n := max(t.Len(), at+len(b))
	tx.charge(cost.Made(n-t.Len()+len(b)) + cost.Read(min(n, value.PartSize)))
	switch {
	case n < value.LongFrom && o == nil:
		tx.put(key, &object{str: t.Spliced(at, b)})
	case n < value.LongFrom:
		tx.edit(key, o).setText(t.Spliced(at, b))
	case o == nil:
		l := value.NewLongString("", tx.st.epoch)
		l.Patch(at, b)
		tx.put(key, &object{box: boxed(l)})
	default:
		tx.edit(key, o).inParts(tx.st.epoch).Patch(at, b)
	}
	return n
}

// inParts returns the string of o as a LongString for changing. The result must have at
// least value.LongFrom bytes after the change.
func (o *object) inParts(epoch uint64) *value.LongString {
	l, ok := o.val().(*value.LongString)
	if !ok {
		l = value.NewLongString(o.str, epoch)
		o.str, o.box = "", boxed(l)
	}
	o.kind = kindString
	return l
}
