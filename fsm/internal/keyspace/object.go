package keyspace

import "github.com/trivetdb/trivet/fsm/value"

// A Kind is the type of a value. Its number is part of the encoding and never changes.
type Kind uint8

const (
	String  Kind = iota
	Integer      // a string that a classic client stored as an integer
	Classic      // a value of the classic dialect: null, array, dictionary
	List         // this and the following are containers, see containerKinds
	Hash
	Set
	ZSet
	Stream
	kindGroupedStream  // a stream with consumer groups; only in the encoding
	kindExpiringHash   // a hash with fields that expire; only in the encoding
	kindProducedStream // a stream with producers, and maybe groups; only in the encoding
	kindPagedString    // a long string with cold pages; only in images
)

// An Object is the value of a key with its metadata. One that is shared with a frozen
// view must not be changed: see Keyspace.Own. It takes 64 bytes, a line of the processor's cache.
type Object struct {
	Key   string          // its key
	Str   string          // String, Integer
	box   *any            // of other kinds; see Value
	Rev   uint64          // the index of the entry that changed it last
	Due   *value.Deadline // nil for never; among the database's deadlines while the key holds this
	epoch stamp           // in which it was made or cloned
	Kind  Kind
	flags flags
}

type flags uint8

const (
	dirty flags = 1 << iota // see Change
	used                    // see use.go; differs between nodes
)

// Dirty reports whether the running command has changed o; see Change.
func (o *Object) Dirty() bool { return o.flags&dirty != 0 }

// Value returns a resp.Value for Classic, a container for other kinds and long strings, else nil.
// It loads a cold value.
func (o *Object) Value() any {
	v := o.Held()
	if c, ok := v.(*coldValue); ok {
		return c.load(true).Held()
	}
	return v
}

// Held is Value without loading: it may return a *coldValue.
func (o *Object) Held() any {
	if o.box == nil {
		return nil
	}
	return *o.box
}

// boxed returns the box for a value. Copies of an object share their box, so it is never refilled.
func boxed(v any) *any { return &v }

// ExpireAt returns when the key expires, in milliseconds since 1970; 0 for never.
func (o *Object) ExpireAt() int64 {
	if o.Due == nil {
		return 0
	}
	return o.Due.At
}

// DueAt returns an object's deadline for such a time. Like a box it is replaced, not changed. An object
// that no key holds yet needs no key in it: Put gives it a deadline of its own.
func DueAt(at int64, key string) *value.Deadline {
	if at == 0 {
		return nil
	}
	return &value.Deadline{At: at, Key: key}
}

// A stamp is an epoch in 47 bits, and a bit for whether the object holds a coldValue. They fit into the
// padding of an object. At 100,000 epochs a second they last for 44 years of one process.
type stamp [3]uint16

const coldBit = 1 << 15 // in the last part of a stamp

// stampOf returns the stamp of a resident object. A cold one never equals it, so the first write loads the value.
func stampOf(epoch uint64) stamp {
	return stamp{uint16(epoch), uint16(epoch >> 16), uint16(epoch >> 32)}
}

// number returns the epoch of a stamp.
func (s stamp) number() uint64 { return uint64(s[0]) | uint64(s[1])<<16 | uint64(s[2]&^coldBit)<<32 }

func (s stamp) isCold() bool { return s[2]&coldBit != 0 }

// Clone returns a copy that may be changed while o stays as it is. It loads a cold value.
func (o *Object) Clone(epoch uint64) *Object {
	clone := *o
	clone.epoch, clone.flags = stampOf(epoch), o.flags&^dirty
	if c := o.cold(); c != nil {
		loaded := c.load(false)
		clone.Str, clone.box = loaded.Str, loaded.box
	}
	if c, ok := clone.Held().(value.Container); ok {
		clone.box = boxed(c.Clone(epoch))
	}
	return &clone
}

// FieldsExpire reports whether o is a hash with fields that expire.
func (o *Object) FieldsExpire() bool {
	_, ok := o.Held().(*value.ExpiringHash)
	return ok
}

// HasNewerValue reports whether o has what is only known from level 3 on.
func (o *Object) HasNewerValue() bool {
	s, ok := o.Value().(*value.Stream)
	return ok && (s.Releases() || s.Producers.Has()) || o.FieldsExpire()
}

// Expired reports whether the key or all of its fields have expired.
func (o *Object) Expired(now int64) bool {
	return o.Due != nil && o.Due.At <= now || o.Kind == Hash && fieldsExpired(o, now)
}

func fieldsExpired(o *Object, now int64) bool {
	h, ok := o.Held().(*value.ExpiringHash)
	return ok && h.Gone(now)
}
