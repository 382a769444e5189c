package queues

import (
	"cmp"
	"strings"
)

// owners knows which keys of a database belong to the queues of libraries.
type owners struct {
	keys     map[string]*library // where jobs wait, and helpers
	prefixes map[string]*library // each ends with a colon
}

func ownersOf(db int, all []Queue) owners {
	o := owners{map[string]*library{}, map[string]*library{}}
	for _, q := range all {
		if q.DB != db || q.Key == "" || q.unknown() {
			continue
		}
		o.keys[q.Key] = q.library
		for _, s := range q.places[Waiting] {
			o.keys[cmp.Or(s.key, q.Key)] = q.library
		}
		for _, key := range q.helpers {
			o.keys[key] = q.library
		}
		if q.prefix != "" {
			o.prefixes[q.prefix] = q.library
		}
	}
	return o
}

// of returns the library that a key belongs to, or nil.
func (o owners) of(key string) *library {
	if l := o.keys[key]; l != nil {
		return l
	}
	for i := range len(key) {
		if key[i] == ':' && o.prefixes[key[:i+1]] != nil {
			return o.prefixes[key[:i+1]]
		}
	}
	for _, l := range libraries {
		if l.owns != nil && l.owns(key) {
			return l
		}
	}
	return nil
}

// owns reports whether a list or stream is part of this queue. One with leases is only if this queue's jobs wait in it.
func (e entry) owns(key entry) bool {
	o := ownersOf(e.db, []Queue{e.queue()})
	return o.keys[key.name] != nil || key.library != leases && o.of(key.name) != nil
}

// plain returns a key as a list or stream of no library. The dead jobs of a queue with leases
// have the same order under either name.
func (o owners) plain(kind string, db int, key string) Queue {
	if kind == "stream" {
		return plainStream.make(db, key)
	}
	q := plainList.make(db, key)
	if base, ok := strings.CutSuffix(key, deadSuffix); ok && o.keys[base] == leases {
		q.places = map[State]place{Waiting: deadLetters(key)}
	}
	return q
}
