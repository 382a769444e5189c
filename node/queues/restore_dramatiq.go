package queues

import (
	"cmp"
	"slices"
	"strings"
)

// dramatiq lists the IDs of messages, and keeps their text in a hash beside each list. A message gets a new ID when it
// becomes due or is retried, so its message_id tells it apart.
var dramatiqRestorer = &restorer{byID: true, sources: dramatiqSources, identify: identifyDramatiq, put: putDramatiq, data: dramatiqData}

// dramatiqSources counts as running all that workers hold, which includes most delayed messages.
func dramatiqSources(c *client, q *Queue, state State) (all place, _ error) {
	if state == Delayed {
		return inList(q.Key+".DQ", front), nil
	} else if state != Running {
		return append(all, q.places[state]...), nil
	}
	namespace := strings.TrimSuffix(q.Key, q.local())
	workers, err := c.texts("ZRANGE", namespace+"__heartbeats__", 0, -1)
	for _, worker := range workers {
		held := namespace + "__acks__." + worker + "." + q.local()
		all = several(all, at(held, front), at(held+".DQ", front))
	}
	return all, err
}

// dramatiqData returns the HSET that stores a message, or nil if there is none.
func dramatiqData(c *client, q *Queue, id string) ([]string, error) {
	for _, list := range []string{"", ".DQ", ".XQ"} {
		hash := q.Key + list + ".msgs"
		if message, err := c.text("HGET", hash, id); err != nil {
			return nil, err
		} else if message != "" {
			return []string{"HSET", hash, id, message}, nil
		}
	}
	return nil, nil
}

// withoutData begins the identity of an ID whose message is gone.
const withoutData = "\x00"

func identifyDramatiq(c *client, q *Queue, id string) string {
	store, _ := dramatiqData(c, q, id) // a survey reads the queue again if two readings differ
	if store == nil {
		return withoutData + id
	}
	return cmp.Or(jsonString(string(pythonJSON(store[3])), "message_id"), id)
}

func putDramatiq(p *restorePass, q *queueRestore, j oldJob) (decision, error) {
	store, err := dramatiqData(p.then, &q.Queue, j.text)
	if store == nil {
		q.count.Hollow++
		return decision{}, err
	}
	p.handle(store[1])
	list := [][]any{{"RPUSH", strings.TrimSuffix(store[1], ".msgs"), j.text}}
	if j.state == Failed {
		list[0] = j.back()
	} else if q.present[fingerprint(withoutData+j.text)] > 0 {
		list = append(unlist(list), list...)
	}
	barrier, err := groupBarrier(p, store[3])
	return decision{commands: slices.Concat(barrier, [][]any{{"HSET", store[1], j.text, store[3]}}, list)}, err
}

// groupBarrier returns the command that brings back the count of a message's group. Without it, each part would call back.
func groupBarrier(p *restorePass, message string) ([][]any, error) {
	if !strings.Contains(message, "group_completion_uuid") {
		return nil, nil
	}
	key := jsonString(string(pythonJSON(message)), "options", "group_completion_uuid")
	left, err := p.then.text("GET", key)
	if left == "" {
		return nil, err
	}
	p.handle(key)
	// Once a group has finished, its count stays at 0.
	const day = 86400
	if now, err := p.now.text("GET", key); err != nil || now == "0" {
		return [][]any{{"SET", key, left, "EX", day}}, err
	}
	return [][]any{{"SET", key, left, "EX", day, "NX"}}, nil
}
