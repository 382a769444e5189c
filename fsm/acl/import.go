package acl

import (
	"slices"
	"strings"
)

// An Import says which users a cluster takes from data, which is a backup or its primary.
type Import uint8

// The numbers are part of the snapshot format.
const (
	ImportUnasked Import = iota // none, and nobody has chosen that
	ImportNone
	ImportNamed // all but the default user
	ImportAll
)

var importSuffixes = [...]string{ImportNone: " users=none", ImportNamed: " users=named", ImportAll: " users=all"}

// Suffix is what a command in the log appends to its last argument.
func (i Import) Suffix() string { return importSuffixes[i] }

// CutImport removes a Suffix from an argument.
func CutImport(arg string) (rest string, _ Import) {
	for i := ImportNone; i <= ImportAll; i++ {
		if rest, ok := strings.CutSuffix(arg, i.Suffix()); ok {
			return rest, i
		}
	}
	return arg, ImportUnasked
}

// Takes reports whether the data decides about a user.
func (i Import) Takes(name string) bool { return i == ImportAll || i == ImportNamed && name != Default }

// Imported returns the users that a cluster has after it has loaded data with others.
func (s *Users) Imported(from *Users, i Import) *Users {
	switch i {
	case ImportAll:
		return from.UnderConfiguredPassword()
	case ImportNamed:
		return from.With(s.Get(Default))
	}
	return s
}

// UnderConfiguredPassword returns the users with a default user whose nopass, if it has that, only counts on a
// node without a configured password.
func (s *Users) UnderConfiguredPassword() *Users {
	u := *s.Get(Default)
	if !u.NoPass || u.Configured {
		return s
	}
	u.Configured = true
	return s.With(&u)
}

// Differing returns the sorted names of the users that only one side has, or that have other rules.
func (s *Users) Differing(other *Users) []string {
	names := slices.Concat(s.names, other.names)
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool {
		a, b := s.Get(name), other.Get(name)
		return a != nil && b != nil && slices.Equal(a.Rules(), b.Rules())
	})
}
