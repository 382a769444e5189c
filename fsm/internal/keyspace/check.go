package keyspace

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/trivetdb/trivet/fsm/value"
)

// Check walks the whole keyspace and reports every invariant that does not hold.
// It is for tests.
func (s *Keyspace) Check() error {
	var errs []error
	for db, k := range s.DBs.All {
		if err := s.checkDB(k); err != nil {
			errs = append(errs, fmt.Errorf("db %d: %w", db, err))
		}
	}
	if len(s.dirty) > 0 {
		errs = append(errs, fmt.Errorf("%d objects are dirty", len(s.dirty)))
	}
	return errors.Join(errs...)
}

// checkDB compares a database's sums and deadlines with its objects.
func (s *Keyspace) checkDB(k *DB) error {
	var errs []error
	bad := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	if k.Rev > s.Index {
		bad("swapped in the future")
	}
	size, due, listed, hashes, sums, found := 0, 0, 0, 0, sizes{}, k.last == nil
	for at, sh := range k.shards.used {
		if err := sh.check(); err != nil {
			bad("shard %d: %w", at, err)
		}
		if sh.epoch > s.freezes {
			bad("shard %d is of the future", at)
		}
		for p := range sh.packs.all {
			garbage, err := k.checkPack(p)
			if sums.garbage += garbage; err != nil {
				bad("shard %d: %w", at, err)
			}
			if p.head != nil {
				listed++
			}
		}
		heads, garbage, err := k.checkIndexes(sh.packs)
		if listed, sums.garbage = listed+heads, sums.garbage+garbage; err != nil {
			bad("shard %d: %w", at, err)
		}
		before := ""
		for i, o := range sh.sorted() {
			size++
			if i > 0 && o.Key == before {
				bad("key %q exists twice", o.Key)
			}
			before = o.Key
			found = found || o == k.last || o.packed() && k.last.packed() && o.Key == k.last.Key
			if o.Due != nil && !o.packed() {
				listed++
			}
			sums.add(new(keySizes(len(o.Key))))
			sums.add(s.exceptJob(new(o.sizes()), o.Key))
			if o.Due != nil {
				due++
			}
			if o.FieldsExpire() {
				hashes++
			}
			if shardOf(value.HashOf(o.Key)) != at {
				bad("key %q is in shard %d", o.Key, at)
			}
			if err := errors.Join(s.checkObject(o), k.checkDeadlines(o), checkContainer(o)); err != nil {
				bad("key %q: %w", o.Key, err)
			}
		}
	}
	var stubs usage
	for r := range k.records {
		stubs.count(r, 1)
	}
	if !maps.Equal(stubs, k.usage) {
		bad("stubs %v, counted as %v", stubs, k.usage)
	}
	var disk pagedSums
	for r := range k.pagedRecords {
		disk.sizes.add(s.exceptJob(new(r.sizes()), string(r.name)))
		disk.usage.count(r, 1)
	}
	if sums.paged = disk.sizes.pageable; disk.sizes != k.disk.sizes || !maps.Equal(disk.usage, k.disk.usage) {
		bad("paged keys of %+v, counted as %+v", disk, k.disk)
	}
	if !found {
		bad("key %q no longer holds the object that was found last", k.last.Key)
	}
	if size != k.Size || sums != k.sizes {
		bad("%d keys of %+v, counted as %d of %+v", size, sums, k.Size, k.sizes)
	}
	if due != k.Expiring() || listed != k.Due.Len() || hashes != k.Hashes.Len() {
		bad("%d keys and the fields of %d expire, %d and %d deadlines", due, hashes, k.Expiring(), k.Hashes.Len())
	}
	return errors.Join(append(errs, k.Due.Check(), k.Hashes.Check())...)
}

// checkPack checks that a pack's keys are found, and the order of their deadlines. It returns the heap of its dead records.
func (k *DB) checkPack(p *pack) (garbage int, err error) {
	live, due := 0, 0
	var r record
	for i := range p.index {
		if r.parse(p.raw(i)) != len(p.raw(i)) || p.find(tagOf(xxhash.Sum64(r.name)), r.name) != i || r.evictable() && !p.inline {
			return 0, fmt.Errorf("record %d is not found", i)
		}
		if r.at != 0 {
			if due++; p.due[p.searchDue(p.due, r.at, r.name)] != uint32(i) {
				return 0, fmt.Errorf("the deadline of record %d is not found", i)
			}
		}
		if p.isDead(i) {
			garbage += p.heap(i)
		} else {
			live++
		}
	}
	first := p.dueAt(p.liveDue(0))
	switch {
	case live != p.live || due != len(p.due):
		return 0, fmt.Errorf("%d records live and %d expire, counted as %d and %d", live, due, p.live, len(p.due))
	case p.next != p.liveDue(0) || (first == nil) != (p.head == nil):
		return 0, errors.New("a pack does not know its first deadline")
	case first != nil && (first.At != p.head.At || first.Key != p.head.Key || !k.Due.Has(p.head)):
		return 0, errors.New("a pack's first deadline is not kept")
	}
	return garbage, nil
}

// checkIndexes checks the paged keys of a shard. It returns how many of their deadlines are listed, and the heap of dead entries.
func (k *DB) checkIndexes(ps *packs) (heads, garbage int, err error) {
	for i := 0; ps != nil && i < len(ps.indexes); i++ {
		x, live := &ps.indexes[i], 0
		for n, e := range x.entries {
			if index, entry := ps.locate(e.tag()); !x.isDead(n) && (index != i || entry != n) {
				return 0, 0, fmt.Errorf("entry %d of index %d is not found", n, i)
			}
		}
		for n := range x.runs {
			r := &x.runs[n]
			if err := k.checkRun(x, r); err != nil {
				return 0, 0, fmt.Errorf("run %d of index %d: %w", n, i, err)
			}
			if live += int(r.live); r.head != nil {
				heads++
			}
		}
		if garbage += x.garbage(); live != x.live || live != x.liveFrom(0) {
			return 0, 0, fmt.Errorf("index %d has %d keys and %d entries, counted as %d", i, live, x.liveFrom(0), x.live)
		}
	}
	return heads, garbage, nil
}

// checkRun compares a run with its pages.
func (k *DB) checkRun(x *pageIndex, r *run) error {
	if r.live == 0 && r.expiring == 0 && r.head == nil {
		return nil
	}
	var live, expiring int32
	var now, before record
	for at := range x.records(r) {
		at.parse(&now)
		switch {
		case now.evictable() || now.cold && !slices.Contains(r.segments, uint32(now.segment)):
			return fmt.Errorf("the value of %q is not where the run says", now.name)
		case now.at == 0:
		case live == 0 && (r.head == nil || r.head.At != now.at || r.head.Key != string(now.name) || r.headSpot().number != at.number || !k.Due.Has(r.head)):
			return errors.New("its first deadline is not kept")
		case live > expiring || cmp.Or(cmp.Compare(before.at, now.at), bytes.Compare(before.name, now.name)) >= 0:
			return fmt.Errorf("the deadline of %q is out of order", now.name)
		default:
			expiring++
		}
		before = now
		live++
	}
	if live != r.live || expiring != r.expiring || expiring == 0 && r.head != nil {
		return fmt.Errorf("%d records live and %d expire, counted as %d and %d", live, expiring, r.live, r.expiring)
	}
	return nil
}

// checkObject compares an object with the keyspace's index and epoch.
func (s *Keyspace) checkObject(o *Object) error {
	switch {
	case o.Dirty():
		return errors.New("not accounted for")
	case o.Rev > s.Index || o.epoch.number() > s.epoch:
		return errors.New("of the future")
	case (o.cold() != nil) != o.epoch.isCold():
		return errors.New("its stamp is wrong about whether it is cold")
	case o.cold() != nil && (o.Bytes() != o.cold().load(true).Bytes() || o.Length() != o.cold().load(true).Length()):
		return errors.New("not of the size that its stub says")
	}
	return nil
}

// checkDeadlines reports whether the database knows when o and its fields expire.
func (k *DB) checkDeadlines(o *Object) error {
	if d := o.Due; d != nil && (d.At == 0 || d.Key != o.Key || !o.packed() && !k.Due.Has(d)) {
		return errors.New("its deadline is not kept, or another's")
	}
	if h, ok := o.Value().(*value.ExpiringHash); ok {
		if d := h.Next; d == nil || d.At != h.First() || d.Key != o.Key || !k.Hashes.Has(d) {
			return errors.New("when its fields expire is not kept")
		}
	}
	return nil
}

// check reports an invariant of the shard that does not hold.
func (sh *shard) check() error {
	if sh.parts == nil {
		return sh.bucket.check(sh)
	}
	n := 0
	for i := range sh.parts {
		t := &sh.parts[i]
		if err := t.check(sh); err != nil {
			return fmt.Errorf("part %d: %w", i, err)
		}
		if t.epoch > sh.epoch {
			return fmt.Errorf("part %d is of the future", i)
		}
		n += t.size
	}
	if n != sh.size || sh.slots != nil {
		return fmt.Errorf("%d keys in parts, size %d, %d slots", n, sh.size, len(sh.slots))
	}
	return nil
}

// check reports an invariant of a bucket that does not hold. In particular each key must
// be found: no empty slot may end its search early.
func (t *bucket) check(sh *shard) error {
	n := 0
	var err error
	t.each(func(s slot) {
		n++
		hash := xxhash.Sum64String(s.o.Key)
		if s.tag != hash|usedSlot || sh.get(hash, []byte(s.o.Key)) != s.o {
			err = fmt.Errorf("key %q is not found", s.o.Key)
		}
	})
	if err != nil {
		return err
	}
	if n != t.size || 5*n > 4*len(t.slots) {
		return fmt.Errorf("%d keys, size %d, %d slots", n, t.size, len(t.slots))
	}
	return nil
}

// checkContainer is the part of Check for values.
func checkContainer(o *Object) error {
	if l, ok := o.Value().(*value.LongString); ok {
		if o.Kind != String || o.Str != "" {
			return fmt.Errorf("a long string beside something else")
		}
		return l.Check()
	}
	k, ok := containerKinds[o.Kind]
	if !ok {
		return nil
	}
	c, ok := o.Value().(value.Container)
	switch {
	case !ok:
		return fmt.Errorf("a %s without a value", k.name)
	case c.Size() == 0 && k.name != "stream":
		return fmt.Errorf("an empty %s", k.name)
	}
	return c.Check()
}
