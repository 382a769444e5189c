package fsm

import (
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// Commands read and edit strings through these functions, which hide whether a string is
// stored in one piece or as a value.LongString.

// text returns the string in o, which may be nil for an empty one.
func (o *object) text() value.Text {
	if o == nil {
		return value.Text{}
	}
	switch v := o.held().(type) {
	case *value.LongString:
		return v.Text()
	case *coldValue:
		return value.TextOf(v.load(true).str)
	}
	return value.TextOf(o.str)
}

// textLen returns the length of text without loading it.
func (o *object) textLen() int {
	if o == nil || o.kind >= kindClassic {
		return 0
	}
	return o.bytes()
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
	tx.glance(o.textLen())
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
