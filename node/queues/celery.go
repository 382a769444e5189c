package queues

import (
	"strconv"
	"strings"
)

// kombuSeparator is the default of the transport option sep. Kombu puts it between the parts of
// a binding, and between a queue's name and a priority.
const kombuSeparator = "\x06\x16"

var celery = &library{
	name:   "celery",
	names:  bindings,
	queue:  celeryQueue,
	shared: map[State]place{Running: at("unacked", front)},
	decode: decodeCelery,
	owns:   func(key string) bool { return strings.Contains(key, kombuSeparator) },
	format: &format{
		matches: func(job string) bool {
			return strings.Contains(job, `"delivery_info"`) && strings.HasPrefix(jsonAt(job, "properties", "delivery_info"), "{")
		},
		// Celery itself sends to a queue through the exchange without a name, which needs no binding.
		reroute: func(job, queue string) string {
			job = replaceJSON(job, "", "properties", "delivery_info", "exchange")
			return replaceJSON(job, queue, "properties", "delivery_info", "routing_key")
		},
		sibling: func(from *Queue, name string) (string, bool) {
			separator := celerySeparator(from)
			return name + kombuSeparator + separator, !strings.Contains(name, separator) && !strings.Contains(name, kombuSeparator)
		},
		registration: func(q *Queue) (set, member string) {
			return bindingPrefix + q.Name, strings.Join([]string{q.Name, "", q.Name}, celerySeparator(q))
		},
	},
}

// bindingPrefix and the name of an exchange make the key of its bindings.
const bindingPrefix = "_kombu.binding."

func celerySeparator(q *Queue) string {
	s := q.places[Waiting][1]
	return s.key[len(q.Name) : len(s.key)-len(s.part)]
}

// celeryQueue has a list for each priority, because the option priority_steps is not stored.
// Workers take priority 0 first. Binding is a name, or what bindings returns.
func celeryQueue(binding string) Queue {
	name, separator, custom := strings.Cut(binding, kombuSeparator)
	if !custom {
		separator = kombuSeparator
	}
	waiting := inList(name, back)
	for priority := 1; priority <= 9; priority++ {
		part := strconv.Itoa(priority)
		waiting = several(waiting, inList(name+separator+part, back).named(part))
	}
	return Queue{Name: name, Key: name, places: map[State]place{Waiting: waiting}}
}

// bindings finds the queues of kombu's exchanges, other than those by which Celery's workers
// talk to one another. If a queue has its own separator, that follows the name after the default one.
func bindings(c *client, key string) (names []string) {
	if !strings.HasPrefix(key, bindingPrefix) {
		return nil
	}
	all, _ := c.texts("SMEMBERS", key)
	for _, binding := range all {
		name, separator, ok := parseBinding(binding)
		switch {
		case !ok || strings.HasSuffix(name, ".pidbox") || strings.HasPrefix(name, "celeryev."):
		case separator == kombuSeparator:
			names = append(names, name)
		default:
			names = append(names, name+kombuSeparator+separator)
		}
	}
	return names
}

// parseBinding splits a routing key, a pattern and a queue's name. Kombu cannot read a binding
// with more than two separators, so the separator is what occurs twice.
func parseBinding(binding string) (name, separator string, ok bool) {
	// Celery's documentation suggests the colon.
	for _, separator := range []string{kombuSeparator, ":", "::", "|", "/", "#", ";", ","} {
		if parts := strings.Split(binding, separator); len(parts) == 3 {
			return parts[2], separator, parts[2] != ""
		}
	}
	return "", "", false
}
