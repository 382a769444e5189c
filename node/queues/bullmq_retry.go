package queues

import (
	"cmp"
	"slices"
	"strings"
)

// retriedParents is the review of BullMQ jobs that are to be retried, and may have children. A
// parent only waits for a failed child that is retried before it, so the parents go last.
type retriedParents struct {
	x        *execution
	parents  []element         // that have recorded the failure of a child
	parentOf map[string]string // the keys of those jobs, and of their own parents
	named    []string          // keys
}

func reviewRetriedParents(x *execution) review {
	return &retriedParents{x: x, parentOf: map[string]string{}}
}

func (r *retriedParents) key(e element) string { return r.x.queue.prefix + e.text }

func (r *retriedParents) admit(c *client, batch []element) ([]element, error) {
	facts, err := c.callEach(textsOf(batch), func(id string) [][]any {
		key := r.x.queue.prefix + id
		return [][]any{{"EXISTS", key + ":unsuccessful", key + ":failed"}}
	})
	if err != nil {
		return nil, err
	}
	var keys []string
	for i, e := range batch {
		if facts[i][0] != int64(0) {
			r.parents, keys = append(r.parents, e), append(keys, r.key(e))
		}
		if !r.x.request.All {
			r.named = append(r.named, r.key(e))
		}
	}
	fields, err := c.callEach(keys, func(key string) [][]any { return [][]any{{"HMGET", key, "parentKey"}} })
	if err != nil {
		return nil, err
	}
	for i, key := range keys {
		r.parentOf[key] = strings.Join(texts(fields[i][0]), "")
	}
	return batch, nil
}

// depth counts the ancestors of a job as far as they are known. It ends even if they form a cycle.
func (r *retriedParents) depth(e element) (n int) {
	for key := r.parentOf[r.key(e)]; key != "" && n < len(r.parentOf); key = r.parentOf[key] {
		n++
	}
	return n
}

func (r *retriedParents) conclude(c *client, p *Plan) error {
	slices.Reverse(r.parents) // the order in which they failed
	slices.SortStableFunc(r.parents, func(a, b element) int { return cmp.Compare(r.depth(b), r.depth(a)) })
	r.x.postpone(r.parents)
	return r.warnOfChildren(c, p)
}

// warnOfChildren covers named jobs. In a bulk retry, the script skips those with failed children, and says so.
func (r *retriedParents) warnOfChildren(c *client, p *Plan) error {
	facts, err := c.callEach(r.named, func(key string) [][]any {
		return [][]any{{"ZRANGE", key + ":unsuccessful", 0, -1}, {"EXISTS", key + ":dependencies"}}
	})
	if err != nil {
		return err
	}
	retried := map[string]bool{}
	for _, key := range r.named {
		retried[key] = true
	}
	var failed, deleted, unfinished int64 // jobs that have such children
	for _, has := range facts {
		children := texts(has[0])
		left := slices.DeleteFunc(slices.Clone(children), func(child string) bool { return retried[child] })
		if has[1] == int64(1) || len(left) < len(children) {
			unfinished++
		}
		switch some, err := anyExists(c, left); {
		case some || denied(err):
			failed++
		case err != nil:
			return err
		case len(left) > 0:
			deleted++
		}
	}
	if failed > 0 {
		p.warn("This runs %s without the results of failed children; retry the children first.", plural(failed, "parent job"))
	}
	if deleted > 0 {
		p.warn("This runs %s without the results of deleted children.", plural(deleted, "parent job"))
	}
	if unfinished > 0 {
		p.warn("%s will first wait for unfinished children.", plural(unfinished, "parent job"))
	}
	return nil
}

func anyExists(c *client, keys []string) (bool, error) {
	for part := range slices.Chunk(keys, stepJobs) {
		found, err := c.callEach(part, func(key string) [][]any { return [][]any{{"EXISTS", key}} })
		if err != nil || slices.ContainsFunc(found, func(exists []any) bool { return exists[0] == int64(1) }) {
			return err == nil, err
		}
	}
	return false, nil
}
