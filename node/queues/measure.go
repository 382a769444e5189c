package queues

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/trivetdb/trivet/node/queues/internal/libraries/plain"
	"github.com/trivetdb/trivet/node/queues/internal/message"
	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// measureAll reads the types of many keys in one round trip. Most keys of most queues are missing.
func measureAll(c *wire.Client, all []Queue, known *model.ClientList) error {
	const together = 100
	defer func() { c.Types = nil }()
	for len(all) > 0 {
		var commands [][]any
		n := 0
		for c.DB = all[0].DB; n < min(len(all), together) && all[n].DB == c.DB; n++ {
			for state, p := range all[n].Places {
				for _, s := range p {
					if state != Deferred && s.Results == nil { // those are repeated, or not counted
						commands = append(commands, []any{"TYPE", s.Key})
					}
				}
			}
		}
		if err := c.Prefetch(slices.DeleteFunc(commands, func(args []any) bool { return args[1] == "" })); err != nil {
			return err
		}
		c.Types, c.Fetched = c.Fetched, nil
		for i := range n {
			if err := measure(&all[i], c, known); err != nil {
				return err
			}
			if err := all[i].MeasureBytes(c); err != nil {
				return err
			}
		}
		all = all[n:]
	}
	return nil
}

// MeasureBytes sets the Bytes of a queue that was looked up. A lookup leaves that out, since few of its callers need it.
func MeasureBytes(ctx context.Context, conn Conn, q *Queue) error {
	c := q.Open(ctx, conn)
	defer c.Leave()
	return q.MeasureBytes(c)
}

// measure fills in the numbers, and what can be done. What the user may not read stays nil.
// Workers and Drain need a list of clients; metrics have no use for them.
func measure(q *Queue, c *wire.Client, known *model.ClientList) error {
	c.DB = q.DB
	model.Clients(c, known)
	q.States, q.Actions = []State{}, map[State][]Action{}
	busy := map[string]int64{} // waiting jobs by key
	for _, state := range model.States {
		p, total := q.Places[state], int64(0)
		var err error
		for i := 0; i < len(p) && err == nil; i++ {
			var n int64
			n, err = countChecked(q, c, &p[i])
			if total += n; state == Waiting && n > 0 && p[i].Key != "" {
				busy[p[i].Key] = n
			}
		}
		switch {
		case p == nil, errors.Is(err, place.ErrNotKept):
			continue
		case err == nil:
			*q.Number(state) = &total
		case !wire.Denied(err) && err != place.ErrUncounted:
			return err
		}
		if p[0].Read != nil {
			q.States = append(q.States, state)
		}
	}
	for _, state := range model.States {
		if q.Shared[state] != nil && q.Places[state] == nil {
			q.SharedID, q.SharedStates = q.AllOfNamespace().ID(), append(q.SharedStates, state)
		}
	}
	if err := q.Inspect(c); err != nil && !wire.Replied(err) {
		return err
	}
	if known != nil && q.Lib.Workers != nil {
		workers, err := q.Lib.Workers(c, q, known)
		if err == nil {
			q.Workers = new(int64(len(workers)))
		} else if !wire.Replied(err) && !errors.Is(err, ErrUnsupported) {
			return err
		}
	}
	offerActions(q)
	q.Editable, q.Schedules = q.Lib.Edit != nil && slices.Contains(q.Actions[Failed], Retry), q.Lib.Schedulers != nil
	if q.Key != "" {
		measureFlow(q, c, busy)
		if err := q.MeasureLimit(c); err != nil {
			return err
		}
	}
	measureOverdue(q, c)
	if refine := q.Lib.Refine; refine != nil {
		refine(c, q, busy)
	}
	if err := q.CountAbandoned(c); wire.Fatal(err) {
		return err
	}
	if known != nil {
		estimateDrain(q, c)
	}
	return nil
}

// countChecked counts the jobs of a source. A key of an unexpected type makes the queue read-only.
func countChecked(q *Queue, c *wire.Client, s *place.Source) (int64, error) {
	if s.Kind == "" {
		return s.Count(c)
	}
	kind, err := c.Text("TYPE", s.Key)
	switch {
	case wire.Denied(err): // the count may come from elsewhere
		return s.Count(c)
	case err != nil:
		return 0, err
	case kind == "none":
		return 0, nil
	case !s.Accepts(kind) && q.ReadOnly == "":
		q.ReadOnly = fmt.Sprintf("%s is read-only: trivet does not recognize its layout, in which %s is a %s",
			message.Printable(q.Name), message.Printable(s.Key), message.TypeName(kind))
	}
	return s.Count(c)
}

func offerActions(q *Queue) {
	l := q.Lib
	if q.ReadOnly == "" && l.IDs && l.Script == "" {
		q.ReadOnly = q.KeptApart().Error()
	}
	q.Pausable = l.Pauses && q.Unpausable == "" && q.ReadOnly == "" || q.PausesAtServer() && q.Paused != nil
	if q.ReadOnly != "" && plain.HoldsDead(q) { // its library has no part in a retry
		q.Actions[Waiting] = []Action{Retry}
	}
	if q.ReadOnly != "" {
		return
	}
	for _, state := range q.States {
		actions := slices.Clone(l.Actions[state])
		if state == Waiting && q.Whole() {
			actions = []Action{Delete, Move}
		}
		if state == Waiting && plain.HoldsDead(q) {
			actions = append(actions, Retry)
		}
		if len(actions) > 0 {
			q.Actions[state] = actions
		}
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

func readFlow(c *wire.Client, key string) (flow, error) {
	v, err := c.Call("QUEUE", "INFO", key)
	fields := wire.Pairs(v)
	field := func(name string) float64 {
		n, _ := wire.Decimal(fields[name])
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
func flowKeys(q *Queue) []string {
	keys := []string{q.Key}
	for _, s := range q.Places[Waiting] {
		if s.Direct {
			keys = append(keys, s.Key)
		}
	}
	return keys
}

// removesTaken reports whether jobs leave Key when they are taken, which a stream's usually do not.
func removesTaken(q *Queue, c *wire.Client) bool {
	kind, _ := c.Text("TYPE", q.Key)
	return kind != "stream" || q.Deletes
}

// measureFlow fills in the rates and the age of the oldest job. Busy are the keys at which jobs wait.
func measureFlow(q *Queue, c *wire.Client, busy map[string]int64) {
	var total flow
	var observed *float64 // the age that the node has seen
	sawAll := true        // it has seen each waiting job arrive
	summed := flowKeys(q)
	for _, key := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(summed, slices.Collect(maps.Keys(busy)))))) {
		f, _ := readFlow(c, key) // other servers than trivet do not know
		if slices.Contains(summed, key) {
			total.add(f)
		}
		if sawAll = sawAll && f.added >= float64(busy[key]); busy[key] > 0 && (f.added > 0 || f.oldest > 0) && (observed == nil || f.oldest > *observed) {
			observed = &f.oldest
		}
	}
	if q.Added, q.Removed = total.added, total.removed; total.known {
		if q.In = &total.in; removesTaken(q, c) {
			q.Out = &total.out
		}
	}
	switch {
	case q.Waiting == nil:
	case *q.Waiting == 0:
		q.Oldest = new(float64)
	case q.Lib.StampsOnce && sawAll && observed != nil:
		q.Oldest = new(min(oldest(q, c, observed), *observed))
	default:
		q.Oldest = new(oldest(q, c, observed))
	}
}

// oldest returns the age of the first waiting job in seconds. Scalers such as KEDA fail on null,
// so there is always a number.
func oldest(q *Queue, c *wire.Client, observed *float64) float64 {
	if at := q.NextAt(c); at > 0 {
		if age := float64(time.Now().UnixMilli())/1000 - at; age > -1 || observed == nil || !removesTaken(q, c) { // or it was promoted early
			return max(age, 0)
		}
	}
	if observed != nil {
		return *observed
	}
	return max(time.Since(processStart).Seconds(), 0)
}

// measureOverdue counts a delayed job as waiting from its time on. Only workers move it, and they may all be gone.
func measureOverdue(q *Queue, c *wire.Client) {
	if q.Delayed != nil && q.IsAll() {
		q.Oldest = new(float64)
	}
	noteOverdue(q, c, Delayed, q.Delayed)
	noteOverdue(q, c, Running, q.Running) // a reservation that has expired
}

func noteOverdue(q *Queue, c *wire.Client, state State, jobs *int64) {
	for _, s := range q.Places[state] {
		if s.Due == nil || q.Oldest == nil || jobs == nil || *jobs == 0 {
			continue
		}
		first, _ := s.Read(c, place.Position{}, 1, false) // it may be too large, like the first waiting job
		for _, e := range first {
			if due := s.Due(e); due > 1e9 { // a lower score is no date
				*q.Oldest = max(*q.Oldest, float64(time.Now().UnixMilli())/1000-due)
			}
		}
	}
}

// estimateDrain sets Drain from the other numbers.
func estimateDrain(q *Queue, c *wire.Client) {
	if q.Waiting == nil {
		return
	}
	if *q.Waiting == 0 {
		q.Drain = new(float64)
		return
	}
	if q.Paused != nil && *q.Paused || q.Workers != nil && *q.Workers == 0 && q.Lib != nil && q.Lib.IDs {
		return
	}
	h, _ := q.HistoryOver(c, drainWindow) // without it, the rates decide
	rate := fallRate(h, float64(*q.Waiting), time.Now())
	if rate == 0 && q.In != nil && q.Out != nil {
		rate = *q.Out - *q.In
	}
	if rate > 0 {
		seconds := float64(*q.Waiting) / rate
		q.Drain = &seconds
	}
}

// fallRate returns by how many jobs per second the backlog has shrunk since its peak, or 0.
// Unlike Out minus In, that is right soon after a burst of jobs, and works for streams and for
// queues that are spread over several keys.
func fallRate(h History, waiting float64, now time.Time) float64 {
	peak, at := waiting, int64(0)
	for i, n := range h.Waiting {
		if n != nil && *n >= peak && i < len(h.Times) {
			peak, at = *n, h.Times[i]
		}
	}
	// Times are whole seconds, by the node's clock, so a short interval says little.
	elapsed := now.Sub(time.Unix(at, 0))
	if elapsed < SampleInterval/3 {
		return 0
	}
	return (peak - waiting) / elapsed.Seconds()
}

// drainWindow is how far back the estimate of Drain looks. It is the window of In and Out too.
const drainWindow = time.Minute
