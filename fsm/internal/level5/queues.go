package level5

import (
	"slices"
	"strings"

	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/quota"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/resp"
)

// NoteGrowth is quota.Growth.Note. It counts all jobs of a command that ends beyond a limit. A neighbour, which is a
// client on a worker's host, may exceed the limit by a quarter.
func NoteGrowth(r *quota.Growth, g *quota.Gauge, changes []keyspace.Change, neighbour bool) (key string, exceeds bool) {
	refusalOf := func(u quota.Usage) resp.Value {
		if neighbour && u.Jobs <= u.Limit.Jobs+u.Limit.Jobs/4 {
			u.Limit.Jobs = 0
		}
		if neighbour && u.Bytes <= u.Limit.Bytes+u.Limit.Bytes/4 {
			u.Limit.Bytes = 0
		}
		return u.Refusal()
	}
	for i := range changes {
		_, before, now := changes[i].Lengths()
		if now <= before || !changes[i].In(g.Keys) {
			continue
		}
		u := g.Sample(changes[i].Key())
		if r.Jobs == 0 && u.Limit.Bytes > 0 && refusalOf(u).IsError() {
			u, _ = g.Measure(changes[i].Key())
		}
		if refusal := refusalOf(u); refusal.IsError() {
			r.Jobs, r.Refusal = r.Jobs+now-before, refusal
			key, exceeds = changes[i].Key(), true
		}
	}
	return key, exceeds
}

// FindQueue is the quota.Gauge.Find that has the layouts of libraries built in.
func FindQueue(g *quota.Gauge, key string) (quota.Queue, settings.QueueLimit) {
	return finder{g}.find(key)
}

type finder struct{ *quota.Gauge }

// find returns a key's queue and its rule. Keys that could be anything else are only taken for queues if a rule names them.
func (g finder) find(key string) (q quota.Queue, rule settings.QueueLimit) {
	key = g.firstList(key)
	q = g.queueOf(key)
	plain, first := q.Name == q.Keys[0], quota.WithoutPriority(key, ":")
	companion := plain && g.isCompanion(key)
	at := slices.IndexFunc(g.Rules, func(l settings.QueueLimit) bool {
		return !(l.Wild && companion) && (g.Matches(l, q.Name) || !plain && g.Matches(l, q.Keys[0]))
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
	q.AddPriorities(kombuSeparator)
	if separator := g.separator(q.Name); separator != "" {
		q.AddPriorities(separator)
	} else if !rule.Wild {
		if o := g.Get(q.Name); o != nil && o.Kind == keyspace.ZSet {
			return arq(q.Name), rule
		}
		q.AddPriorities(":")
	}
	return q, rule
}

// isCompanion reports whether a library keeps a list or stream beside a queue. The name cannot tell: a queue may be called "events".
func (g finder) isCompanion(key string) bool {
	owner := key[:max(strings.LastIndexByte(key, ':'), 0)]
	switch key[len(owner):] {
	case ":notify": // Laravel pushes the job first
		return strings.Contains(owner, "queues:") && g.Get(owner) != nil
	case ":events", ":active":
		return g.Get(owner+":id") != nil || g.Get(owner+":meta") != nil
	case ":logs":
		job := g.Get(owner)
		return job != nil && job.Kind == keyspace.Hash
	}
	return strings.HasSuffix(key, ".pidbox")
}
