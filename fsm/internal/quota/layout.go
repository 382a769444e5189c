package quota

import "strings"

// A queue says where a library keeps its waiting jobs. Names are those of package queues, and TestConformance
// compares the two. Layouts decide what is refused, so a change needs a new level.
type queue struct {
	name   string
	keys   []string
	sorted bool // a sorted set among them holds jobs

	// If the keys hold IDs, the jobs are in one hash, or each has a key that ends with its ID.
	hash   string
	apart  bool
	prefix string
}

const kombuSeparator = "\x06\x16"

func between(key, prefix, suffix string) (string, bool) {
	name, starts := strings.CutPrefix(key, prefix)
	name, ends := strings.CutSuffix(name, suffix)
	return name, starts && ends
}

// queueOf returns the queue in which jobs wait at a key.
func (g *Gauge) queueOf(key string) queue {
	own := []string{key}
	if name, ok := between(key, "huey.redis.", ""); ok {
		return queue{name: name, keys: own, sorted: true}
	}
	if name, ok := between(key, "rq:queue:", ""); ok {
		return queue{name: name, keys: own, apart: true, prefix: "rq:job:"}
	}
	if name, ok := between(key, "asynq:{", "}:pending"); ok {
		return queue{name: name, keys: own, apart: true, prefix: "asynq:{" + name + "}:t:"}
	}
	if name, ok := between(key, "saq:", ":queued"); ok {
		return queue{name: name, keys: own, apart: true}
	}
	if name, ok := between(key, "streaq:", ""); ok {
		return queue{name: strings.Replace(name, ":queues:", ":", 1), keys: own}
	}
	if strings.HasPrefix(key, "arq:queue") {
		return arq(key)
	}
	for _, part := range []string{":wait", ":paused", ":prioritized"} { // BullMQ and Bull
		if name, ok := strings.CutSuffix(key, part); ok {
			return queue{name: name, keys: []string{name + ":wait", name + ":paused", name + ":prioritized"}, sorted: true, apart: true, prefix: name + ":"}
		}
	}
	if base, ok := strings.CutSuffix(key, ":waiting"); ok { // bee-queue
		return queue{name: strings.TrimPrefix(base, "bq:"), keys: own, hash: base + ":jobs"}
	}
	if namespace, name, ok := strings.Cut(":"+key, ":queue:"); ok && g.isMember((namespace + ":queues")[1:], name) { // Sidekiq
		return queue{name: (namespace + ":" + name)[1:], keys: own}
	}
	key = withoutPriority(key, kombuSeparator)
	return queue{name: strings.TrimPrefix(key, "dramatiq:"), keys: []string{key}, hash: key + ".msgs"}
}

func arq(key string) queue {
	return queue{name: key, keys: []string{key}, sorted: true, apart: true, prefix: "arq:job:"}
}

// withoutPriority returns the first of Celery's lists for a queue.
func withoutPriority(key, separator string) string {
	if last := len(key) - 1; last > 0 && key[last] >= '1' && key[last] <= '9' {
		if name, ok := strings.CutSuffix(key[:last], separator); ok {
			return name
		}
	}
	return key
}

func (q *queue) addPriorities(separator string) {
	for priority := '1'; priority <= '9'; priority++ {
		q.keys = append(q.keys, q.name+separator+string(priority))
	}
}
