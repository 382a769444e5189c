package acl

import (
	"errors"
	"iter"
	"slices"
	"strconv"
	"strings"
)

// MaxDatabases is how many databases rules can name.
const MaxDatabases = 256

// Databases is a set of databases. The zero value has them all, as a user without a rule about them does.
type Databases struct {
	confined bool
	bits     [MaxDatabases / 64]uint64
}

// NoDatabases returns the empty set.
func NoDatabases() Databases { return Databases{confined: true} }

// All reports whether no rule confines the set. One that lists every number is still confined.
func (d Databases) All() bool { return !d.confined }

// Has reports whether a database is in the set.
func (d Databases) Has(db int) bool {
	return !d.confined || uint(db) < MaxDatabases && d.bits[db/64]&(1<<(db%64)) != 0
}

// With returns the set with one more database, which must be below MaxDatabases.
func (d Databases) With(db int) Databases {
	if d.confined {
		d.bits[db/64] |= 1 << (db % 64)
	}
	return d
}

// Overlaps reports whether some database is in both sets.
func (d Databases) Overlaps(other Databases) bool {
	if d.All() || other.All() {
		return d != NoDatabases() && other != NoDatabases()
	}
	for i, word := range d.bits {
		if word&other.bits[i] != 0 {
			return true
		}
	}
	return false
}

func (d Databases) union(other Databases) Databases {
	if d.All() || other.All() {
		return Databases{}
	}
	for i, word := range other.bits {
		d.bits[i] |= word
	}
	return d
}

// Each yields the databases in ascending order.
func (d Databases) Each() iter.Seq[int] {
	return func(yield func(int) bool) {
		for db := range MaxDatabases {
			if d.Has(db) && !yield(db) {
				return
			}
		}
	}
}

// String returns the rule that gives the set.
func (d Databases) String() string {
	switch d {
	case Databases{}:
		return "alldbs"
	case NoDatabases():
		return "resetdbs"
	}
	var numbers []string
	for db := range d.Each() {
		numbers = append(numbers, strconv.Itoa(db))
	}
	return databasesPrefix + strings.Join(numbers, ",")
}

const databasesPrefix = "db="

// isDatabaseRule reports whether a rule, valid or not, is about databases.
func isDatabaseRule(rule string) bool {
	start := rule[:min(len(rule), len(databasesPrefix))]
	return strings.EqualFold(start, databasesPrefix) || strings.EqualFold(rule, "alldbs") || strings.EqualFold(rule, "resetdbs")
}

// NamesDatabases reports whether one of the rules, or of those in their selectors, is about databases.
func NamesDatabases(rules []string) bool {
	merged, _ := merge(rules) // rules that cannot be merged are refused anyway
	return slices.ContainsFunc(merged, func(rule string) bool {
		if strings.HasPrefix(rule, "(") {
			return slices.ContainsFunc(words(rule[1:len(rule)-1]), isDatabaseRule)
		}
		return isDatabaseRule(rule)
	})
}

// parseDatabases reads a rule for which isDatabaseRule holds.
func parseDatabases(rule string) (Databases, fault) {
	d := NoDatabases()
	switch {
	case strings.EqualFold(rule, "alldbs"):
		return Databases{}, faultNone
	case strings.EqualFold(rule, "resetdbs"):
		return d, faultNone
	case strings.HasSuffix(rule, ","):
		return d, faultSyntax
	}
	for number := range strings.SplitSeq(rule[len(databasesPrefix):], ",") {
		db, err := strconv.Atoi(strings.TrimLeft(number, " "))
		switch {
		case errors.Is(err, strconv.ErrSyntax):
			return d, faultSyntax
		case err != nil || db < 0 || db >= MaxDatabases:
			return d, faultDatabase
		}
		d = d.With(db)
	}
	return d, faultNone
}

// Confined reports whether a rule keeps one of the user's selectors from some databases.
func (u *User) Confined() bool {
	for i := range u.Selectors {
		if !u.Selectors[i].Databases.All() {
			return true
		}
	}
	return false
}

// Databases returns those that the user may know about. For a confined user only selectors with keys count, so that one
// which merely grants a command, such as (+config|get), opens no database.
func (u *User) Databases() Databases {
	if !u.Confined() {
		return Databases{}
	}
	d := NoDatabases()
	for i := range u.Selectors {
		if s := &u.Selectors[i]; s.AllKeys || len(s.Keys) > 0 {
			d = d.union(s.Databases)
		}
	}
	return d
}

// AnyConfined reports whether some user is confined.
func (s *Users) AnyConfined() bool {
	return slices.ContainsFunc(s.names, func(name string) bool { return s.byName[name].Confined() })
}
