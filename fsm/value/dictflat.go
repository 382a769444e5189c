package value

import (
	"strings"
)

// isFlat reports whether the entries are in d.flat.
func (d *Dict[V]) isFlat() bool { return d.flat.leaves != nil }

// flatValue returns an entry's value in a flat, and whether it can be in one.
func (e *Entry[V]) flatValue() (val string, ok bool) {
	switch v := any(&e.Val).(type) {
	case *string:
		val, ok = *v, true
	case *struct{}:
		ok = true
	}
	return val, ok && e.cold == nil && max(len(e.Key), len(val)) <= MaxFlatString
}

// borrow makes e an entry of a flat. It shares the strings of the leaf.
func (e *Entry[V]) borrow(key, val string) {
	switch v := any(&e.Val).(type) {
	case *string:
		*v = val
	case *float64:
		*v = flatScore(val)
	}
	e.Key = key
}

// copied returns an entry with the contents of e that shares no strings with it.
func (e *Entry[V]) copied() Entry[V] {
	c := *e
	c.Key = strings.Clone(e.Key)
	if s := c.text(); s != nil {
		*s = strings.Clone(*s)
	}
	return c
}

// flatEntry returns an entry of a flat that may be kept.
func flatEntry[V any](key, val string) *Entry[V] {
	var e Entry[V]
	e.borrow(key, val)
	return new(e.copied())
}

// putFlat is put for a flat dict. It does nothing, and ok is false, if the dict cannot stay flat.
func (d *Dict[V]) putFlat(e *Entry[V]) (added, ok bool) {
	val, ok := e.flatValue()
	if !ok {
		return false, false
	}
	rank, old, found := d.flat.find(e.Key)
	switch {
	case found && old != val:
		d.taken += len(val) - len(old)
		d.flat.replace(rank, e.Key, val)
	case found:
	case d.flat.len() >= MaxSmall:
		return false, false
	default:
		d.taken += e.weight()
		d.flat.insert(d.flat.len(), e.Key, val)
	}
	return !found, true
}

// unflatten gives each entry of a flat dict strings of its own.
func (d *Dict[V]) unflatten() {
	if !d.isFlat() {
		return
	}
	small := make([]Entry[V], 0, d.flat.len()+1)
	d.flat.each(0, d.flat.len(), false, func(key, val string) bool {
		var e Entry[V]
		e.borrow(key, val)
		small = append(small, e.copied())
		return true
	})
	d.small, d.flat = small, flat{}
}

// flatten makes a small dict flat, if its entries allow that.
func (d *Dict[V]) flatten() {
	if len(d.small) == 0 || d.movable > 0 {
		return
	}
	for i := range d.small {
		if _, ok := d.small[i].flatValue(); !ok {
			return
		}
	}
	d.flat = flatOf(len(d.small), func(i int) (key, val string) {
		val, _ = d.small[i].flatValue()
		return d.small[i].Key, val
	})
	d.small = nil
}
