package queues

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

// Destination returns the queue that Move puts jobs into. If several libraries use the name and
// none is given, the one that the jobs come from is meant. A new queue gets the layout of that library.
func (f *Finder) Destination(ctx context.Context, do Do, from *Queue, library, name string) (Queue, error) {
	if name == "" || name == All {
		return Queue{}, errorf(ErrInvalid, "jobs cannot be moved to %s, which does not stand for one queue; name one of them", printable(name))
	}
	return f.one(ctx, do, like(from.DB, name), func(c *client, known []Queue) (Queue, error) {
		found := matching(known, from.DB, library, name)
		if own := matching(found, from.DB, from.Library, name); len(own) > 0 {
			found = own
		}
		if len(found) > 0 {
			return only(found, name)
		}
		q, err := c.newDestination(known, from, name)
		if err == nil && library != "" && library != q.Library && !q.unknown() {
			err = errorf(ErrNotFound, "%s has no queue called %s", printable(library), printable(name))
		}
		if full := from.nameBeside(name); err == nil && q.absent && q.unknown() && len(matching(known, from.DB, from.Library, full)) > 0 {
			err = errorf(ErrNotFound, "no worker of %s would read %s; its queue of that name is %s", from.Library, printable(name), printable(full))
		}
		if q.absent {
			q.hint = suggest(slices.DeleteFunc(slices.Clone(known), func(q Queue) bool { return q.ID == from.ID || q.DB != from.DB }), from.DB, name)
		}
		return q, err
	})
}

// nameBeside returns the full name of a queue that has the same prefix.
func (q *Queue) nameBeside(name string) string {
	prefix := q.namespace
	if before, _, _ := strings.Cut(q.Name, "queues:"); q.library == laravel {
		prefix, name = before+"queues:", strings.TrimPrefix(name, "queues:")
	}
	return prefix + strings.TrimPrefix(name, prefix)
}

// newDestination returns a queue that discovery has not found.
func (c *client) newDestination(known []Queue, from *Queue, name string) (Queue, error) {
	plain, kind, err := c.unlisted(known, from.DB, name)
	switch {
	case err != nil:
		return plain, err
	case kind != "none" && kind != "list" && kind != "stream":
		return plain, errorf(ErrInvalid, "%s is a %s, not a queue", printable(name), typeName(kind))
	case plain.ReadOnly != "":
		return plain, nil
	}
	for i, q := range known { // a new queue goes into the longest namespace that its name begins with
		if q.library == from.library && q.DB == from.DB && q.Key != "" && q.namespace != "" && strings.HasPrefix(name, q.namespace) &&
			(len(q.namespace) > len(from.namespace) || !strings.HasPrefix(name, from.namespace)) {
			from = &known[i]
		}
	}
	if kind == "none" && from.library.format != nil { // a list that had the name once is no reason to change the layout
		plain.absent = true
	}
	e := c.layoutFor(from, &plain)
	if e.library == nil {
		return plain, nil
	}
	if sibling := e.library.format.sibling; sibling != nil && kind == "none" {
		var ok bool
		if e, ok = sibling(from, e); !ok {
			return plain, errorf(ErrInvalid, "%s cannot have a queue called %s; choose another name", e.library.name, printable(name))
		}
	}
	q := e.queue()
	if i := slices.IndexFunc(known, func(k Queue) bool { return k.ID == q.ID }); i >= 0 {
		return known[i], nil
	}
	key, kind, err := c.unlisted(known, q.DB, q.Key)
	q.absent, q.unlisted = key.absent || kind == "none" && q.library.format.registration != nil, true
	return q, err
}

// layoutFor returns the queue that an unlisted key belongs to, or the zero value for a plain list or stream.
func (c *client) layoutFor(from, plain *Queue) entry {
	source := from.library
	for _, l := range libraries {
		if l.format == nil || l.format.nameOf == nil {
			continue
		}
		// Many plain lists are called queue:NAME, like those of Sidekiq.
		if name, ok := l.format.nameOf(plain.Key); ok && (l != sidekiq || source.format != nil || c.libraryOfFirst(from) == l) {
			return entry{l, from.DB, name, usualLayout}
		}
	}
	if !plain.absent || source.format == nil || !strings.HasPrefix(plain.Key, from.namespace) || plain.Key == from.namespace {
		return entry{}
	}
	return entry{source, from.DB, plain.Key, inNamespace(from.namespace)}
}

// libraryOfFirst returns the library whose format a queue's first job has. It is nil if there is
// none, or if the user may not read it.
func (c *client) libraryOfFirst(q *Queue) *library {
	w := walker{c: c, place: q.places[Waiting]}
	if first, _ := w.next(1); len(first) > 0 {
		return libraryOfJob(first[0].text)
	}
	return nil
}

var reservedKey = regexp.MustCompile(`unacked(_index|_mutex)?$|_kombu\.binding\.|queues:.+:(notify|delayed|reserved)$`)

// A move is the review of jobs that go to another queue, whose workers drop what they cannot read.
type move struct {
	from, to *Queue
	reader   *library // whose jobs the destination holds; nil if that is not known
	creates  bool     // a key that nobody is known to read
	register []string // the set and the member that make the destination known

	unrecognized int64
	stale        int64 // jobs that will still name their old queue
}

// newMove returns an error unless the jobs of one queue can go to the other.
func newMove(c *client, from, to *Queue) (*move, error) {
	if err := checkDestination(c, from, to); err != nil {
		return nil, err
	}
	// The list that a dead-letter list is named after is no typing mistake.
	m := &move{from: from, to: to, reader: to.library, creates: to.absent && from.Key != to.Key+deadSuffix}
	f := to.library.format
	if f == nil {
		m.reader = c.libraryOfFirst(to)
	}
	switch {
	case from.library.format != nil && (to.library == leases || to.library == laravel):
		return nil, m.mismatch(from.library, to.library)
	case from.library.format != nil && m.reader != nil && m.reader != from.library:
		return nil, m.mismatch(from.library, m.reader)
	case f != nil && f.reroute != nil && !utf8.ValidString(to.Name):
		return nil, errorf(ErrInvalid, "%s cannot have a queue called %s; use a name in UTF-8", to.Library, printable(to.Name))
	case f == nil || f.registration == nil || !to.unlisted:
		return m, nil
	}
	set, member := f.registration(to)
	if to.library == celery { // a binding in an existing exchange would change where its messages go
		if n, err := c.integer("EXISTS", set); err != nil || n > 0 {
			return m, err
		}
	}
	m.register = []string{set, member}
	return m, nil
}

func checkDestination(c *client, q, to *Queue) error {
	switch {
	case to.DB != q.DB:
		return errorf(ErrInvalid, "jobs cannot be moved to another database")
	case to.Key == "":
		return errorf(ErrInvalid, "%s stands for all queues of %s; name one of them", All, to.Library)
	case to.Key == q.Key:
		return errorf(ErrInvalid, "the jobs are in %s already; name another queue", printable(to.Name))
	case reservedKey.MatchString(to.Key) && (to.absent || strings.HasSuffix(to.Key, ":notify")): // the others are never lists
		return errorf(ErrInvalid, "%s is a key that Celery or Laravel needs for itself; name a queue", printable(to.Key))
	case !to.Whole():
		return to.keptApart()
	case to.ReadOnly != "":
		return errorf(ErrUnsupported, "%s", to.ReadOnly)
	}
	from, err := c.text("TYPE", q.Key)
	if err != nil {
		return err
	}
	kind, err := c.text("TYPE", to.Key)
	if from != "stream" {
		from = "list"
	}
	if kind == "none" && to.places[Waiting][0].kind == "list" {
		kind = "list"
	}
	if err == nil && kind != "none" && kind != from {
		err = errorf(ErrInvalid, "%s is a %s, so it cannot take the jobs of a %s", printable(to.Name), typeName(kind), from)
	}
	return err
}

func (m *move) mismatch(jobs, reader *library) error {
	return errorf(ErrUnsupported, "%s has jobs of %s, but %s is a queue of %s, whose workers cannot run them; name a queue of %s",
		printable(m.from.Name), jobs.name, printable(m.to.Name), reader.name, jobs.name)
}

// admit looks at the jobs of a plain list or stream, which can hold anything.
func (m *move) admit(_ *client, batch []element) ([]element, error) {
	if m.from.library.format != nil {
		return batch, nil
	}
	expected := m.to.library.format
	for _, e := range batch {
		switch l := libraryOfJob(e.text); {
		case l != nil && m.reader != nil && l != m.reader:
			return nil, m.mismatch(l, m.reader)
		case l != nil && expected == nil && l.format.reroute != nil && l.format.reroute(e.text, m.to.Name) != e.text:
			m.stale++
		case l != nil || expected == nil:
		case expected.pluggable:
			m.unrecognized++
		default:
			return nil, errorf(ErrUnsupported, "%s has jobs that are not in the format of %s, so the workers of %s would drop them; name another queue",
				printable(m.from.Name), m.to.Library, printable(m.to.Name))
		}
	}
	return batch, nil
}

func (m *move) conclude(_ *client, p *Plan) error {
	p.Creates, p.Unrecognized = m.creates, m.unrecognized
	if served := m.to.Workers != nil && *m.to.Workers > 0; m.creates && !served {
		p.warn("No queue is called %s, so no worker may be reading it%s", printable(m.to.Name), cmp.Or(m.to.hint, "."))
		if full := m.from.nameBeside(m.to.Name); m.to.unknown() && full != m.to.Name {
			p.warn("In %s, the queue of that name is %s.", m.from.Library, printable(full))
		}
	}
	if p.Risky = p.Count > 0 && (m.to.library == huey || m.to.library == celery && !m.creates); p.Risky {
		p.warn("The workers of %s drop these tasks unless they register them too, and use the same serializer and compression. Try one first.", printable(m.to.Name))
	}
	if m.unrecognized > 0 {
		p.warn("trivet does not recognize %s as %s's. Its workers drop jobs that they cannot read.", plural(m.unrecognized, "job"), m.to.Library)
	}
	if m.stale > 0 {
		p.warn("%s is not a known queue of any library, so a retry would send %s back to the old queue.", printable(m.to.Name), plural(m.stale, "job"))
	}
	return nil
}

// push returns where a job goes, and in which form. Part is that of the job's source.
func (m *move) push(e element, part string) push {
	// A job keeps its priority if the other queue has a list for it.
	waiting := m.to.places[Waiting]
	target := waiting[0]
	if i := slices.IndexFunc(waiting, func(s source) bool { return s.part == part }); i >= 0 && m.from.library == m.to.library {
		target = waiting[i]
	}
	p := push{key: target.key, command: "RPUSH", register: m.register}
	if target.next == back {
		p.command = "LPUSH"
	}
	if f := m.to.library.format; f != nil && f.reroute != nil {
		if body := f.reroute(e.text, m.to.local()); body != e.text {
			p.body = body
		}
	}
	return p
}
