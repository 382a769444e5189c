package keyspace

import (
	"cmp"
	"errors"
	"math"

	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// A Loader decodes keys into an empty keyspace in bounded memory. Make one with NewLoader.
type Loader struct {
	*value.Decoder
	into     *Keyspace
	space    Space
	beside   sizes // of space.Beside, until that is displaced
	sums     sizes // of what is decoded
	pass     *Pass // once memory is short
	short    bool  // not all fits
	squeezed bool  // the values of the earlier keys were evicted too
	lanes    lanes // of the database that is being read
	read     [AllDBs]bool
	due      []uint32 // memory for indexBlock
	entries  []byte   // likewise for pageIndex
	scratch  scratch
}

// A Space is the memory that a Loader may fill. The zero value is all of it.
type Space struct {
	Limit  int       // of pinned bytes; 0 for none
	Beside *Keyspace // is in memory meanwhile; may be nil
	// Displace is called at most once, to get Beside out of memory. If it is nil, Beside counts toward the limit.
	Displace func()
	// Rev, unless it is 0, says that the keys are to replace those of Beside. They get it as their revision, and
	// may be packed if Beside's level allows that.
	Rev uint64
	// Loaded is told of bytes that come from the cold store instead of the decoder. It may be nil.
	Loaded func(bytes int)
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

// level returns the one that the keys will be used at.
func (d *Loader) level() uint64 {
	if d.space.Rev != 0 {
		return d.space.Beside.Level
	}
	return d.into.Level
}

// newPass returns a pass that takes all of an object in one go, and sorts values into lanes.
func (d *Loader) newPass(queues, others bool) *Pass {
	p := d.into.Eviction.evictAll(queues, others)
	p.spiller.Lane = d.lanes.of
	return p
}

// weigh checks the sums with those of a value that is not yet counted, and decides which classes of
// data are evicted from here on.
func (d *Loader) weigh(z sizes) {
	z.add(&d.sums)
	if d.space.Displace != nil && z.pinnedAt(d.level())+d.beside.resident() > d.space.Limit/2 {
		d.space.Displace()
		d.space.Displace, d.beside = nil, sizes{}
	}
	if z.add(&d.beside); d.space.Limit > 0 && z.pinnedAt(d.level()) > d.space.Limit && d.Err == nil {
		d.Err = ErrTooMuchPinned
	}
	if d.into.Eviction.Store == nil {
		return
	}
	e := &d.into.Eviction
	d.Compacts = e.compacts(&z)
	over := e.excess(z, d.level(), e.forUse(d.level()), 0)
	switch d.short = over.short; {
	case !d.squeezed && (over.others > 0 || e.tight()):
		d.squeezed, d.pass = true, d.newPass(true, true)
		d.into.Evict(d.newPass(true, true), math.MaxInt)
		d.sums = d.into.sizes()
	case over.queues > 0 && d.pass == nil:
		d.pass = d.newPass(true, false)
	}
}

// relieve packs or pages the keys so far, if they take too much memory. A Loader fills one shard after the other, so few blocks are built twice.
func (d *Loader) relieve() {
	const least = 1 << 20
	e := &d.into.Eviction
	all, shorts := d.sums, d.pass != nil && d.pass.others
	all.pinned += d.beside.resident()
	ready := d.sums.ready - d.sums.paged - d.into.clashing
	pages := d.short && e.pages(d.level()) && ready > e.keyBudget(all, e.Memory/ResidentShare)
	if !e.packs(d.level()) || !pages && d.sums.loose <= e.looseBudget(all, shorts) && (!shorts || d.sums.inline <= max(e.generation(), least)) {
		return
	}
	gain := d.sums.loose + d.sums.inline
	if pages {
		gain += ready
	}
	if gain < least && d.into.Count() > shards { // a pass visits all shards
		return
	}
	p := d.newPass(false, false)
	p.packer = packer{segments: e.directory(), spiller: &p.spiller, loose: true, shorts: shorts, pages: pages}
	d.into.Evict(p, math.MaxInt)
	d.sums = d.into.sizes()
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
	key, uncounted := keySizes(len(o.Key)), sizes{}
	d.sums.add(&key)
	d.sums.add(new(o.sizes()))
	uncounted.subtract(&key) // toward the limit, until the next key
	if d.weigh(uncounted); d.pass != nil && d.pass.wants(o.sizes()) {
		d.sums.subtract(new(o.sizes()))
		d.pass.evict(d.into, k, o, 0)
		d.sums.add(new(o.sizes()))
	}
}

// Database reads keys of one database, behind a mark that EncodeKeys wrote. Fault says what is wrong with an object, or returns "".
// It must not keep its arguments.
func (d *Loader) Database(mark byte, fault func(db int, key string, o *Object) string) {
	if mark >= pagedMark && d.Image() {
		d.paged(decodeNumber(d.Decoder, mark-pagedMark))
		return
	}
	if mark >= blocksMark && d.Image() {
		d.blocks(decodeNumber(d.Decoder, mark-blocksMark))
		return
	}
	s, db := d.into, decodeNumber(d.Decoder, mark-keysMark)
	if d.Err != nil || d.read[db] {
		d.Fail("database %d", db)
		return
	}
	k := s.DBs.Open(db)
	d.read[db] = true
	n := d.Uvarint()
	if n == 0 {
		d.Fail("empty database")
	}
	d.lanes = lanes{keys: n, laneBytes: s.Eviction.generation()}
	for ; n > 0 && d.Err == nil; n-- {
		key, o := d.scratch.decode(d.Decoder)
		if d.Err != nil {
			return
		}
		switch why := fault(db, resp.Shared(key), o); {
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
		d.lanes.note(kept)
		d.added(k, kept)
		kept.Rev = cmp.Or(d.space.Rev, o.Rev) // only now, since the lane goes by the old one
		d.relieve()
	}
}
