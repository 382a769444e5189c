package queues

import (
	"slices"
	"strings"
)

// A prefixedQueue is a Celery queue with the transport option global_keyprefix. Discovery sees
// only its lists. The zero value stands for a key that is none.
type prefixedQueue struct{ prefix, name, separator string }

// findPrefixed looks for a binding of the queue under each prefix that a key may have: in the
// exchange of the queue's name, and in Celery's default one.
func (c *client) findPrefixed(key string) (prefixedQueue, error) {
	const maxPrefix, exchanges = 100, 2
	var reads [][]any
	for i := 1; i < min(len(key), maxPrefix); i++ {
		reads = append(reads, []any{"SMEMBERS", key[:i] + bindingPrefix + key[i:]}, []any{"SMEMBERS", key[:i] + bindingPrefix + "celery"})
	}
	if err := c.prefetch(reads); err != nil {
		return prefixedQueue{}, err
	}
	defer c.forget()
	for i, read := range reads {
		all, err := c.texts(read...)
		if err != nil && !replied(err) { // a guessed key may be denied, or on another shard
			return prefixedQueue{}, err
		}
		prefix := key[:i/exchanges+1]
		for _, binding := range all {
			if name, separator, ok := parseBinding(binding); ok && prefix+name == key {
				return prefixedQueue{prefix, name, separator}, nil
			}
		}
	}
	return prefixedQueue{}, nil
}

// prefixedCelery is the review of an action on plain lists, which may be parts of such queues.
type prefixedCelery struct {
	request  Request
	move     *move // nil for other actions
	from, to prefixedQueue
	looked   bool // for the destination's binding
}

// reviewPrefixedCelery refuses a selection that would miss the jobs of other priorities.
func reviewPrefixedCelery(c *client, q *Queue, r Request, m *move) (_ review, err error) {
	p := &prefixedCelery{request: r, move: m}
	if empty := q.Waiting != nil && *q.Waiting == 0; q.library != &plainList || !empty && c.libraryOfFirst(q) != celery {
		return p, nil
	}
	if p.from, err = c.findPrefixed(q.Key); err != nil || !r.All {
		return p, err
	}
	binding := q.Key
	if p.from.separator != "" {
		binding += kombuSeparator + p.from.separator
	}
	var missed int64
	for _, s := range celeryQueue(binding).places[Waiting][1:] {
		n, err := c.integer("LLEN", s.key)
		if err != nil && !replied(err) {
			return nil, err
		}
		missed += n
	}
	if missed > 0 {
		return nil, errorf(ErrUnsupported, "%s is only a part of a Celery queue, and this would miss %s in lists of other priorities. "+
			"trivet does not recognize a queue that has a global_keyprefix or no binding: use Celery's own tools", printable(q.Name), plural(missed, "job"))
	}
	return p, nil
}

// admit lets jobs go to a prefixed queue only if they name it already, as parked ones do.
func (p *prefixedCelery) admit(c *client, batch []element) (_ []element, err error) {
	to := p.request.To
	if to == nil || to.library != &plainList {
		return batch, nil
	}
	if !p.looked && slices.ContainsFunc(batch, func(e element) bool { return celery.format.matches(e.text) }) {
		p.looked = true
		if p.to, err = c.findPrefixed(to.Key); err != nil {
			return nil, err
		}
		if name, ok := strings.CutPrefix(to.Key, p.from.prefix); ok && p.from.prefix != "" && p.to.name == "" {
			p.to = prefixedQueue{p.from.prefix, name, p.from.separator}
		}
	}
	foreign := func(e element) bool {
		return jsonString(e.text, "properties", "delivery_info", "routing_key") != p.to.name
	}
	if p.to.name != "" && slices.ContainsFunc(batch, foreign) {
		return nil, errorf(ErrUnsupported, "%s is under Celery's global_keyprefix %s, where trivet cannot route jobs to another queue: use Celery's own tools",
			printable(to.Name), printable(p.to.prefix))
	}
	if p.to.name != "" {
		p.move.stale = 0 // the jobs name the destination, without its prefix
	}
	return batch, nil
}

func (p *prefixedCelery) conclude(_ *client, plan *Plan) error {
	if p.from.name != "" && (p.request.Action == Move || p.request.Limit > 0) {
		plan.warn("The jobs are in a Celery queue with a global_keyprefix, which trivet reads as a plain list: newest first.")
	}
	if p.to.name != "" {
		plan.warn("%s is a Celery queue with a global_keyprefix, so the jobs go ahead of those that wait there.", printable(p.request.To.Name))
	}
	return nil
}
