// Package place counts and reads the lists, sets, hashes and streams that hold jobs, while other clients change them.
package place

import (
	"errors"
	"math"

	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// A Place has the jobs of one state, in one source or several.
type Place []Source

// A Source is a key, or something like it, that holds jobs or their IDs.
type Source struct {
	Key    string
	Part   string // the library's name for it, if its script or decoder needs one
	Kind   string // the type that the key must have for actions; "" if there are none
	Next   End    // where workers take from a list
	Newest bool   // jobs are listed newest first, and are acted on oldest first
	Held   bool   // its jobs wait for other jobs, so they cannot run now

	Direct bool // jobs come to wait here without passing the queue's Key

	Results *ResultStore // if it has the results of jobs in any state

	// Due returns when the library should move an element on, in Unix seconds. It is nil unless jobs wait for a time.
	Due func(e Element) float64

	Count func(c *wire.Client) (int64, error)
	// Read returns up to n elements that follow a position, and none only at the end. Reversed
	// is for a source that lists the newest first. Read is nil if the jobs cannot be told apart.
	Read func(c *wire.Client, from Position, n int, reversed bool) ([]Element, error)
}

// An Element is what a source holds of a job: the job itself, or its ID.
type Element struct {
	Text     string
	ID       string  // of a stream's entry or of a lease, or the field of a hash
	Key      string  // that has it, if each worker has its own
	At       float64 // the score in a sorted set; 0 for none
	Attempts int64   // of a lease

	Holder holder   // the kind of structure that it is in
	After  Position // where a walk goes on
}

// A holder says how a script removes an element. The values are known to prelude.lua.
type holder string

const (
	FromFront  holder = "front" // of a list
	FromBack   holder = "back"
	FromSorted holder = "zset"
	FromSet    holder = "set"
	FromHash   holder = "hash"
	FromStream holder = "stream"
	FromLeases holder = "lease"
)

// End says from which end of a list workers take jobs.
type End bool

const (
	Front End = false
	Back  End = true
)

// Named sets the part of a place that has one source.
func (p Place) Named(part string) Place {
	p[0].Part = part
	return p
}

// Held marks a place with one source whose jobs wait for other jobs.
func (p Place) Held() Place {
	p[0].Held = true
	return p
}

// Timed sets the due function of a place that has one source.
func (p Place) Timed(due func(Element) float64) Place {
	p[0].Due = due
	return p
}

func (p Place) Count(c *wire.Client) (sum int64, _ error) {
	for _, s := range p {
		n, err := s.Count(c)
		if err != nil {
			return 0, err
		}
		sum += n
	}
	return sum, nil
}

// At is the place of all that a key holds, whatever its type.
func At(key string, next End) Place { return Keyed(Source{Key: key, Next: next}) }

// InList is at for a key that should be a list.
func InList(key string, next End) Place { return Keyed(Source{Key: key, Kind: "list", Next: next}) }

// InSorted is at for a key that should be a sorted set.
func InSorted(key string) Place { return Keyed(Source{Key: key, Kind: "zset"}) }

// NewestFirst is the place of a sorted set by time, listed from its highest score.
func NewestFirst(key string) Place { return Keyed(Source{Key: key, Kind: "zset", Newest: true}) }

// Keyed completes a source that reads its key by the key's type.
func Keyed(s Source) Place {
	s.Count = func(c *wire.Client) (int64, error) { return c.Length(s.Key) }
	s.Read = func(c *wire.Client, from Position, n int, reversed bool) ([]Element, error) {
		kind, err := c.Text("TYPE", s.Key)
		switch {
		case err != nil:
			return nil, err
		case kind == "list":
			return listReader{c, s.Key, s.Next != End(reversed), !s.Newest}.read(from, n)
		case kind == "zset":
			return readSorted(c, s.Key, s.Newest && !reversed, from, n)
		case kind == "set":
			return readScanned(c, "SSCAN", s.Key, 1, from, n)
		case kind == "hash":
			return readScanned(c, "HSCAN", s.Key, 2, from, n)
		}
		return nil, nil
	}
	return Place{s}
}

// Computed is a place whose jobs can only be read from the start. First returns the first n, and
// may be nil.
func Computed(count func(c *wire.Client) (int64, error), first func(c *wire.Client, n int) ([]Element, error)) Place {
	s := Source{Count: count}
	if first == nil {
		return Place{s}
	}
	s.Read = func(c *wire.Client, from Position, n int, _ bool) ([]Element, error) {
		// Reading as much again as was skipped keeps a long walk linear; the walker buffers it.
		skip := int(min(from.Index, math.MaxInt32/2))
		all, err := first(c, skip+max(n, skip))
		all = all[min(skip, len(all)):]
		for i := range all {
			all[i].After = Position{Index: from.Index + int64(i) + 1}
		}
		return all, err
	}
	return Place{s}
}

// Between is the place of a sorted set's members with these scores, as ZCOUNT has them.
func Between(key string, low, high any) Place {
	return Computed(
		func(c *wire.Client) (int64, error) { return c.Integer("ZCOUNT", key, low, high) },
		func(c *wire.Client, n int) ([]Element, error) { return RangeByScore(c, key, low, high, n) },
	)
}

// Either chooses one of two places, each with one source, by whether the key is a stream.
func Either(key string, otherwise, stream Place) Place {
	choose := func(c *wire.Client) Source {
		if kind, _ := c.Text("TYPE", key); kind == "stream" {
			return stream[0]
		}
		return otherwise[0]
	}
	s := otherwise[0]
	if s.Kind != "" {
		s.Kind = listOrStream
	}
	s.Count = func(c *wire.Client) (int64, error) { return choose(c).Count(c) }
	s.Read = func(c *wire.Client, from Position, n int, reversed bool) ([]Element, error) {
		if read := choose(c).Read; read != nil {
			return read(c, from, n, reversed)
		}
		return nil, nil
	}
	return Place{s}
}

const listOrStream = "list or stream"

// Accepts reports whether the source's key may have a type.
func (s *Source) Accepts(kind string) bool {
	return s.Kind == "" || kind == "none" || kind == s.Kind || s.Kind == listOrStream && (kind == "list" || kind == "stream")
}

// Direct marks a place with one source that jobs with a priority enter.
func (p Place) Direct() Place {
	p[0].Direct = true
	return p
}

// ErrNotKept says that a library does not keep the jobs of a state.
var ErrNotKept = errors.New("not kept")

// Popped is the place of jobs that workers took by plain pops, of which nothing is kept.
var Popped = Computed(func(*wire.Client) (int64, error) { return 0, ErrNotKept }, nil)

func ByScore(e Element) float64 { return Seconds(e.At) }

// Seconds makes Unix seconds of a time that may be in milli-, micro- or nanoseconds.
func Seconds(at float64) float64 {
	if math.IsInf(at, 0) || math.IsNaN(at) { // JSON has neither
		return 0
	}
	for at > 1e11 {
		at /= 1000
	}
	return at
}

func TextsOf(batch []Element) []string {
	all := make([]string, len(batch))
	for i, e := range batch {
		all[i] = e.Text
	}
	return all
}
