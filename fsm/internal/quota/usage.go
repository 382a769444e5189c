package quota

import (
	"slices"
	"strings"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/glob"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/settings"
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
	Rules  []settings.QueueLimit
	Keys   *keyspace.DB
	Now    int64
	Charge func(steps int)
}

// Measure returns the usage of the queue that has a key, and false if that has no limit.
func (g *Gauge) Measure(key string) (Usage, bool) { return g.measure(key, fineSamples) }

func (g *Gauge) measure(key string, sampled int) (u Usage, limited bool) {
	q, rule := g.find(key)
	if rule.Jobs == 0 && rule.Bytes == 0 {
		return u, false
	}
	u.Limit, u.Name = rule, q.name
	for _, key := range q.keys {
		if o := g.get(key); o != nil {
			g.add(&u, &q, o, sampled)
		}
	}
	if rule.Bytes > 0 && q.hash != "" {
		if o := g.get(q.hash); o != nil && o.Kind == keyspace.Hash {
			u.Bytes += part(o, u.Jobs)
		}
	}
	return u, true
}

// find returns a key's queue and its rule. Keys that could be anything else are only taken for queues if a rule names them.
func (g *Gauge) find(key string) (q queue, rule settings.QueueLimit) {
	if len(key) > settings.MaxQueueName {
		return q, rule
	}
	key = g.firstList(key)
	q = g.queueOf(key)
	plain, first := q.name == q.keys[0], withoutPriority(key, ":")
	companion := plain && g.isCompanion(key)
	at := slices.IndexFunc(g.Rules, func(l settings.QueueLimit) bool {
		return !(l.Wild && companion) && (g.matches(l, q.name) || !plain && g.matches(l, q.keys[0]))
	})
	if (at < 0 || g.Rules[at].Wild) && plain && first != key {
		if named := slices.IndexFunc(g.Rules, func(l settings.QueueLimit) bool { return l.Pattern == first }); named >= 0 {
			at, q = named, g.queueOf(first)
		}
	}
	if at < 0 || strings.HasSuffix(key, ".DQ") || strings.HasPrefix(key, "rq:results:") {
		return q, rule
	}
	if rule = g.Rules[at]; !plain {
		return q, rule
	}
	q.addPriorities(kombuSeparator)
	if separator := g.separator(q.name); separator != "" {
		q.addPriorities(separator)
	} else if !rule.Wild {
		if o := g.get(q.name); o != nil && o.Kind == keyspace.ZSet {
			return arq(q.name), rule
		}
		q.addPriorities(":")
	}
	return q, rule
}

// isCompanion reports whether a library keeps a list or stream beside a queue. The name cannot tell: a queue may be called "events".
func (g *Gauge) isCompanion(key string) bool {
	owner := key[:max(strings.LastIndexByte(key, ':'), 0)]
	switch key[len(owner):] {
	case ":notify": // Laravel pushes the job first
		return strings.Contains(owner, "queues:") && g.get(owner) != nil
	case ":events", ":active":
		return g.get(owner+":id") != nil || g.get(owner+":meta") != nil
	case ":logs":
		job := g.get(owner)
		return job != nil && job.Kind == keyspace.Hash
	}
	return strings.HasSuffix(key, ".pidbox")
}

func (g *Gauge) matches(l settings.QueueLimit, name string) bool {
	ok, steps := glob.Count(l.Pattern, name, maxMatch)
	g.Charge(1 + steps)
	return ok || l.Pattern == name
}

func (g *Gauge) get(key string) *keyspace.Object {
	g.Charge(cost.Lookup + cost.Read(len(key)))
	if o := g.Keys.Get([]byte(key)); o != nil && !o.Expired(g.Now) {
		return o
	}
	return nil
}

func (g *Gauge) isMember(set, member string) bool {
	o := g.get(set)
	return o != nil && o.Kind == keyspace.Set && o.Value().(*value.Set).Has(member)
}

// part returns the bytes of so many of a container's elements.
func part(o *keyspace.Object, n int) int {
	if n >= o.Length() {
		return o.Bytes()
	}
	return o.Bytes() / o.Length() * n
}

func (g *Gauge) add(u *Usage, q *queue, o *keyspace.Object, sampled int) {
	var jobs int
	switch {
	case o.Kind == keyspace.Stream:
		jobs = g.unread(o.Value().(*value.Stream))
	case o.Kind == keyspace.List, o.Kind == keyspace.ZSet && q.sorted:
		if jobs = o.Length(); q.apart && u.Limit.Bytes > 0 {
			u.Bytes += g.estimate(o, q.prefix, sampled)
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
		if job := g.get(prefix + id); job != nil {
			sum, largest = sum+job.Bytes(), max(largest, job.Bytes())
		}
	}
	return largest + (sum-largest)/max(taken-1, 1)*(n-1)
}
