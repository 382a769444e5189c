package fsm

import "github.com/trivetdb/trivet/fsm/value"

// A kind is the type of a value. Its number is part of the encoding and never changes.
type kind uint8

const (
	kindString  kind = iota
	kindInteger      // a string that a classic client stored as an integer
	kindClassic      // a value of the classic dialect: null, array, dictionary
	kindList         // this and the following are containers, see containerKinds
	kindHash
	kindSet
	kindZSet
	kindStream
	kindGroupedStream  // a stream with consumer groups; only in the encoding
	kindExpiringHash   // a hash with fields that expire; only in the encoding
	kindProducedStream // a stream with producers, and maybe groups; only in the encoding
)

// An object is the value of a key with its metadata. One that is shared with a frozen
// view must not be changed: see keyspace.own. It takes 64 bytes, a line of the processor's cache.
type object struct {
	key   string          // its key
	str   string          // kindString, kindInteger
	box   *any            // of other kinds; see val
	rev   uint64          // the index of the entry that changed it last
	due   *value.Deadline // nil for never; among the keyspace's deadlines while the key holds this
	epoch stamp           // in which it was made or cloned; 0 if it holds a coldValue
	kind  kind
	dirty bool // see memory.go
}

// val returns a resp.Value for kindClassic, a container for other kinds and long strings, else nil.
// It loads a cold value.
func (o *object) val() any {
	v := o.held()
	if c, ok := v.(*coldValue); ok {
		return c.load(true).held()
	}
	return v
}

// held is val without loading: it may return a *coldValue.
func (o *object) held() any {
	if o.box == nil {
		return nil
	}
	return *o.box
}

// boxed returns the box for a value. Copies of an object share their box, so it is never refilled.
func boxed(v any) *any { return &v }

// expireAt returns when the key expires, in milliseconds since 1970; 0 for never.
func (o *object) expireAt() int64 {
	if o.due == nil {
		return 0
	}
	return o.due.At
}

// dueAt returns an object's deadline for such a time. Like a box it is replaced, not changed. An object
// that no key holds yet needs no key in it: put gives it a deadline of its own.
func dueAt(at int64, key string) *value.Deadline {
	if at == 0 {
		return nil
	}
	return &value.Deadline{At: at, Key: key}
}

// A stamp is an epoch in 48 bits, which fit into the padding of an object. At 100,000
// epochs a second they last for 90 years.
type stamp [3]uint16

func stampOf(epoch uint64) stamp {
	return stamp{uint16(epoch), uint16(epoch >> 16), uint16(epoch >> 32)}
}

// number returns the epoch of a stamp.
func (s stamp) number() uint64 { return uint64(s[0]) | uint64(s[1])<<16 | uint64(s[2])<<32 }

// clone returns a copy that may be changed while o stays as it is. It loads a cold value.
func (o *object) clone(epoch uint64) *object {
	clone := *o
	clone.epoch, clone.dirty = stampOf(epoch), false
	if c := o.cold(); c != nil {
		loaded := c.load(false)
		clone.str, clone.box = loaded.str, loaded.box
	}
	if c, ok := clone.held().(value.Container); ok {
		clone.box = boxed(c.Clone(epoch))
	}
	return &clone
}

// fieldsExpire reports whether o is a hash with fields that expire.
func (o *object) fieldsExpire() bool {
	_, ok := o.held().(*value.ExpiringHash)
	return ok
}

// hasNewerValue reports whether o has what is only known from level 3 on.
func (o *object) hasNewerValue() bool {
	s, ok := o.val().(*value.Stream)
	return ok && (s.Releases() || s.Producers.Has()) || o.fieldsExpire()
}

// expired reports whether the key or all of its fields have expired.
func (o *object) expired(now int64) bool {
	return o.due != nil && o.due.At <= now || o.kind == kindHash && fieldsExpired(o, now)
}

func fieldsExpired(o *object, now int64) bool {
	h, ok := o.held().(*value.ExpiringHash)
	return ok && h.Gone(now)
}
