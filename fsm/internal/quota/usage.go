package quota

import (
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/glob"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/fsm/layout"
	"github.com/trivetdb/trivet/fsm/value"
)

const (
	// samples is how many jobs give the size of all, where each has a key of its own. If that would refuse a job, or is
	// to be shown, fineSamples do.
	samples     = 32
	fineSamples = 1024
	// maxMatch bounds the steps of comparing a name with a pattern.
	maxMatch = 8 * settings.MaxQueueName
)

// A Usage is what waits in a queue that has a limit. Bytes may leave out the jobs' data if they are not limited.
type Usage struct {
	Limit       settings.QueueLimit
	Name        string
	Jobs, Bytes int
}

// A Gauge measures the queues of a database.
type Gauge struct {
	Rules   []settings.QueueLimit
	Layouts []layout.Queue
	// Find returns a key's queue and its limit, which is zero if there is none.
	Find func(g *Gauge, key string) (Queue, settings.QueueLimit)

	DB     int
	Keys   *keyspace.DB
	Now    int64
	Charge func(steps int)
}

// Measure returns the usage of the queue that has a key, and false if that has no limit.
func (g *Gauge) Measure(key string) (Usage, bool) { return g.measure(key, fineSamples) }

// Sample is Measure with a rougher estimate of the bytes.
func (g *Gauge) Sample(key string) Usage {
	u, _ := g.measure(key, samples)
	return u
}

func (g *Gauge) measure(key string, sampled int) (u Usage, limited bool) {
	if len(key) > settings.MaxQueueName {
		return u, false
	}
	q, rule := g.Find(g, key)
	if rule.Jobs == 0 && rule.Bytes == 0 {
		return u, false
	}
	u.Limit, u.Name = rule, q.Name
	for _, key := range q.Keys {
		if o := g.Get(key); o != nil {
			g.add(&u, &q, o, sampled)
		}
	}
	if rule.Bytes > 0 && q.Hash != "" {
		if o := g.Get(q.Hash); o != nil && o.Kind == keyspace.Hash {
			u.Bytes += part(o, u.Jobs)
		}
	}
	return u, true
}

// Matches reports whether a limit's pattern matches a name.
func (g *Gauge) Matches(l settings.QueueLimit, name string) bool {
	ok, steps := glob.Count(l.Pattern, name, maxMatch)
	g.Charge(1 + steps)
	return ok || l.Pattern == name
}

// Get returns the object of a key that has not expired, or nil.
func (g *Gauge) Get(key string) *keyspace.Object {
	g.Charge(cost.Lookup + cost.Read(len(key)))
	if o := g.Keys.Get([]byte(key)); o != nil && !o.Expired(g.Now) {
		return o
	}
	return nil
}

// part returns the bytes of so many of a container's elements.
func part(o *keyspace.Object, n int) int {
	if n >= o.Length() {
		return o.Bytes()
	}
	return o.Bytes() / o.Length() * n
}

func (g *Gauge) add(u *Usage, q *Queue, o *keyspace.Object, sampled int) {
	var jobs int
	switch {
	case o.Kind == keyspace.Stream:
		jobs = g.unread(o.Value().(*value.Stream))
	case o.Kind == keyspace.List, o.Kind == keyspace.ZSet && q.Sorted:
		if jobs = o.Length(); q.Apart && u.Limit.Bytes > 0 {
			u.Bytes += g.estimate(o, q.Prefix, sampled)
		}
	}
	if jobs > 0 {
		u.Jobs, u.Bytes = u.Jobs+jobs, u.Bytes+part(o, jobs)
	}
}

// unread returns how many entries the slowest group has yet to read.
func (g *Gauge) unread(s *value.Stream) int {
	if s.Groups.Len() == 0 {
		return s.Size()
	}
	most := 0
	s.Groups.Each("", func(_ value.Name, group *value.Group) bool {
		g.Charge(cost.Lookup)
		n, known := group.Unread(s)
		if !known {
			g.Charge(s.Size() / samples)
			if n = int64(s.Size() - s.CountAhead(group.Last)); s.Has(group.Last) {
				n--
			}
		}
		most = max(most, min(int(n), s.Size()))
		return true
	})
	return most
}

// estimate returns the bytes of the jobs whose IDs are in a list or sorted set. The largest sample only stands for
// itself, or one large job could close the queue.
func (g *Gauge) estimate(o *keyspace.Object, prefix string, sampled int) int {
	n, sum, largest := o.Length(), 0, 0
	if o.Bytes() > (n+1)*2*settings.MaxQueueName { // these are no IDs
		return 0
	}
	ids, taken := o.Value(), min(n, sampled)
	for i := range taken {
		from, to := i*n/taken, (i+1)*n/taken
		at, id := from+int(uint64(i)*0x9e3779b97f4a7c15>>40)%(to-from), "" // even steps could match a pattern in the sizes
		if list, ok := ids.(*value.List); ok {
			id = list.At(at)
		} else {
			id = ids.(*value.SortedSet).At(at).Member
		}
		if job := g.Get(prefix + id); job != nil {
			sum, largest = sum+job.Bytes(), max(largest, job.Bytes())
		}
	}
	return largest + (sum-largest)/max(taken-1, 1)*(n-1)
}
