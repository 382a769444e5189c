package keyspace

import (
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/value"
)

// Text returns the string in o, which may be nil for an empty one.
func (o *Object) Text() value.Text {
	if o == nil {
		return value.Text{}
	}
	switch v := o.Held().(type) {
	case *value.LongString:
		return v.Text()
	case *coldValue:
		return value.TextOf(v.load(true).Str)
	}
	return value.TextOf(o.Str)
}

// TextLen returns the length of Text without loading it.
func (o *Object) TextLen() int {
	if o == nil || o.Kind >= Classic {
		return 0
	}
	return o.Bytes()
}

// SetText stores a string in o, which Keyspace.Own has returned.
func (o *Object) SetText(s string) { o.Str, o.box, o.Kind = s, nil, String }

// InParts returns the string of o as a LongString for changing. The result must have at
// least value.LongFrom bytes after the change.
func (o *Object) InParts(epoch uint64) *value.LongString {
	l, ok := o.Value().(*value.LongString)
	if !ok {
		l = value.NewLongString(o.Str, epoch)
		o.Str, o.box = "", boxed(l)
	}
	o.Kind = String
	return l
}

// IsString reports whether o is a string or missing.
func IsString(o *Object) bool { return o == nil || o.Kind == String || o.Kind == Integer }

// Integer parses a string as an integer.
func (o *Object) Integer() (int64, bool) {
	if o.Held() != nil { // a long string
		return 0, false
	}
	return num.Parse([]byte(o.Str))
}
