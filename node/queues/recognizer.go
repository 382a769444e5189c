package queues

import (
	"cmp"
	"slices"
	"strings"
)

// An entry is all that it takes to make a Queue. A Catalog has tens of thousands, so it is small.
type entry struct {
	library *library
	db      int
	name    string // with the namespace
	*layout        // never nil, and never changed
}

// A layout has the options of a library that change its keys.
type layout struct {
	namespace string // the start of all keys, and of the queue's name
	separator string // Celery's

	exchange, binding string // the set and its member that show a Celery queue
}

var usualLayout = new(layout)

func inNamespace(namespace string) *layout {
	if namespace == "" {
		return usualLayout
	}
	return &layout{namespace: namespace}
}

// named returns entries with the usual layout. A recognizer leaves the library and the database to its caller.
func named(names ...string) (all []entry) {
	for _, name := range names {
		all = append(all, entry{name: name, layout: usualLayout})
	}
	return all
}

// local returns the name that the application uses.
func (e entry) local() string { return e.name[len(e.namespace):] }

func (e entry) id() string { return encodeID(e.db, e.library.name, e.name) }

func (e entry) less(other entry) bool {
	if e.library != other.library {
		return e.library.name < other.library.name
	}
	return e.db < other.db || e.db == other.db && e.name < other.name
}

func (e entry) plain() bool { return e.library == &plainList || e.library == &plainStream }

// all returns the entry that stands for this queue and its siblings.
func (e entry) all() entry {
	return entry{e.library, e.db, e.namespace + All, inNamespace(e.namespace)}
}

func (e entry) isAll() bool { return e.library.shared != nil && e.local() == All }

// queue returns the queue without its numbers.
func (e entry) queue() Queue {
	var q Queue
	if !e.isAll() {
		q = e.library.queue(e)
	}
	if shared := e.library.shared; shared != nil {
		q.shared = shared(e.namespace)
	}
	if e.isAll() {
		q.places = q.shared
	}
	q.ID, q.Library, q.Name, q.Namespace, q.DB, q.entry = e.id(), e.library.name, e.name, e.namespace, e.db, e
	return q
}

func (l *library) make(db int, name string) Queue { return entry{l, db, name, usualLayout}.queue() }

// A recognizer finds the queues of one library. Only exists has to be right; the others propose candidates.
type recognizer interface {
	// signs are the keys that can make a queue appear.
	signs() []pattern
	// shownBy returns the queues that one of those keys stands for.
	shownBy(c *client, key string) ([]entry, error)
	// guess returns the queues that may have a text as their name, or as the key of a list or stream.
	guess(text string) []entry
	exists(c *client, e entry) (bool, error)
}

// A pattern matches keys of one type.
type pattern struct{ kind, prefix, suffix, infix string }

// glob returns the pattern for a form with one asterisk, or with one at each end.
func glob(kind, form string) pattern {
	parts := strings.Split(form, "*")
	if len(parts) == 3 {
		return pattern{kind: kind, infix: parts[1]}
	}
	return pattern{kind: kind, prefix: parts[0], suffix: parts[1]}
}

func (p *pattern) matches(key string) bool {
	return len(key) >= len(p.prefix)+len(p.suffix) && strings.HasSuffix(key, p.suffix) && strings.HasPrefix(key, p.prefix) &&
		(p.infix == "" || strings.Contains(key, p.infix))
}

// has reports whether a key has a type.
func (c *client) has(kind, key string) (bool, error) {
	found, err := c.text("TYPE", key)
	return found == kind, err
}

// hasAny reports whether there is a key for a name in one of the patterns.
func (c *client) hasAny(name string, patterns ...pattern) (_ bool, failure error) {
	for _, p := range patterns {
		found, err := c.has(p.kind, p.prefix+name+p.suffix)
		if found {
			return true, nil
		}
		failure = cmp.Or(failure, err)
	}
	return false, failure
}

// drained reports whether the node remembers that jobs have left a key. Some libraries have no key at all while their workers keep up.
func (c *client) drained(key string) bool {
	failure := c.failure
	v, _ := c.call("QUEUE", "INFO", key) // Redis has no such command
	c.failure = failure
	removed, _ := pairs(v)["removed"].(int64)
	return removed > 0
}

// byKeys is the recognizer of a library whose keys have the queue's name in them.
type byKeys struct {
	keys []pattern
	// confirm looks for more evidence, since any application may have such keys. It may be nil.
	confirm func(c *client, name string) (bool, error)
	// nests says that all keys that begin with the name and a colon are the queue's.
	nests bool
	// drains says that the first of the keys counts even after it is drained.
	drains bool
}

func (r byKeys) signs() []pattern { return r.keys }

func (r byKeys) shownBy(_ *client, key string) ([]entry, error) { return named(r.names(key)...), nil }

func (r byKeys) names(key string) (all []string) {
	for _, p := range r.keys {
		if p.matches(key) {
			all = append(all, key[len(p.prefix):len(key)-len(p.suffix)])
		}
	}
	return slices.Compact(all)
}

func (r byKeys) guess(text string) []entry {
	const deepest = 8
	names := append(r.names(text), text)
	for i := 1; r.nests && i < len(text) && len(names) < deepest; i++ {
		if text[i] == ':' {
			names = append(names, text[:i])
		}
	}
	return named(names...)
}

func (r byKeys) exists(c *client, e entry) (bool, error) {
	found, err := c.hasAny(e.name, r.keys...)
	if !found && err == nil && r.drains {
		found = c.drained(r.keys[0].prefix + e.name + r.keys[0].suffix)
	}
	if !found || r.confirm == nil {
		return found, err
	}
	return r.confirm(c, e.name)
}

// byRegistry is the recognizer of a library that lists its queues in a set.
type byRegistry struct {
	set    string
	member string  // what precedes a name in the set
	key    pattern // where jobs wait
}

func (r byRegistry) signs() []pattern { return []pattern{glob("set", r.set+"*")} }

func (r byRegistry) shownBy(c *client, key string) (all []entry, _ error) {
	if key != r.set {
		return nil, nil
	}
	err := c.members(key, func(member string) { all = append(all, named(strings.TrimPrefix(member, r.member))...) })
	return all, err
}

func (r byRegistry) guess(text string) []entry { return byKeys{keys: []pattern{r.key}}.guess(text) }

func (r byRegistry) exists(c *client, e entry) (bool, error) {
	return c.isMember(r.set, r.member+e.name)
}

// byRegistryOrKeys finds the queues that a registry lists, and those that have keys.
type byRegistryOrKeys struct {
	byRegistry
	keys byKeys
}

func (r byRegistryOrKeys) signs() []pattern {
	return slices.Concat(r.byRegistry.signs(), r.keys.signs())
}

func (r byRegistryOrKeys) shownBy(c *client, key string) ([]entry, error) {
	listed, err := r.byRegistry.shownBy(c, key)
	return append(listed, named(r.keys.names(key)...)...), err
}

func (r byRegistryOrKeys) exists(c *client, e entry) (bool, error) {
	if found, err := r.byRegistry.exists(c, e); found || err != nil {
		return found, err
	}
	return r.keys.exists(c, e)
}

func (c *client) isMember(set, member string) (bool, error) {
	n, err := c.integer("SISMEMBER", set, member)
	return n == 1, err
}

// members calls f with those of a set, or with more than a Catalog has room for.
func (c *client) members(set string, f func(member string)) error {
	left := maxCatalogBytes
	return c.pages(func(cursor string) []any { return []any{"SSCAN", set, cursor, "COUNT", 1000} }, func(member string) bool {
		f(member)
		left -= entryBytes/2 + len(member)/2
		return left > 0
	})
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
