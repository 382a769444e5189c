package action

import (
	"cmp"
	"slices"
	"unicode/utf8"

	"github.com/trivetdb/trivet/node/queues/internal/libraries"
	"github.com/trivetdb/trivet/node/queues/internal/libraries/plain"
	"github.com/trivetdb/trivet/node/queues/internal/message"
	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// A move is the review of jobs that go to another queue, whose workers drop what they cannot read.
type move struct {
	from, to *model.Queue
	reader   *model.Library // whose jobs the destination holds; nil if that is not known
	creates  bool           // a key that nobody is known to read
	register []string       // the set and the member that make the destination known

	unrecognized int64
	stale        int64 // jobs that will still name their old queue
}

// newMove returns an error unless the jobs of one queue can go to the other.
func newMove(c *wire.Client, from, to *model.Queue) (*move, error) {
	if err := checkDestination(c, from, to); err != nil {
		return nil, err
	}
	// The list that a dead-letter list is named after is no typing mistake.
	m := &move{from: from, to: to, reader: to.Lib, creates: to.Absent && from.Key != to.Key+plain.DeadSuffix}
	f := to.Lib.Format
	if f == nil {
		m.reader = libraries.OfFirst(c, to)
	}
	switch {
	case from.Lib.Format != nil && to.Lib.Exclusive:
		return nil, m.mismatch(from.Lib, to.Lib)
	case from.Lib.Format != nil && m.reader != nil && m.reader != from.Lib:
		return nil, m.mismatch(from.Lib, m.reader)
	case f != nil && f.Reroute != nil && !utf8.ValidString(to.Name):
		return nil, message.Errorf(message.ErrInvalid, "%s cannot have a queue called %s; use a name in UTF-8", to.Library, message.Printable(to.Name))
	case f == nil || f.Registration == nil || !to.Unlisted:
		return m, nil
	}
	var err error
	m.register, err = f.Registration(c, to)
	return m, err
}

func checkDestination(c *wire.Client, q, to *model.Queue) error {
	switch {
	case to.DB != q.DB:
		return message.Errorf(message.ErrInvalid, "jobs cannot be moved to another database")
	case to.Key == "":
		return message.Errorf(message.ErrInvalid, "%s stands for all queues of %s; name one of them", model.All, to.Library)
	case to.Key == q.Key:
		return message.Errorf(message.ErrInvalid, "the jobs are in %s already; name another queue", message.Printable(to.Name))
	case slices.ContainsFunc(libraries.Known, func(l *model.Library) bool { return l.Reserves != nil && l.Reserves(to) }):
		return message.Errorf(message.ErrInvalid, "%s is a key that Celery or Laravel needs for itself; name a queue", message.Printable(to.Key))
	case !to.Whole():
		return to.KeptApart()
	case to.ReadOnly != "":
		return message.Errorf(message.ErrUnsupported, "%s", to.ReadOnly)
	}
	from, err := c.Text("TYPE", q.Key)
	if err != nil {
		return err
	}
	kind, err := c.Text("TYPE", to.Key)
	if from != "stream" {
		from = "list"
	}
	if kind == "none" && to.Places[model.Waiting][0].Kind == "list" {
		kind = "list"
	}
	if err == nil && kind != "none" && kind != from {
		err = message.Errorf(message.ErrInvalid, "%s is a %s, so it cannot take the jobs of a %s", message.Printable(to.Name), message.TypeName(kind), from)
	}
	return err
}

func (m *move) mismatch(jobs, reader *model.Library) error {
	return message.Errorf(message.ErrUnsupported, "%s has jobs of %s, but %s is a queue of %s, whose workers cannot run them; name a queue of %s",
		message.Printable(m.from.Name), jobs.Name, message.Printable(m.to.Name), reader.Name, jobs.Name)
}

// admit looks at the jobs of a plain list or stream, which can hold anything.
func (m *move) admit(_ *wire.Client, batch []place.Element) ([]place.Element, error) {
	if m.from.Lib.Format != nil {
		return batch, nil
	}
	expected := m.to.Lib.Format
	for _, e := range batch {
		switch l := libraries.OfJob(e.Text); {
		case l != nil && m.reader != nil && l != m.reader:
			return nil, m.mismatch(l, m.reader)
		case l != nil && expected == nil && l.Format.Reroute != nil && l.Format.Reroute(e.Text, m.to.Name) != e.Text:
			m.stale++
		case l != nil || expected == nil:
		case expected.Pluggable:
			m.unrecognized++
		default:
			return nil, message.Errorf(message.ErrUnsupported, "%s has jobs that are not in the format of %s, so the workers of %s would drop them; name another queue",
				message.Printable(m.from.Name), m.to.Library, message.Printable(m.to.Name))
		}
	}
	return batch, nil
}

func (m *move) conclude(c *wire.Client, p *model.Draft) error {
	p.Creates, p.Unrecognized = m.creates, m.unrecognized
	if served := m.to.Workers != nil && *m.to.Workers > 0; m.creates && !served {
		p.Warn("No queue is called %s, so no worker may be reading it%s", message.Printable(m.to.Name), cmp.Or(m.to.Hint, "."))
		if full := m.from.NameBeside(m.to.Name); m.to.Plain() && full != m.to.Name {
			p.Warn("In %s, the queue of that name is %s.", m.from.Library, message.Printable(full))
		}
	}
	f := cmp.Or(m.to.Lib.Format, &model.Format{})
	p.Risky = p.Count > 0 && f.Risky != nil && f.Risky(m.creates)
	if p.Risky {
		p.Warn("The workers of %s drop these tasks unless they register them too, and use the same serializer and compression. Try one first.", message.Printable(m.to.Name))
	}
	p.WarnOf(m.unrecognized, "job", "trivet does not recognize %s as %s's. Its workers drop jobs that they cannot read.", m.to.Library)
	if m.stale > 0 {
		p.Warn("%s is not a known queue of any library, so a retry would send %s back to the old queue.", message.Printable(m.to.Name), message.Plural(m.stale, "job"))
	}
	if f.CheckMove != nil {
		return f.CheckMove(c, p)
	}
	return nil
}

// push returns where a job goes, and in which form. Part is that of the job's source.
func (m *move) push(e place.Element, part string) model.Push {
	// A job keeps its priority if the other queue has a list for it.
	waiting := m.to.Places[model.Waiting]
	target := waiting[0]
	if i := slices.IndexFunc(waiting, func(s place.Source) bool { return s.Part == part }); i >= 0 && m.from.Lib == m.to.Lib {
		target = waiting[i]
	}
	p := model.Push{Key: target.Key, Command: "RPUSH", Register: m.register}
	if target.Next == place.Back {
		p.Command = "LPUSH"
	}
	if f := m.to.Lib.Format; f != nil && f.Reroute != nil {
		if body := f.Reroute(e.Text, m.to.Local()); body != e.Text {
			p.Body = body
		}
	}
	return p
}
