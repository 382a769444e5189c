package queues

import (
	"cmp"
	"context"
	"errors"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// A Finder finds the queues of a server. It remembers their names for a while, since to find
// them it goes over all keys. It may be used by many goroutines. Its memory is that of one
// user: what it remembers was found with that user's permissions.
type Finder struct {
	looking sync.Mutex // held while the names are looked for
	next    time.Time  // when to look again
	failed  error      // of the last look

	known atomic.Pointer[[]Queue] // without numbers
}

// How long a Finder remembers, and how much longer than it took to find them.
const (
	minRemembered = 10 * time.Second
	patience      = 50
)

const (
	maxPlain = 200  // lists and streams of no known library that are looked at, of each
	maxKnown = 2000 // queues of libraries
)

// Find returns all queues, with their numbers, by library, database and name.
func (f *Finder) Find(ctx context.Context, do Do) ([]Queue, error) {
	if err := f.look(ctx, do); err != nil {
		return nil, err
	}
	return f.measure(ctx, do)
}

// look finds the names of all queues, unless that was done lately.
func (f *Finder) look(ctx context.Context, do Do) error {
	f.looking.Lock()
	defer f.looking.Unlock()
	began := time.Now()
	if began.Before(f.next) {
		return f.failed
	}
	c := &client{ctx: ctx, do: do}
	defer c.leave()
	known, err := discover(c)
	took := time.Since(began)
	f.failed, f.next = err, time.Now().Add(patience*took)
	if err == nil {
		f.known.Store(&known)
		f.next = time.Now().Add(max(minRemembered, patience*took))
	}
	return err
}

// measure returns the queues that are known, with their numbers.
func (f *Finder) measure(ctx context.Context, do Do) ([]Queue, error) {
	known := f.known.Load()
	if known == nil {
		return nil, nil
	}
	c, all := &client{ctx: ctx, do: do}, slices.Clone(*known)
	defer c.leave()
	for i := range all {
		if err := all[i].measure(c); err != nil {
			return nil, err
		}
		all[i].estimateDrain(c)
	}
	return all, nil
}

// Of returns the queue whose jobs wait at a key, with its numbers. A key that is no known
// queue's is a plain list or stream, which may be empty. The key may also be a queue's name.
func (f *Finder) Of(ctx context.Context, do Do, db int, key string) (Queue, error) {
	all, err := f.Find(ctx, do)
	if err != nil {
		return Queue{}, err
	}
	for _, same := range []func(q *Queue) bool{
		func(q *Queue) bool { return q.Key == key },
		func(q *Queue) bool { return q.Name == key },
	} {
		for i := range all {
			if all[i].DB == db && same(&all[i]) {
				return all[i], nil
			}
		}
	}
	q := Queue{Library: "list", Name: key, DB: db, Key: key, places: plain(key, front), decode: decodeAny}
	c := &client{ctx: ctx, do: do}
	defer c.leave()
	return q, q.measure(c)
}

// discover goes over the keys of all databases.
func discover(c *client) ([]Queue, error) {
	dbs, err := c.databases()
	if err != nil {
		return nil, err
	}
	var all []Queue
	for _, c.db = range dbs {
		found := map[string]bool{}
		err := c.scan("", func(key string) bool {
			for i := range libraries {
				l := &libraries[i]
				for _, name := range l.names(c, key) {
					if id := l.name + " " + name; !found[id] && len(all) < maxKnown {
						found[id] = true
						all = append(all, l.make(c.db, name))
					}
				}
			}
			return true
		})
		if err != nil {
			return nil, err
		}
		all = addLeased(c, share(c.db, all))
		if all, err = addPlain(c, all); err != nil {
			return nil, err
		}
	}
	slices.SortFunc(all, func(a, b Queue) int {
		return cmp.Or(cmp.Compare(a.Library, b.Library), cmp.Compare(a.DB, b.DB), cmp.Compare(a.Name, b.Name))
	})
	return all, nil
}

func (l *library) make(db int, name string) Queue {
	q := l.queue(name)
	q.Library, q.Name, q.DB, q.decode, q.ids = l.name, name, db, l.decode, l.ids
	return q
}

// share adds the places that a library keeps for all its queues: to its only queue, or as a
// queue of their own.
func share(db int, all []Queue) []Queue {
	for i := range libraries {
		l := &libraries[i]
		if l.shared == nil {
			continue
		}
		var own []*Queue
		for j := range all {
			if all[j].Library == l.name && all[j].DB == db {
				own = append(own, &all[j])
			}
		}
		switch len(own) {
		case 0:
		case 1:
			for s, p := range l.shared {
				own[0].places[s] = p
			}
		default:
			all = append(all, Queue{Library: l.name, Name: All, DB: db, places: l.shared, decode: l.decode})
		}
	}
	return all
}

// Leases stands for a library in queues whose workers use QUEUE TAKE, see docs/leases.md.
const Leases = "leases"

// addLeased adds the lists that are used with leases. Other servers than trivet know none.
func addLeased(c *client, all []Queue) []Queue {
	taken := keysOf(c.db, all)
	left := maxKnown
	_ = c.pages(func(cursor string) []any { return []any{"QUEUE", "SCAN", cursor, "COUNT", 1000} }, func(key string) bool {
		if !taken[key] {
			all = append(all, Queue{Library: Leases, Name: key, DB: c.db, Key: key, places: withLeases(key), decode: decodeAny})
			left--
		}
		return left > 0
	})
	return all
}

// keysOf returns the keys where jobs of a database's queues wait.
func keysOf(db int, all []Queue) map[string]bool {
	keys := map[string]bool{}
	for _, q := range all {
		if q.DB == db {
			keys[q.Key] = true
		}
	}
	return keys
}

// random matches names that programs make up for one result, and which are no queue's.
var random = regexp.MustCompile(`[0-9a-f]{32}|[0-9a-f]{8}-[0-9a-f]{4}-`)

// addPlain adds the lists and streams of no library.
func addPlain(c *client, all []Queue) ([]Queue, error) {
	taken := keysOf(c.db, all)
	for _, kind := range []string{"list", "stream"} {
		left := maxPlain
		err := c.scan(kind, func(key string) bool {
			owned := slices.ContainsFunc(libraries, func(l library) bool { return l.owns(key) })
			if !taken[key] && !owned && !random.MatchString(key) {
				all = append(all, Queue{Library: kind, Name: key, DB: c.db, Key: key, places: plain(key, front), decode: decodeAny})
				left--
			}
			return left > 0
		})
		if err != nil {
			return nil, err
		}
	}
	return all, nil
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
		case n > 0 || len(addLeased(c, nil)) > 0:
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
	cursor := "0"
	for {
		v, err := c.call(command(cursor)...)
		if err != nil {
			return err
		}
		for _, key := range page(v) {
			if !f(key) {
				return nil
			}
		}
		parts, _ := v.([]any)
		if len(parts) != 2 || text(parts[0]) == "0" {
			return nil
		}
		cursor = text(parts[0])
	}
}

// measure fills in the numbers. Those that the user may not read stay nil.
func (q *Queue) measure(c *client) error {
	c.db = q.DB
	for s, p := range q.places {
		n, err := p.count(c)
		switch {
		case denied(err), errors.Is(err, errNotKept):
		case err != nil:
			return err
		default:
			*q.number(s) = &n
		}
	}
	if q.Key == "" {
		return nil
	}
	v, err := c.call("QUEUE", "INFO", q.Key)
	if err == nil && v != nil {
		flow := pairs(v)
		q.In, q.Out = number(flow["added-per-second"]), number(flow["removed-per-second"])
		q.added, _ = decimal(flow["added"])
		q.removed, _ = decimal(flow["removed"])
		if kind, _ := c.text("TYPE", q.Key); kind == "stream" && !q.deletes {
			q.Out = nil
		}
	}
	switch {
	case q.Waiting == nil:
		return nil
	case *q.Waiting == 0:
		q.Oldest = new(float64)
		return nil
	}
	// The first job may say since when it waits. Otherwise the node knows, if it saw it come.
	if jobs, err := q.jobs(c, Waiting, 1); err == nil && len(jobs) == 1 && jobs[0].At > 0 {
		age := max(float64(time.Now().UnixMilli())/1000-jobs[0].At, 0)
		q.Oldest = &age
	} else if ms := number(pairs(v)["oldest-ms"]); ms != nil {
		age := *ms / 1000
		q.Oldest = &age
	}
	return nil
}

func number(v any) *float64 {
	if f, ok := decimal(v); ok {
		return &f
	}
	return nil
}

// Jobs returns up to n jobs of a queue that a Finder has found, the next to run first.
func (q *Queue) Jobs(ctx context.Context, do Do, s State, n int) ([]Job, error) {
	c := &client{ctx: ctx, do: do, db: q.DB}
	defer c.leave()
	return q.jobs(c, s, n)
}

func (q *Queue) jobs(c *client, s State, n int) ([]Job, error) {
	list := q.places[s].list
	if list == nil {
		return nil, nil
	}
	found, err := list(c, n)
	if err != nil {
		return nil, err
	}
	c.queue = q
	jobs := make([]Job, 0, len(found))
	for _, e := range found {
		j := Job{State: s, ID: e.id, Raw: e.text}
		decodeSafely(q.decode, c, e, &j)
		j.Raw = j.Raw[:min(len(j.Raw), MaxRaw)]
		jobs = append(jobs, j)
	}
	return jobs, nil
}
