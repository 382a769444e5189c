package str

import (
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// Commands read and edit strings through these functions, which hide whether a string is
// stored in one piece or as a value.LongString.

// FlatText returns the bytes of a text from one offset to another as a Go string. For a long
// text it always charges for a copy, since the cost must depend on the value alone, not on
// how this node stores it.
func FlatText(tx *exec.Tx, t value.Text, from, to int) string {
	if t.Len() >= value.LongFrom {
		tx.Charge(cost.Made(to - from))
	}
	return t.Cut(from, to)
}

// textAt returns the string at a key, empty if there is none.
func textAt(tx *exec.Tx, key []byte) (t value.Text, exists bool, fail resp.Value) {
	o := tx.Get(key)
	if !keyspace.IsString(o) {
		return value.Text{}, true, errs.WrongType
	}
	tx.HoldBriefly(o.TextLen())
	return o.Text(), o != nil, resp.Nil
}

// putText stores s at a key and keeps the deadline.
func putText(tx *exec.Tx, key []byte, s string) {
	o := tx.Get(key)
	if o == nil {
		tx.Put(key, &keyspace.Object{Str: s})
		return
	}
	tx.Edit(key, o).SetText(s)
}

// patchText overwrites a string from an offset on, keeps its deadline, and returns the new
// length. A shorter string is padded with zeros first. The key holds o, which may be nil.
func patchText(tx *exec.Tx, key []byte, o *keyspace.Object, at int, b []byte) int {
	t := o.Text()
	n := max(t.Len(), at+len(b))
	tx.Charge(cost.Made(n-t.Len()+len(b)) + cost.Read(min(n, value.PartSize)))
	switch {
	case n < value.LongFrom && o == nil:
		tx.Put(key, &keyspace.Object{Str: t.Spliced(at, b)})
	case n < value.LongFrom:
		tx.Edit(key, o).SetText(t.Spliced(at, b))
	case o == nil:
		l := value.NewLongString("", tx.Epoch())
		l.Patch(at, b)
		tx.Put(key, keyspace.New(keyspace.String, l))
	default:
		tx.Edit(key, o).InParts(tx.Epoch()).Patch(at, b)
	}
	return n
}
