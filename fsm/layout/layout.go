// Package layout describes, as plain data, where job libraries keep their jobs. The leader puts a [Set] into the log,
// so the state machine can limit queues and protect jobs from eviction without knowing any library.
package layout

import (
	"encoding/json"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// A Set is all that the state machine knows about key names.
type Set struct {
	Queues []Queue   // the first that matches a key applies; without one, the key is a queue by itself
	Jobs   []Pattern // keys that a job depends on although they expire; eviction never deletes them
	Locks  []Pattern // keys of running jobs; eviction deletes them last
}

// A Queue says which keys together hold the waiting jobs of a queue. Its fields are templates: $1 and $2 stand for
// any text in one of the Keys, and for the same text in all other places.
type Queue struct {
	Name string
	Keys []string // lists or streams; the first identifies the queue

	// Separators say that the first key also has priorities: it is followed by a separator and a digit from 1 to 9.
	// A queue uses the first one for which a condition holds.
	Separators []string    `json:",omitempty"`
	If         []Condition `json:",omitempty"` // one of them must hold, if there are any

	Sorted    bool `json:",omitempty"` // the Keys may be sorted sets
	Auxiliary bool `json:",omitempty"` // the Keys hold no jobs, so a limit applies only if it names them

	// If the Keys hold IDs, the jobs are in one Hash, or each has a key: Data, which ends with $id.
	Hash string `json:",omitempty"`
	Data string `json:",omitempty"`
}

// A Condition holds if a key exists or, given a Member, if it is a set with that member. $s stands for the separator.
type Condition struct {
	Key    string
	Member string `json:",omitempty"`
}

// A Pattern matches the keys that have all of its parts.
type Pattern struct {
	Prefix string `json:",omitempty"`
	Infix  string `json:",omitempty"`
	Suffix string `json:",omitempty"`
}

// HoldsJob reports whether a key matches one of the Jobs.
func (s *Set) HoldsJob(key string) bool { return matchesAny(s.Jobs, key) }

// IsLock reports whether a key matches one of the Locks.
func (s *Set) IsLock(key string) bool { return matchesAny(s.Locks, key) }

func matchesAny(patterns []Pattern, key string) bool {
	for i := range patterns {
		p := &patterns[i]
		if strings.HasPrefix(key, p.Prefix) && strings.HasSuffix(key, p.Suffix) && strings.Contains(key, p.Infix) {
			return true
		}
	}
	return false
}

// String returns the form that the log has.
func (s *Set) String() string {
	text, _ := json.Marshal(s) // it has only strings and booleans
	return string(text)
}

// Parse is the inverse of String. It returns an empty set for any other text.
func Parse(text string) *Set {
	s := new(Set)
	if text == "" || json.Unmarshal([]byte(text), s) != nil {
		return new(Set)
	}
	return s
}

// LimitName returns the name by which a limit applies to one queue alone, such as @0/mail. Key is the queue's first.
func LimitName(db int, key string) string {
	name := fmt.Appendf(nil, "@%d/", db)
	for key != "" {
		r, size := utf8.DecodeRuneInString(key)
		if r == utf8.RuneError || unicode.IsControl(r) || unicode.IsSpace(r) || strings.ContainsRune("%*=", r) {
			for _, b := range []byte(key[:size]) {
				name = fmt.Appendf(name, "%%%02X", b)
			}
		} else {
			name = append(name, key[:size]...)
		}
		key = key[size:]
	}
	return string(name)
}

// IsLimitName reports whether a text has the form of a LimitName.
func IsLimitName(text string) bool {
	rest, marked := strings.CutPrefix(text, "@")
	key := strings.TrimLeft(rest, "0123456789")
	return marked && key != rest && strings.HasPrefix(key, "/") && !strings.Contains(key, "*")
}
