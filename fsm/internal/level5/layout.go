package level5

import (
	"strings"

	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/quota"
	"github.com/trivetdb/trivet/fsm/value"
)

const kombuSeparator = "\x06\x16"

func between(key, prefix, suffix string) (string, bool) {
	name, starts := strings.CutPrefix(key, prefix)
	name, ends := strings.CutSuffix(name, suffix)
	return name, starts && ends
}

// queueOf returns the queue in which jobs wait at a key.
func (g finder) queueOf(key string) quota.Queue {
	own := []string{key}
	if name, ok := between(key, "huey.redis.", ""); ok {
		return quota.Queue{Name: name, Keys: own, Sorted: true}
	}
	if name, ok := between(key, "rq:queue:", ""); ok {
		return quota.Queue{Name: name, Keys: own, Apart: true, Prefix: "rq:job:"}
	}
	if name, ok := between(key, "asynq:{", "}:pending"); ok {
		return quota.Queue{Name: name, Keys: own, Apart: true, Prefix: "asynq:{" + name + "}:t:"}
	}
	if name, ok := between(key, "saq:", ":queued"); ok {
		return quota.Queue{Name: name, Keys: own, Apart: true}
	}
	if name, ok := between(key, "streaq:", ""); ok {
		return quota.Queue{Name: strings.Replace(name, ":queues:", ":", 1), Keys: own}
	}
	if strings.HasPrefix(key, "arq:queue") {
		return arq(key)
	}
	for _, part := range []string{":wait", ":paused", ":prioritized"} { // BullMQ and Bull
		if name, ok := strings.CutSuffix(key, part); ok {
			return quota.Queue{Name: name, Keys: []string{name + ":wait", name + ":paused", name + ":prioritized"}, Sorted: true, Apart: true, Prefix: name + ":"}
		}
	}
	if base, ok := strings.CutSuffix(key, ":waiting"); ok { // bee-queue
		return quota.Queue{Name: strings.TrimPrefix(base, "bq:"), Keys: own, Hash: base + ":jobs"}
	}
	if namespace, name, ok := strings.Cut(":"+key, ":queue:"); ok && g.isMember((namespace + ":queues")[1:], name) { // Sidekiq
		return quota.Queue{Name: (namespace + ":" + name)[1:], Keys: own}
	}
	key = quota.WithoutPriority(key, kombuSeparator)
	return quota.Queue{Name: strings.TrimPrefix(key, "dramatiq:"), Keys: []string{key}, Hash: key + ".msgs"}
}

func arq(key string) quota.Queue {
	return quota.Queue{Name: key, Keys: []string{key}, Sorted: true, Apart: true, Prefix: "arq:job:"}
}

func (g finder) isMember(set, member string) bool {
	o := g.Get(set)
	return o != nil && o.Kind == keyspace.Set && o.Value().(*value.Set).Has(member)
}
