package bullmq

import (
	"cmp"
	"maps"
	"slices"

	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// retriedParents is the review of BullMQ jobs that are to be retried, and may have children. A
// parent only waits for a failed child that is retried before it, so the parents go last.
type retriedParents struct {
	x        *model.Draft
	parents  []place.Element   // that have recorded the failure of a child
	parentOf map[string]string // the keys of those jobs, and of their own parents
	named    []string          // keys
}

func reviewRetriedParents(_ *wire.Client, x *model.Draft) (model.Review, error) {
	if !x.Request.All {
		x.Parents = model.RunParents // even if they have failed children, as Job.retry does
	}
	r := &retriedParents{x: x, parentOf: map[string]string{}}
	return model.Review{Admit: r.admit, Conclude: r.conclude}, nil
}

func (r *retriedParents) key(e place.Element) string { return r.x.Queue.Prefix + e.Text }

func (r *retriedParents) admit(c *wire.Client, batch []place.Element) ([]place.Element, error) {
	facts, err := c.CallEach(place.TextsOf(batch), func(id string) [][]any {
		key := r.x.Queue.Prefix + id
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
		if !r.x.Request.All {
			r.named = append(r.named, r.key(e))
		}
	}
	parentOf, err := c.Field("parentKey", "", keys)
	maps.Copy(r.parentOf, parentOf)
	return batch, err
}

// depth counts the ancestors of a job as far as they are known. It ends even if they form a cycle.
func (r *retriedParents) depth(e place.Element) (n int) {
	for key := r.parentOf[r.key(e)]; key != "" && n < len(r.parentOf); key = r.parentOf[key] {
		n++
	}
	return n
}

func (r *retriedParents) conclude(c *wire.Client, p *model.Draft) error {
	slices.Reverse(r.parents) // the order in which they failed
	slices.SortStableFunc(r.parents, func(a, b place.Element) int { return cmp.Compare(r.depth(b), r.depth(a)) })
	p.Last = r.parents
	return r.warnOfChildren(c, p)
}

// warnOfChildren covers named jobs. In a bulk retry, the script skips those with failed children, and says so.
func (r *retriedParents) warnOfChildren(c *wire.Client, p *model.Draft) error {
	facts, err := c.CallEach(r.named, func(key string) [][]any {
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
		children := wire.Texts(has[0])
		left := slices.DeleteFunc(slices.Clone(children), func(child string) bool { return retried[child] })
		if has[1] == int64(1) || len(left) < len(children) {
			unfinished++
		}
		switch some, err := anyExists(c, left); {
		case some || wire.Denied(err):
			failed++
		case err != nil:
			return err
		case len(left) > 0:
			deleted++
		}
	}
	p.WarnOf(failed, "parent job", "This runs %s without the results of failed children; retry the children first.")
	p.WarnOf(deleted, "parent job", "This runs %s without the results of deleted children.")
	p.WarnOf(unfinished, "parent job", "%s will first wait for unfinished children.")
	return nil
}

func anyExists(c *wire.Client, keys []string) (bool, error) {
	found, err := c.CallEach(keys, func(key string) [][]any { return [][]any{{"EXISTS", key}} })
	return slices.ContainsFunc(found, func(exists []any) bool { return exists[0] == int64(1) }), err
}
