package promises

import (
	"maps"
	"slices"
	"testing"
)

// A set holds names, each in the form in which a failure shows it.
type set map[string]bool

// without returns the names that another set lacks, sorted.
func (s set) without(other set) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s)), func(name string) bool { return other[name] })
}

// A shape is the fields of a JSON document.
type shape struct {
	owner  string // the Go type, or the function where it has no name
	fields set
}

// lostFields returns the fields that shapes have lost. The name of a Go type is no part of
// its JSON, so a shape may live on under an owner that is new. Other owners do not count:
// one of them may have the same fields by chance.
func lostFields(before, now []shape) set {
	owners, lost := set{}, set{}
	for _, s := range before {
		owners[s.owner] = true
	}
	for _, s := range before {
		least := s.fields.without(nil)
		stays := slices.ContainsFunc(now, func(n shape) bool { return n.owner == s.owner })
		for _, heir := range now {
			lacks := s.fields.without(heir.fields)
			moved := !owners[heir.owner] && (!stays || len(lacks) == 0)
			if (heir.owner == s.owner || moved) && len(lacks) < len(least) {
				least = lacks
			}
		}
		for _, field := range least {
			lost[s.owner+": "+field] = true
		}
	}
	return lost
}

func TestLostFields(t *testing.T) {
	of := func(owner string, fields ...string) shape {
		s := shape{owner, set{}}
		for _, f := range fields {
			s.fields[f] = true
		}
		return s
	}
	other := of("a.other", "id", "name", "role")
	before := []shape{of("a.hello", "id", "name"), other}
	for _, c := range []struct {
		what string
		now  shape
		want []string
	}{
		{"the same", of("a.hello", "id", "name"), nil},
		{"a field more", of("a.hello", "id", "name", "age"), nil},
		{"moved and renamed", of("b.greeting", "id", "name"), nil},
		{"a field less, which another type has", of("a.hello", "id"), []string{"a.hello: name"}},
		{"a field renamed", of("a.hello", "id", "Name"), []string{"a.hello: name"}},
		{"moved, and a field less", of("b.hello", "id"), []string{"a.hello: name"}},
		{"gone", other, []string{"a.hello: id", "a.hello: name"}},
	} {
		if got := lostFields(before, []shape{c.now, other}).without(nil); !slices.Equal(got, c.want) {
			t.Errorf("%s: lost %q, want %q", c.what, got, c.want)
		}
	}
}
