package queues

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"
)

// measureAll reads the types of many keys in one round trip. Most keys of most queues are missing.
func measureAll(c *client, all []Queue, known *census) error {
	const together = 100
	defer func() { c.types = nil }()
	for len(all) > 0 {
		var commands [][]any
		n := 0
		for c.db = all[0].DB; n < min(len(all), together) && all[n].DB == c.db; n++ {
			for state, p := range all[n].places {
				for _, s := range p {
					if state != Deferred && s.results == nil { // those are repeated, or not counted
						commands = append(commands, []any{"TYPE", s.key})
					}
				}
			}
		}
		if err := c.prefetch(slices.DeleteFunc(commands, func(args []any) bool { return args[1] == "" })); err != nil {
			return err
		}
		c.types, c.fetched = c.fetched, nil
		for i := range n {
			if err := all[i].measure(c, known); err != nil {
				return err
			}
		}
		all = all[n:]
	}
	return nil
}

// measure fills in the numbers, and what can be done. What the user may not read stays nil.
// Workers and Drain need a census; metrics have no use for them.
func (q *Queue) measure(c *client, known *census) error {
	c.db, c.queue = q.DB, q
	q.States, q.Actions = []State{}, map[State][]Action{}
	busy := map[string]int64{} // waiting jobs by key
	for _, state := range states {
		p, total := q.places[state], int64(0)
		var err error
		for i := 0; i < len(p) && err == nil; i++ {
			var n int64
			n, err = q.countChecked(c, &p[i])
			if total += n; state == Waiting && n > 0 && p[i].key != "" {
				busy[p[i].key] = n
			}
		}
		switch {
		case p == nil, errors.Is(err, errNotKept):
			continue
		case err == nil:
			*q.number(state) = &total
		case !denied(err) && err != errUncounted:
			return err
		}
		if p[0].read != nil {
			q.States = append(q.States, state)
		}
	}
	if inspect := q.library.inspect; inspect != nil {
		if err := inspect(c, q); err != nil && !replied(err) {
			return err
		}
	}
	if known != nil && q.library.workers != nil {
		workers, err := q.library.workers(c, q, known)
		if err == nil {
			q.Workers = new(int64(len(workers)))
		} else if !replied(err) && !errors.Is(err, ErrUnsupported) {
			return err
		}
	}
	q.offerActions()
	q.Editable, q.Schedules = q.library.edit != nil && slices.Contains(q.Actions[Failed], Retry), q.library.schedulers != nil
	if q.Key != "" {
		q.measureFlow(c, busy)
		if err := q.measureLimit(c); err != nil {
			return err
		}
	}
	q.measureOverdue(c)
	if known != nil {
		q.estimateDrain(c)
	}
	return nil
}

// countChecked counts the jobs of a source. A key of an unexpected type makes the queue read-only.
func (q *Queue) countChecked(c *client, s *source) (int64, error) {
	if s.kind == "" {
		return s.count(c)
	}
	kind, err := c.text("TYPE", s.key)
	switch {
	case denied(err): // the count may come from elsewhere
		return s.count(c)
	case err != nil:
		return 0, err
	case kind == "none":
		return 0, nil
	case !s.accepts(kind) && q.ReadOnly == "":
		q.ReadOnly = fmt.Sprintf("%s is read-only: trivet does not recognize its layout, in which %s is a %s",
			printable(q.Name), printable(s.key), typeName(kind))
	}
	return s.count(c)
}

func (q *Queue) offerActions() {
	l := q.library
	if q.ReadOnly == "" && l.ids && l.script == "" {
		q.ReadOnly = q.keptApart().Error()
	}
	if q.ReadOnly != "" {
		return
	}
	q.Pausable = l.pauses && q.unpausable == ""
	for _, state := range q.States {
		actions := slices.Clone(l.actions[state])
		if state == Waiting && q.Whole() {
			actions = []Action{Delete, Move}
		}
		if len(actions) > 0 {
			q.Actions[state] = actions
		}
	}
}

// pausedBy returns an inspect function for a library that pauses a queue by setting a key.
func pausedBy(key func(*Queue) string) func(*client, *Queue) error {
	return func(c *client, q *Queue) error {
		n, err := c.integer("EXISTS", key(q))
		if err == nil {
			q.Paused = new(n > 0)
		}
		return err
	}
}

// processStart is the last resort for the age of a job.
var processStart = time.Now()

// A flow is what QUEUE INFO says about a key.
type flow struct {
	known          bool
	in, out        float64 // jobs per second
	added, removed float64
	oldest         float64 // seconds
}

func (c *client) flow(key string) (flow, error) {
	v, err := c.call("QUEUE", "INFO", key)
	fields := pairs(v)
	field := func(name string) float64 {
		n, _ := decimal(fields[name])
		return n
	}
	return flow{v != nil, field("added-per-second"), field("removed-per-second"), field("added"), field("removed"), field("oldest-ms") / 1000}, err
}

func (f *flow) add(other flow) {
	f.known = f.known || other.known
	f.in, f.out, f.added, f.removed = f.in+other.in, f.out+other.out, f.added+other.added, f.removed+other.removed
}

// flowKeys returns the keys whose flows add up to that of the queue. Jobs with a priority never
// pass through Key.
func (q *Queue) flowKeys() []string {
	keys := []string{q.Key}
	for _, s := range q.places[Waiting] {
		if s.key != q.Key && (q.library == celery || s.part == "prioritized") {
			keys = append(keys, s.key)
		}
	}
	return keys
}

// removesTaken reports whether jobs leave Key when they are taken, which a stream's usually do not.
func (q *Queue) removesTaken(c *client) bool {
	kind, _ := c.text("TYPE", q.Key)
	return kind != "stream" || q.deletes
}

// measureFlow fills in the rates and the age of the oldest job. Busy are the keys at which jobs wait.
func (q *Queue) measureFlow(c *client, busy map[string]int64) {
	var total flow
	var observed *float64 // the age that the node has seen
	sawAll := true        // it has seen each waiting job arrive
	summed := q.flowKeys()
	for _, key := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(summed, slices.Collect(maps.Keys(busy)))))) {
		f, _ := c.flow(key) // other servers than trivet do not know
		if slices.Contains(summed, key) {
			total.add(f)
		}
		if sawAll = sawAll && f.added >= float64(busy[key]); busy[key] > 0 && (f.added > 0 || f.oldest > 0) && (observed == nil || f.oldest > *observed) {
			observed = &f.oldest
		}
	}
	if q.added, q.removed = total.added, total.removed; total.known {
		if q.In = &total.in; q.removesTaken(c) {
			q.Out = &total.out
		}
	}
	switch {
	case q.Waiting == nil:
	case *q.Waiting == 0:
		q.Oldest = new(float64)
	case q.library.stampsOnce && sawAll && observed != nil:
		q.Oldest = new(min(q.oldest(c, observed), *observed))
	default:
		q.Oldest = new(q.oldest(c, observed))
	}
	if key := q.prefix + "prioritized"; q.Oldest != nil && q.library == bullMQ && busy[key] > 0 {
		*q.Oldest = max(*q.Oldest, lowestPriorityAge(c, q.prefix))
	}
}

// oldest returns the age of the first waiting job in seconds. Scalers such as KEDA fail on null,
// so there is always a number.
func (q *Queue) oldest(c *client, observed *float64) float64 {
	if jobs, err := q.jobs(c, Waiting, 1); err == nil && len(jobs) == 1 && jobs[0].At > 0 {
		if age := float64(time.Now().UnixMilli())/1000 - jobs[0].At; age > -1 || observed == nil || !q.removesTaken(c) { // or it was promoted early
			return max(age, 0)
		}
	}
	if observed != nil {
		return *observed
	}
	return max(time.Since(processStart).Seconds(), 0)
}

// measureOverdue counts a delayed job as waiting from its time on. Only workers move it, and they may all be gone.
func (q *Queue) measureOverdue(c *client) {
	if q.Delayed != nil && q.isAll() {
		q.Oldest = new(float64)
	}
	q.noteOverdue(c, Delayed, q.Delayed)
	q.noteOverdue(c, Running, q.Running) // a reservation that has expired
}

func (q *Queue) noteOverdue(c *client, state State, jobs *int64) {
	for _, s := range q.places[state] {
		if s.due == nil || q.Oldest == nil || jobs == nil || *jobs == 0 {
			continue
		}
		first, _ := s.read(c, position{}, 1, false) // it may be too large, like the first waiting job
		for _, e := range first {
			if due := s.due(e); due > 1e9 { // a lower score is no date
				*q.Oldest = max(*q.Oldest, float64(time.Now().UnixMilli())/1000-due)
			}
		}
	}
}
