package model

import (
	"slices"
	"strings"

	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// A Recognizer finds the queues of one library. Only Exists has to be right; the others propose candidates.
type Recognizer struct {
	// Markers are the keys that can make a queue appear.
	Markers []wire.Pattern
	// ShownBy returns the queues that one of those keys stands for, if Guess does not.
	ShownBy func(c *wire.Client, key string) ([]Entry, error)
	// Guess returns the queues that may have a text as their name, or as the key of a list or stream.
	Guess  func(text string) []Entry
	Exists func(c *wire.Client, e Entry) (bool, error)
	// Claims reports whether a list or stream is the library's, if its name tells neither that nor its queue.
	Claims func(c *wire.Client, key string) bool
	// Idle returns the name of a queue that has none of those keys, from its name or key. Only a thorough call may take long.
	Idle func(c *wire.Client, text string, thorough bool) (name string, found bool)
}

// ByKeys is the recognizer of a library whose keys have the queue's name in them.
type ByKeys struct {
	Keys []wire.Pattern
	// Confirm looks for more evidence, since any application may have such keys. It may be nil.
	Confirm func(c *wire.Client, name string) (bool, error)
	// Nests says that all keys that begin with the name and a colon are the queue's.
	Nests bool
	// Drains says that the first of the keys counts even after it is drained.
	Drains bool
	Pauses bool // an empty queue exists while its first key is paused
}

func (r ByKeys) Recognizer() Recognizer {
	shownBy := func(_ *wire.Client, key string) ([]Entry, error) { return Named(r.Names(key)...), nil }
	return Recognizer{Markers: r.Keys, ShownBy: shownBy, Guess: r.guess, Exists: r.Exists}
}

func (r ByKeys) Names(key string) (all []string) {
	for _, p := range r.Keys {
		if p.Matches(key) {
			all = append(all, key[len(p.Prefix):len(key)-len(p.Suffix)])
		}
	}
	return slices.Compact(all)
}

func (r ByKeys) guess(text string) []Entry {
	const deepest = 8
	names := append(r.Names(text), text)
	for i := 1; r.Nests && i < len(text) && len(names) < deepest; i++ {
		if text[i] == ':' {
			names = append(names, text[:i])
		}
	}
	return Named(names...)
}

func (r ByKeys) Exists(c *wire.Client, e Entry) (bool, error) {
	found, err := c.HasAny(e.Name, r.Keys...)
	if !found && err == nil && r.Drains {
		found = c.Drained(r.Keys[0].Prefix + e.Name + r.Keys[0].Suffix)
	}
	if !found && err == nil && r.Pauses {
		key := r.Keys[0].Prefix + e.Name + r.Keys[0].Suffix
		found, err = c.Has("none", key)
		found = found && c.Paused(key)
	}
	if !found || r.Confirm == nil {
		return found, err
	}
	return r.Confirm(c, e.Name)
}

// ByRegistry returns the recognizer of a library that lists its queues in a set, each after a prefix. It also finds
// those that have other keys.
func ByRegistry(set, prefix string, waiting wire.Pattern, other ...wire.Pattern) Recognizer {
	keys := ByKeys{Keys: other}
	return Recognizer{
		Markers: append([]wire.Pattern{wire.Glob("set", set+"*")}, other...),
		ShownBy: func(c *wire.Client, key string) (all []Entry, _ error) {
			if key != set {
				return Named(keys.Names(key)...), nil
			}
			err := c.Members(key, func(member string) { all = append(all, Named(strings.TrimPrefix(member, prefix))...) })
			return all, err
		},
		Guess: ByKeys{Keys: []wire.Pattern{waiting}}.guess,
		Exists: func(c *wire.Client, e Entry) (bool, error) {
			if found, err := c.IsMember(set, prefix+e.Name); found || err != nil {
				return found, err
			}
			return keys.Exists(c, e)
		},
	}
}

// Shown returns the queues that a marker stands for.
func (r *Recognizer) Shown(c *wire.Client, key string) ([]Entry, error) {
	if r.ShownBy == nil {
		return r.Guess(key), nil
	}
	return r.ShownBy(c, key)
}
