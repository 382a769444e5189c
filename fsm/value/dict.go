package value

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/trivetdb/trivet/fsm/cost"
)

// A Dict maps strings to values; hashes and sets are made of it. A small one is
// a slice or flat, in the order in which keys came. One that outgrows MaxSmall becomes a trie
// in the order of the keys' hashes, and stays one. The form is a part of the value and
// of its encoding, as it shows in the order of replies; all else depends on the
// entries only.
//
// Redis does the same: a small hash or set is a listpack, which HGETALL and SMEMBERS show
// in order of insertion. The order of a trie is that of SCAN.
type Dict[V any] struct {
	flat  flat
	small []Entry[V]
	root  *trie[V] // of a large dict, else nil
	epoch uint64
	taken int // bytes, as Container.Bytes has them

	movable, cold int // see Memory
	tracked
}

// An Entry of a Dict must not be changed from outside, nor kept when the Dict changes.
type Entry[V any] struct {
	Val  V
	Key  string
	hash uint64      // in a trie only
	cold *coldString // instead of a string value, or else of the key
}

// MaxSmall is how many entries a small dict has at most, as in Redis.
const MaxSmall = 128

// weight is what an entry takes: its key, and its value where that is a string.
func (e *Entry[V]) weight() int {
	if s := e.text(); s != nil {
		return Overhead + len(e.Key) + lengthOf(*s, e.cold)
	}
	return Overhead + lengthOf(e.Key, e.cold)
}

// before reports whether e comes ahead of a key in a trie.
func (e *Entry[V]) before(hash uint64, key string) bool {
	return e.hash < hash || e.hash == hash && strings.Compare(e.key(), key) < 0
}

// Size returns the number of entries.
func (d *Dict[V]) Size() int {
	if d.root != nil {
		return d.root.n
	}
	return d.smallSize()
}

// smallSize is Size for a small dict, and 0 for a large one.
func (d *Dict[V]) smallSize() int { return len(d.small) + d.flat.len() }

// Bytes is that of Container.
func (d *Dict[V]) Bytes() int { return d.taken }

// copy returns a dict that may be changed while d stays as it is. The entries of a small
// one are copied, a trie is shared: its nodes carry their epoch.
func (d *Dict[V]) copy(epoch uint64) Dict[V] {
	c := *d
	c.flat, c.small, c.epoch, c.trail = d.flat.clone(), slices.Clone(d.small), epoch, nil
	return c
}

// InOrder reports whether the entries are in the order in which they came, and not in
// that of their hashes.
func (d *Dict[V]) InOrder() bool { return d.root == nil }

// Search returns the steps of looking for a key of n bytes. A small dict compares it
// with all keys of that length.
func (d *Dict[V]) Search(n int) int {
	return cost.Lookup + cost.Read(n) + cost.Read(min(cost.Times(d.smallSize(), n), d.taken)/8)
}

// LongKeys is the number of bytes of arguments up to which it is free of charge to compare
// them with the keys of a small dict.
const LongKeys = 512

// Comparing returns the steps of comparing every step-th argument with the keys of a
// small dict, to which they may be added. The arguments have n bytes in all. Without this
// charge, a request of some long fields would compare each of them with up to MaxSmall
// keys for the price of a lookup.
func (d *Dict[V]) Comparing(args [][]byte, step, n int) int {
	if d.root != nil || n <= LongKeys {
		return 0
	}
	compared := 0
	for i := 0; i < len(args); i += step {
		compared += min(MaxSmall*len(args[i]), d.taken+n)
	}
	return cost.Read(compared / 8)
}

// index returns the place of a key in a small dict, or -1.
func (d *Dict[V]) index(key string) int {
	for i := range d.small {
		if d.small[i].Key == key {
			return i
		}
	}
	return -1
}

// Find returns the entry of key, or nil.
func (d *Dict[V]) Find(key string) *Entry[V] {
	if _, val, ok := d.flat.find(key); ok {
		return flatEntry[V](key, val)
	}
	return d.find(key).loaded()
}

// find is Find without loading a cold entry, for a dict that is not flat.
func (d *Dict[V]) find(key string) *Entry[V] {
	if d.root != nil {
		return d.root.get(HashOf(key), key)
	}
	if i := d.index(key); i >= 0 {
		return &d.small[i]
	}
	return nil
}

// Get returns the value of key, and whether there is one.
func (d *Dict[V]) Get(key string) (v V, ok bool) {
	if _, val, ok := d.flat.find(key); ok {
		var e Entry[V]
		e.borrow("", val)
		return e.copied().Val, true
	}
	e := d.find(key).loaded()
	if e == nil {
		return v, false
	}
	return e.Val, true
}

// Put sets the value of key and reports whether key is new. The caller has charged for
// it. A key that is there keeps its place in the order, and its old string.
func (d *Dict[V]) Put(key string, v V) bool { return d.put(Entry[V]{Val: v, Key: key}) }

func (d *Dict[V]) put(e Entry[V]) bool {
	if d.isFlat() {
		if added, ok := d.putFlat(&e); ok {
			return added
		}
		d.unflatten()
	}
	key := e.Key
	d.count(&e, 1)
	if d.root == nil {
		if i := d.index(key); i >= 0 {
			d.count(&d.small[i], -1)
			d.small[i].Val, d.small[i].cold = e.Val, e.cold
			return false
		}
		if len(d.small) < MaxSmall {
			d.small = append(d.small, e)
			return true
		}
		d.spread()
	}
	e.hash = HashOf(key)
	var old Entry[V]
	n := d.root.n
	if d.root = d.root.put(d.epoch, HashBits, e, &old); d.root.n == n {
		d.count(&old, -1)
	}
	d.puts++
	d.note(d)
	return d.root.n > n
}

// Reserve makes room for the first n entries of a dict.
func (d *Dict[V]) Reserve(n int) {
	if d.root == nil && len(d.small) == 0 && !d.isFlat() {
		d.small = slices.Grow(d.small, min(n, MaxSmall))
	}
}

// spread makes d a large dict. There is no way back: a dict that shrinks keeps the order
// that clients have seen.
func (d *Dict[V]) spread() {
	d.unflatten()
	small := d.small
	d.small, d.root = nil, &trie[V]{epoch: d.epoch}
	for _, e := range small {
		e.hash = HashOf(e.Key)
		d.root = d.root.put(d.epoch, HashBits, e, nil)
	}
}

// Remove deletes key and reports whether it was there.
func (d *Dict[V]) Remove(key string) bool {
	if rank, val, ok := d.flat.find(key); ok {
		d.taken -= Overhead + len(key) + len(val)
		d.flat.remove(rank, 1)
		return true
	}
	if d.root == nil {
		i := d.index(key)
		if i >= 0 {
			d.count(&d.small[i], -1)
			d.small = without(d.small, i)
		}
		return i >= 0
	}
	hash := HashOf(key)
	e := d.root.get(hash, key)
	if e == nil {
		return false
	}
	d.count(e, -1)
	d.root = d.root.remove(d.epoch, HashBits, hash, ranked{member: key})
	d.note(d)
	return true
}

// At returns the entry at a place in the order of Each; there must be one.
func (d *Dict[V]) At(place int) *Entry[V] { return d.Load(place, nil) }

// Load is At with the before of List.Walk.
func (d *Dict[V]) Load(place int, before func(bytes int)) *Entry[V] {
	var e *Entry[V]
	switch {
	case d.root != nil:
		e = d.root.at(place)
	case d.isFlat():
		return flatEntry[V](d.flat.at(place))
	default:
		e = &d.small[place]
	}
	e.announce(before)
	return e.loaded()
}

// Each calls f with all entries in the defined order, until it returns false.
func (d *Dict[V]) Each(f func(e *Entry[V]) bool) {
	switch {
	case d.isFlat():
		d.flat.each(0, d.flat.len(), false, func(key, val string) bool { return f(flatEntry[V](key, val)) })
	case d.cold == 0:
		d.each(f)
	default:
		d.each(func(e *Entry[V]) bool { return f(e.loaded()) })
	}
}

// each is Each without loading cold entries, and without copying flat ones. F must not keep those.
func (d *Dict[V]) each(f func(e *Entry[V]) bool) {
	if d.root != nil {
		d.root.each(0, HashBits, f)
		return
	}
	if d.flat.len() > 0 {
		var e Entry[V]
		d.flat.each(0, d.flat.len(), false, func(key, val string) bool {
			e.borrow(key, val)
			return f(&e)
		})
	}
	for i := range d.small {
		if !f(&d.small[i]) {
			return
		}
	}
}

// Scan calls f with a page of entries in the order of their hashes: at least count, from
// the hash that is the cursor on, and all of the last hash. It returns the cursor of the
// next page, 0 after the last one. So a scan sees every entry that stays, whatever comes
// and goes between two pages, even if the dict becomes a large one. See List.Walk for before.
//
// Redis's cursor is a place in its hash table, and differs between replicas. This one is
// a hash, so it is good on every node and after a failover.
func (d *Dict[V]) Scan(cursor uint64, count int, before func(bytes int), f func(e *Entry[V]) bool) (next uint64) {
	if cursor >= 1<<HashBits {
		return 0
	}
	last := uint64(0)
	d.byHash(cursor, func(e *Entry[V]) bool {
		if count <= 0 && e.hash != last {
			next = e.hash
			return false
		}
		count--
		last = e.hash
		e.announce(before)
		return f(e.loaded())
	})
	return next
}

// byHash calls f with the entries whose hashes are from or more, in the order of these,
// until it returns false.
func (d *Dict[V]) byHash(from uint64, f func(e *Entry[V]) bool) {
	if d.root != nil {
		d.root.each(from, HashBits, f)
		return
	}
	if d.isFlat() {
		d.flat.byHash(from, func(hash uint64, key, val string) bool {
			e := flatEntry[V](key, val)
			e.hash = hash
			return f(e)
		})
		return
	}
	rest := make([]Entry[V], 0, len(d.small))
	for _, e := range d.small {
		if e.hash = HashOf(e.Key); e.hash >= from {
			rest = append(rest, e)
		}
	}
	slices.SortFunc(rest, func(a, b Entry[V]) int { return cmp.Compare(a.hash, b.hash) })
	for i := range rest {
		if !f(&rest[i]) {
			return
		}
	}
}

// The forms of a dict in its encoding.
const (
	formSmall = iota
	formInts  // of a set only
	formLarge
)

// encode writes form, number and entries, in order.
func (d *Dict[V]) encode(e *Encoder, form byte) {
	e.Byte(form)
	e.Uvarint(uint64(d.Size()))
	d.each(func(en *Entry[V]) bool {
		e.String(en.Key)
		if s := en.text(); s != nil {
			e.maybeCold(*s, en.cold)
		}
		return true
	})
}

// form returns the form of a dict that is no set of integers.
func (d *Dict[V]) form() byte {
	if d.root != nil {
		return formLarge
	}
	return formSmall
}

// decode reads what encode wrote after the form into the empty dict of a container. A small one
// may have limit entries.
func (d *Dict[V]) decode(r *Decoder, of Container, form byte, limit int) {
	n := r.Uvarint()
	if n == 0 || form != formLarge && n > uint64(limit) {
		r.Fail("dictionary of %d entries", n)
	}
	if form == formLarge {
		d.root = &trie[V]{epoch: d.epoch}
	}
	var last Entry[V]
	var w *Spiller
	for i := n; i > 0 && r.Err == nil; i-- {
		en := Entry[V]{Key: r.String()}
		if s := en.text(); s != nil {
			if *s, en.cold = r.maybeCold(); w != nil && len(*s) >= MinColdString {
				*s, en.cold = "", w.putString(*s, 0)
			}
		}
		switch {
		case form == formLarge:
			en.hash = HashOf(en.Key)
			if i < n && !last.before(en.hash, en.Key) {
				r.Fail("dictionary out of order")
				return
			}
			d.root = d.root.put(d.epoch, HashBits, en, nil)
		case d.index(en.Key) >= 0:
			r.Fail("dictionary key that comes twice")
			return
		default:
			d.small = append(d.small, en)
		}
		d.count(&en, 1)
		w = cmp.Or(r.grown(of, en.weight()), w)
		last = en
	}
	if r.Compacts || form == formInts {
		d.flatten()
	}
}

// check reports an invariant that does not hold; a small dict may have limit
// entries.
func (d *Dict[V]) check(limit int) error {
	var sums Dict[V]
	d.each(func(e *Entry[V]) bool {
		sums.count(e, 1)
		return true
	})
	if err := checkCold(d.memory(), sums.movable, sums.cold); err != nil {
		return err
	}
	if d.root == nil {
		if d.Size() > limit || d.isFlat() && d.small != nil {
			return fmt.Errorf("a small dictionary has %d entries, and %d flat ones", len(d.small), d.flat.len())
		}
		keys := make([]string, 0, len(d.small))
		for _, e := range d.small {
			keys = append(keys, e.Key)
		}
		slices.Sort(keys)
		if len(slices.Compact(keys)) < len(d.small) {
			return fmt.Errorf("a dictionary has a key twice")
		}
		return d.flat.check()
	}
	if d.smallSize() > 0 {
		return fmt.Errorf("a large dictionary has small entries")
	}
	if d.root.epoch > d.epoch {
		return fmt.Errorf("a trie is newer than its dictionary")
	}
	if err := d.root.check(HashBits); err != nil {
		return err
	}
	var last *Entry[V]
	var err error
	d.Each(func(e *Entry[V]) bool {
		switch {
		case e.hash != HashOf(e.Key):
			err = fmt.Errorf("key %q has a wrong hash", e.Key)
		case last != nil && !last.before(e.hash, e.Key):
			err = fmt.Errorf("key %q is out of order", e.Key)
		}
		last = e
		return err == nil
	})
	return err
}
