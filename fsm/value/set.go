package value

import (
	"fmt"
	"strings"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/num"
)

// A Set has members. As in Redis, one that has only ever held integers, and not too
// many, is in the order of their values; another small one is in the order in
// which its members came; a large one in that of their hashes.
type Set struct {
	Dict[struct{}]
	ints bool // only integers so far, which are flat and in the order of their values
}

// MaxInts is how many members a set of integers has at most before it becomes a large
// one. Redis calls it set-max-intset-entries.
const MaxInts = 512

// NewSet returns an empty set.
func NewSet(epoch uint64) *Set {
	return &Set{Dict: Dict[struct{}]{epoch: epoch}, ints: true}
}

// NewMixedSet returns an empty set that keeps integers as it does other members.
func NewMixedSet(epoch uint64) *Set {
	return &Set{Dict: Dict[struct{}]{epoch: epoch}}
}

func (s *Set) Clone(epoch uint64) Container {
	return &Set{Dict: s.copy(epoch), ints: s.ints}
}

// Integers reports whether the set has only ever held integers.
func (s *Set) Integers() bool { return s.ints }

// Has reports whether member is there.
func (s *Set) Has(member string) bool {
	_, ok := s.Get(member)
	return ok
}

// Add adds member and reports whether it is new. The first member that is no integer ends
// the order by value for good, as it ends an intset in Redis.
func (s *Set) Add(member string) bool {
	if !s.ints {
		return s.Put(member, struct{}{})
	}
	n, ok := num.Parse([]byte(member))
	if !ok {
		s.ints = false
		if s.Size() >= MaxSmall {
			s.spread()
		}
		return s.Put(member, struct{}{})
	}
	if s.Has(member) {
		return false
	}
	s.flat.insert(s.flat.count(func(key, _ string) bool {
		other, _ := num.Parse([]byte(key))
		return other < n
	}), member, "")
	if s.taken += Overhead + len(member); s.Size() > MaxInts {
		s.ints = false
		s.spread()
	}
	return true
}

// Search returns the steps of looking for a member of n bytes.
func (s *Set) Search(n int) int {
	if s.ints {
		return cost.Lookup
	}
	return s.Dict.Search(n)
}

// MemberBytes returns the number of bytes of all members.
func (s *Set) MemberBytes() int { return s.taken - s.Size()*Overhead }

// All calls f with the members in order, until it returns false.
func (s *Set) All(f func(member string) bool) {
	s.each(func(e *Entry[struct{}]) bool {
		if s.isFlat() {
			return f(strings.Clone(e.Key))
		}
		return f(e.Key)
	})
}

// Sizes calls f with the sizes of the first n members; val is 0.
func (s *Set) Sizes(n int, f func(key, val int)) {
	s.each(func(e *Entry[struct{}]) bool {
		f(len(e.Key), 0)
		n--
		return n > 0
	})
}

func (s *Set) Encode(e *Encoder) {
	form := s.form()
	if s.ints {
		form = formInts
	}
	s.encode(e, form)
}

// DecodeSet reads what Encode wrote.
func DecodeSet(d *Decoder, epoch uint64) Container {
	s := NewSet(epoch)
	form, limit := d.Byte(), MaxSmall
	switch form {
	case formInts:
		limit = MaxInts
	case formSmall, formLarge:
		s.ints = false
	default:
		d.Fail("set of form %d", form)
	}
	s.decode(d, s, form, limit)
	if s.ints && d.Err == nil && s.checkInts() != nil {
		d.Fail("set of integers that is damaged")
	}
	return s
}

func (s *Set) Check() error {
	limit := MaxSmall
	if s.ints {
		limit = MaxInts
		if err := s.checkInts(); err != nil {
			return err
		}
	}
	if err := s.check(limit); err != nil {
		return err
	}
	return checkBytes(s.taken, s.Size(), s.Sizes)
}

// checkInts reports a member of a set of integers that is none, or in a wrong place.
func (s *Set) checkInts() error {
	var last int64
	for i := range s.Size() {
		e := s.At(i)
		n, ok := num.Parse([]byte(e.Key))
		switch {
		case !ok:
			return fmt.Errorf("%q is no integer", e.Key)
		case i > 0 && n <= last:
			return fmt.Errorf("%q is out of order", e.Key)
		}
		last = n
	}
	return nil
}
