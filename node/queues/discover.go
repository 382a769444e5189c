package queues

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

const (
	maxPlain = 200  // lists and streams of no known library that are looked at, of each
	maxKnown = 2000 // queues of libraries
)

// A discovery goes over the keys of all databases.
type discovery struct {
	c      *client
	queues []Queue
	known  int             // queues of libraries
	cut    map[string]bool // what there is more of than is listed
}

func discover(c *client) (*Listing, error) {
	dbs, err := c.databases()
	if err != nil {
		return nil, err
	}
	d := discovery{c: c, cut: map[string]bool{}}
	for _, c.db = range dbs {
		if err := d.addLibraries(); err != nil {
			return nil, err
		}
		d.share()
		d.addLeased()
		if err := d.addPlain(); err != nil {
			return nil, err
		}
	}
	slices.SortFunc(d.queues, func(a, b Queue) int {
		return cmp.Or(cmp.Compare(a.Library, b.Library), cmp.Compare(a.DB, b.DB), cmp.Compare(a.Name, b.Name))
	})
	found := &Listing{Queues: d.queues}
	if len(d.cut) > 0 {
		found.Cut = "The list is cut: it has only " + strings.Join(slices.Sorted(maps.Keys(d.cut)), ", and ") + "."
	}
	return found, nil
}

// add adds a library's queue, and reports whether there was room for it.
func (d *discovery) add(q Queue) bool {
	if d.known == maxKnown {
		d.cut[fmt.Sprintf("%d queues of libraries", maxKnown)] = true
		return false
	}
	d.queues = append(d.queues, q)
	d.known++
	return true
}

func (d *discovery) addLibraries() error {
	found := map[string]bool{}
	return d.c.scan("", func(key string) bool {
		for _, l := range libraries {
			for _, name := range l.names(d.c, key) {
				if id := l.name + " " + name; !found[id] {
					found[id] = d.add(l.make(d.c.db, name))
				}
			}
		}
		return true
	})
}

func (l *library) make(db int, name string) Queue {
	q := l.queue(name)
	q.Library, q.Name, q.DB, q.library = l.name, cmp.Or(q.Name, name), db, l
	q.ID = encodeID(db, l.name, q.Name)
	return q
}

// share adds the places that a library keeps for all its queues: to its only queue, or as a
// queue of their own.
func (d *discovery) share() {
	db := d.c.db
	for _, l := range libraries {
		if l.shared == nil {
			continue
		}
		var own []Queue
		for _, q := range d.queues {
			if q.library == l && q.DB == db {
				own = append(own, q)
			}
		}
		switch len(own) {
		case 0:
		case 1:
			maps.Copy(own[0].places, l.shared)
		default:
			d.queues = append(d.queues, l.all(db))
		}
	}
}

// all returns the queue that stands for all of a library.
func (l *library) all(db int) Queue {
	return Queue{ID: encodeID(db, l.name, All), Library: l.name, Name: All, DB: db, library: l, places: l.shared}
}

// addLeased adds the lists that are used with leases.
func (d *discovery) addLeased() {
	taken := ownersOf(d.c.db, d.queues).keys
	d.c.scanLeased(func(key string) bool {
		if taken[key] != nil {
			return true
		}
		taken[key] = leases
		return d.add(leases.make(d.c.db, key))
	})
}

// scanLeased calls f with each list that is used with leases, until f returns false. Other
// servers than trivet know none.
func (c *client) scanLeased(f func(key string) bool) {
	_ = c.pages(func(cursor string) []any { return []any{"QUEUE", "SCAN", cursor, "COUNT", 1000} }, f)
}

func (c *client) hasLeases() (found bool) {
	c.scanLeased(func(string) bool {
		found = true
		return false
	})
	return found
}

// random matches names that programs make up for one result, and which are no queue's.
var random = regexp.MustCompile(`[0-9a-f]{32}|[0-9a-f]{8}-[0-9a-f]{4}-`)

// addPlain adds the lists and streams of no library.
func (d *discovery) addPlain() error {
	db := d.c.db
	owners := ownersOf(db, d.queues)
	for _, kind := range []string{"list", "stream"} {
		listed := map[string]bool{} // SCAN can return a key twice
		err := d.c.scan(kind, func(key string) bool {
			if listed[key] || owners.of(key) != nil || random.MatchString(key) {
				return true
			}
			if len(listed) == maxPlain {
				d.cut[fmt.Sprintf("%d of the %ss in database %d", maxPlain, kind, db)] = true
				return false
			}
			listed[key] = true
			d.queues = append(d.queues, owners.plain(kind, db, key))
			return true
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// owners knows which keys of a database belong to the queues of libraries.
type owners struct {
	keys     map[string]*library // where jobs wait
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

// maxDatabases is how many databases a server has, unless it was configured to have more.
const maxDatabases = 16

// databases returns those with keys, or with jobs that are out of their lists.
func (c *client) databases() (dbs []int, _ error) {
	for c.db = range maxDatabases {
		n, err := c.integer("DBSIZE")
		switch {
		case err != nil && c.db > 0: // the server has fewer, or the user may not use them
			return dbs, nil
		case err != nil:
			return nil, err
		case n > 0 || c.hasLeases():
			dbs = append(dbs, c.db)
		}
	}
	return dbs, nil
}

// scan calls f with each key, or with those of a type, until f returns false.
func (c *client) scan(kind string, f func(key string) bool) error {
	return c.pages(func(cursor string) []any {
		args := []any{"SCAN", cursor, "COUNT", 1000}
		if kind != "" {
			args = append(args, "TYPE", kind)
		}
		return args
	}, f)
}

// pages calls f with each element of the pages that a command returns, until f returns false.
func (c *client) pages(command func(cursor string) []any, f func(element string) bool) error {
	for cursor := "0"; ; {
		v, err := c.call(command(cursor)...)
		if err != nil {
			return err
		}
		next, elements := page(v)
		for _, key := range elements {
			if !f(key) {
				return nil
			}
		}
		if cursor = next; cursor == "0" || cursor == "" {
			return nil
		}
	}
}
