package keyspace

import (
	"errors"
	"math"

	"github.com/trivetdb/trivet/fsm/value"
)

// A Loader decodes keys into an empty keyspace in bounded memory. Make one with NewLoader.
type Loader struct {
	*value.Decoder
	into     *Keyspace
	space    Space
	beside   sizes // of space.Beside, until that is displaced
	sums     sizes // of what is decoded
	pass     *Pass // once memory is short
	squeezed bool  // the real heap was tight, and the earlier keys were evicted too
}

// A Space is the memory that a Loader may fill. The zero value is all of it.
type Space struct {
	Limit  int       // of pinned bytes; 0 for none
	Beside *Keyspace // is in memory meanwhile; may be nil
	// Displace is called at most once, to get Beside out of memory. If it is nil, Beside counts toward the limit.
	Displace func()
}

// NewLoader returns a loader that fails if the keys do not fit into a space.
func (s *Keyspace) NewLoader(d *value.Decoder, space Space) *Loader {
	l := &Loader{Decoder: d, into: s, space: space}
	if space.Beside != nil {
		l.beside = space.Beside.sizes()
	}
	d.Watch(l)
	return l
}

// ErrTooMuchPinned is a Loader's error at its limit.
var ErrTooMuchPinned = errors.New("its keys need more memory than this node has left")

// weigh checks the sums with those of a value that is not yet counted, and decides which classes of
// data are evicted from here on.
func (d *Loader) weigh(z sizes) {
	z.add(&d.sums)
	if d.space.Displace != nil && z.pinned+d.beside.pinned+d.beside.warm() > d.space.Limit/2 {
		d.space.Displace()
		d.space.Displace, d.beside = nil, sizes{}
	}
	if z.add(&d.beside); d.space.Limit > 0 && z.pinned > d.space.Limit && d.Err == nil {
		d.Err = ErrTooMuchPinned
	}
	if d.into.Eviction.Store == nil {
		return
	}
	if e := &d.into.Eviction; !d.squeezed && e.tight() {
		d.squeezed, d.pass = true, e.evictAll(true, true)
		d.into.Evict(e.evictAll(true, true), math.MaxInt)
	}
	if queues, others := d.into.Eviction.excess(z); queues > 0 || others > 0 {
		if d.pass == nil {
			d.pass = d.into.Eviction.evictAll(true, false)
		}
		d.pass.others = d.pass.others || others > 0
	}
}

// Grown implements value.Watcher.
func (d *Loader) Grown(c value.Container) *value.Spiller {
	if c.Bytes() <= MaxWhole {
		return nil
	}
	o := Object{Kind: Hash}
	switch c.(type) {
	case *value.List, *value.Stream:
		o.Kind = List
	}
	var z sizes
	z.weighContainer(&o, c)
	if d.weigh(z); d.pass == nil || o.Kind == Hash && !d.pass.others {
		return nil
	}
	d.pass.spiller.Resident = true
	return &d.pass.spiller
}

// added counts a key that is decoded, and evicts its value if memory is short.
func (d *Loader) added(k *DB, o *Object) {
	if d.weigh(o.sizes()); d.pass != nil && d.pass.wants(o.sizes()) {
		d.pass.evict(d.into, k, o, 0)
	}
	d.sums.add(new(keySizes(len(o.Key))))
	d.sums.add(new(o.sizes()))
}

// Database reads the keys of one database. Fault says what is wrong with an object, or returns "".
func (d *Loader) Database(db int, fault func(key string, o *Object) string) {
	s := d.into
	if db >= len(s.DBs) || s.DBs[db].Size > 0 {
		d.Fail("database %d", db)
		return
	}
	k := &s.DBs[db]
	n := d.Uvarint()
	if n == 0 {
		d.Fail("empty database")
	}
	for ; n > 0 && d.Err == nil; n-- {
		key := []byte(d.String())
		o := decodeObject(d.Decoder)
		if d.Err != nil {
			return
		}
		switch why := fault(string(key), o); {
		case why != "":
			d.Fail("%s", why)
			return
		case k.Get(key) != nil:
			d.Fail("key that comes twice")
			return
		case o.Rev > s.Index || o.ExpireAt() < 0:
			d.Fail("key of another time")
			return
		}
		// Put takes o for a change at the state's index; the key keeps the index of its
		// last one.
		kept, _ := s.Put(k, key, o)
		s.Measure(nil)
		kept.Rev = o.Rev
		d.added(k, kept)
	}
}
