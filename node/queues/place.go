package queues

import (
	"math"
	"slices"
)

// A place has the jobs of one state, in one source or several.
type place []source

// A source is a key, or something like it, that holds jobs or their IDs.
type source struct {
	key    string
	part   string // the library's name for it, if its script or decoder needs one
	kind   string // the type that the key must have for actions; "" if there are none
	next   end    // where workers take from a list
	newest bool   // jobs are listed newest first, and are acted on oldest first
	held   bool   // its jobs wait for other jobs, so they cannot run now

	results *resultStore // if it has the results of jobs in any state

	// due returns when the library should move an element on, in Unix seconds. It is nil unless jobs wait for a time.
	due func(e element) float64

	count func(c *client) (int64, error)
	// read returns up to n elements that follow a position, and none only at the end. Reversed
	// is for a source that lists the newest first. Read is nil if the jobs cannot be told apart.
	read func(c *client, from position, n int, reversed bool) ([]element, error)
}

// An element is what a source holds of a job: the job itself, or its ID.
type element struct {
	text     string
	id       string  // of a stream's entry, or of a lease
	at       float64 // the score in a sorted set; 0 for none
	attempts int64   // of a lease

	holder holder   // the kind of structure that it is in
	after  position // where a walk goes on
}

// A holder says how a script removes an element. The values are known to lua/prelude.lua.
type holder string

const (
	fromFront  holder = "front" // of a list
	fromBack   holder = "back"
	fromSorted holder = "zset"
	fromStream holder = "stream"
	fromLeases holder = "lease"
)

// end says from which end of a list workers take jobs.
type end bool

const (
	front end = false
	back  end = true
)

func several(places ...place) place { return slices.Concat(places...) }

// named sets the part of a place that has one source.
func (p place) named(part string) place {
	p[0].part = part
	return p
}

// held marks a place with one source whose jobs wait for other jobs.
func (p place) held() place {
	p[0].held = true
	return p
}

// timed sets the due function of a place that has one source.
func (p place) timed(due func(element) float64) place {
	p[0].due = due
	return p
}

func byScore(e element) float64 { return seconds(e.at) }

func (p place) count(c *client) (sum int64, _ error) {
	for _, s := range p {
		n, err := s.count(c)
		if err != nil {
			return 0, err
		}
		sum += n
	}
	return sum, nil
}

// at is the place of all that a key holds, whatever its type.
func at(key string, next end) place { return keyed(source{key: key, next: next}) }

// inList is at for a key that should be a list.
func inList(key string, next end) place { return keyed(source{key: key, kind: "list", next: next}) }

// inSorted is at for a key that should be a sorted set.
func inSorted(key string) place { return keyed(source{key: key, kind: "zset"}) }

// newestFirst is the place of a sorted set by time, listed from its highest score.
func newestFirst(key string) place { return keyed(source{key: key, kind: "zset", newest: true}) }

// lengths are the commands for the number of elements, by type.
var lengths = map[string]string{"list": "LLEN", "set": "SCARD", "hash": "HLEN", "zset": "ZCARD", "stream": "XLEN"}

func (c *client) length(key string) (int64, error) {
	kind, err := c.text("TYPE", key)
	command := lengths[kind]
	if err != nil || command == "" {
		return 0, err
	}
	return c.integer(command, key)
}

// keyed completes a source that reads its key by the key's type.
func keyed(s source) place {
	s.count = func(c *client) (int64, error) { return c.length(s.key) }
	s.read = func(c *client, from position, n int, reversed bool) ([]element, error) {
		kind, err := c.text("TYPE", s.key)
		switch {
		case err != nil:
			return nil, err
		case kind == "list":
			return listReader{c, s.key, s.next != end(reversed), !s.newest}.read(from, n)
		case kind == "zset":
			return c.readSorted(s.key, s.newest && !reversed, from, n)
		case kind == "set":
			return c.readScanned("SSCAN", s.key, 1, from, n)
		case kind == "hash":
			return c.readScanned("HSCAN", s.key, 2, from, n)
		}
		return nil, nil
	}
	return place{s}
}

// computed is a place whose jobs can only be read from the start. First returns the first n, and
// may be nil.
func computed(count func(c *client) (int64, error), first func(c *client, n int) ([]element, error)) place {
	s := source{count: count}
	if first == nil {
		return place{s}
	}
	s.read = func(c *client, from position, n int, _ bool) ([]element, error) {
		// Reading as much again as was skipped keeps a long walk linear; the walker buffers it.
		skip := int(min(from.index, math.MaxInt32/2))
		all, err := first(c, skip+max(n, skip))
		all = all[min(skip, len(all)):]
		for i := range all {
			all[i].after = position{index: from.index + int64(i) + 1}
		}
		return all, err
	}
	return place{s}
}

// between is the place of a sorted set's members with these scores, as ZCOUNT has them.
func between(key string, low, high any) place {
	return computed(
		func(c *client) (int64, error) { return c.integer("ZCOUNT", key, low, high) },
		func(c *client, n int) ([]element, error) { return c.byScore(key, low, high, n) },
	)
}

// either chooses one of two places, each with one source, by whether the key is a stream.
func either(key string, otherwise, stream place) place {
	choose := func(c *client) source {
		if kind, _ := c.text("TYPE", key); kind == "stream" {
			return stream[0]
		}
		return otherwise[0]
	}
	s := otherwise[0]
	if s.kind != "" {
		s.kind = listOrStream
	}
	s.count = func(c *client) (int64, error) { return choose(c).count(c) }
	s.read = func(c *client, from position, n int, reversed bool) ([]element, error) {
		if read := choose(c).read; read != nil {
			return read(c, from, n, reversed)
		}
		return nil, nil
	}
	return place{s}
}

const listOrStream = "list or stream"

// accepts reports whether the source's key may have a type.
func (s *source) accepts(kind string) bool {
	return s.kind == "" || kind == "none" || kind == s.kind || s.kind == listOrStream && (kind == "list" || kind == "stream")
}
