package quota

import (
	"strconv"

	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

// A Growth is what a request has added to queues beyond their limits.
type Growth struct {
	Jobs    int
	Refusal resp.Value // the error for a producer, if there are Jobs
}

// Inserts reports whether a command may add to a list without taking from another, as RPUSHX does.
func Inserts(c *spec.Row) bool {
	return c.Group == spec.List && c.Flags&spec.DenyOOM != 0 && !c.Takes()
}

// Adds reports whether a command may add a new job. Others move jobs, or bring back whole keys.
func Adds(c *spec.Row, args [][]byte) bool {
	if c.Role == spec.AddsEntry {
		return !limits.HasWord(args[2:min(len(args), 5)], "MAXLEN")
	}
	return limits.Enqueues(c) || c.Role == spec.AddsScored || c.Name == "LINSERT"
}

// Note records the changes of a command that Adds. It returns a key that they take beyond its limit, if there is one.
func (r *Growth) Note(g *Gauge, changes []keyspace.Change) (key string, exceeds bool) {
	for i := range changes {
		_, before, now := changes[i].Lengths()
		if now <= before || !changes[i].In(g.Keys) {
			continue
		}
		u := g.Sample(changes[i].Key())
		if r.Jobs == 0 && u.exceedsBytes() {
			u, _ = g.Measure(changes[i].Key())
		}
		refusal := u.Refusal()
		if !refusal.IsError() {
			continue
		}
		beyond := now - before
		if !u.exceedsBytes() {
			beyond = min(beyond, u.Jobs-u.Limit.Jobs)
		}
		r.Jobs += beyond
		r.Refusal = refusal
		key, exceeds = changes[i].Key(), true
	}
	return key, exceeds
}

// Judge returns a limits.Rejection, unless the request has only put back what it took.
func (r *Growth) Judge(a *limits.Activity) (why any) {
	if r.Jobs > a.Taken {
		why = limits.Rejection{Reply: r.Refusal, Jobs: r.Jobs - a.Taken}
	}
	*r = Growth{}
	return why
}

func (u Usage) exceedsBytes() bool { return u.Limit.Bytes > 0 && u.Bytes > u.Limit.Bytes }

// Refusal returns an error if the usage exceeds the limit.
func (u Usage) Refusal() resp.Value {
	var limit string
	switch {
	case u.Limit.Jobs > 0 && u.Jobs > u.Limit.Jobs:
		limit = strconv.Itoa(u.Limit.Jobs) + " waiting jobs"
	case u.exceedsBytes():
		limit = strconv.Itoa(u.Limit.Bytes) + " bytes of waiting jobs"
	default:
		return resp.Nil
	}
	return spec.ErrorID("queue-full").Reply(strconv.QuoteToASCII(u.Name), limit)
}
