package queues

import (
	"maps"
	"slices"
	"strings"

	"github.com/trivetdb/trivet/fsm/spec"
)

// Parents says what a Delete does with the BullMQ jobs that wait for a deleted child.
//
// The zero value is RunParents for named jobs, as in BullMQ's Job.remove. With All it deletes the
// parents in the same queue, as Queue.drain and Queue.clean do, and refuses the plan if there are
// others: BullMQ would run those.
type Parents string

// The choices.
const (
	DeleteParents Parents = "delete" // in any queue, and their own parents too
	RunParents    Parents = "run"    // they stop waiting for the deleted child
)

// What lua/bullmq.lua may also be told, so that it does no more than the plan has announced.
const (
	deleteOwnParents Parents = "own"
	keepParents      Parents = "keep"
)

// Relatives counts the jobs of BullMQ flows that change along with the deleted ones.
type Relatives struct {
	ParentsDeleted  int64 `json:"parents_deleted,omitempty"`
	ParentsStarted  int64 `json:"parents_started,omitempty"`
	ChildrenDeleted int64 `json:"children_deleted,omitempty"` // finished ones, of named jobs
}

// maxChildren limits the finished descendants that are deleted with one job, in one script.
const maxChildren = 1000

// flows is the review of BullMQ jobs that are to be deleted. All jobs are named by their keys.
type flows struct {
	x       *execution
	choice  Parents
	parents map[string]*parent // that wait for a job of the plan
	named   []string
}

type parent struct {
	queue        string
	dependencies int64 // that no job of the plan accounts for
}

func reviewFlows(x *execution) review {
	f := &flows{x: x, choice: x.request.Parents, parents: map[string]*parent{}}
	switch {
	case f.choice != "":
	case x.request.All:
		f.choice = deleteOwnParents
	default:
		f.choice = RunParents
	}
	return f
}

// splitJobKey returns the queue and the ID of a job, the way BullMQ does.
func splitJobKey(key string) (queue, id string) {
	colon := strings.LastIndexByte(key, ':')
	return key[:max(colon, 0)], key[colon+1:]
}

func (f *flows) key(e element) string { return f.x.queue.Name + ":" + e.text }

// admit takes the jobs that wait for children last, because they may be parents of the others.
// One that goes with its child is counted as a parent only.
func (f *flows) admit(c *client, batch []element) (admitted []element, _ error) {
	for _, held := range []bool{false, true} {
		var keys []string
		for _, e := range batch {
			switch key := f.key(e); {
			case f.x.place[e.after.source].held != held:
			case f.parents[key] == nil:
				admitted, keys = append(admitted, e), append(keys, key)
			case f.choice == RunParents:
				return nil, errorf(ErrInvalid, "job %s is selected too, but deleting its child would let it run; %s", printable(e.text), spec.ErrorID("delete-parents").Text())
			}
		}
		if !f.x.request.All {
			f.named = append(f.named, keys...)
		}
		if err := f.findParents(c, keys, true); err != nil {
			return nil, err
		}
	}
	return admitted, nil
}

// findParents records the parents that wait for some jobs, and the ancestors that go with them.
// Selected jobs stay if they are locked or have unfinished children, and so do their parents.
func (f *flows) findParents(c *client, jobs []string, selected bool) error {
	fields, err := c.callEach(jobs, func(job string) [][]any { return [][]any{{"HMGET", job, "parentKey"}} })
	if err != nil {
		return err
	}
	var children []string
	parentOf := map[string]string{}
	for i, job := range jobs {
		if key := strings.Join(texts(fields[i][0]), ""); key != "" {
			children, parentOf[job] = append(children, job), key
		}
	}
	facts, err := c.callEach(children, func(job string) [][]any {
		key := parentOf[job]
		queue, id := splitJobKey(key)
		return [][]any{
			{"EXISTS", job + ":lock", job + ":dependencies"}, {"SISMEMBER", key + ":dependencies", job},
			{"ZSCORE", queue + ":waiting-children", id}, {"SCARD", key + ":dependencies"},
		}
	})
	if err != nil {
		return err
	}
	var found []string
	for i, job := range children {
		stays, awaited, waits := selected && facts[i][0] != int64(0), facts[i][1] == int64(1), facts[i][2] != nil
		if stays || !awaited || !waits && f.choice != RunParents {
			continue
		}
		key := parentOf[job]
		if f.parents[key] == nil {
			p := &parent{}
			p.queue, _ = splitJobKey(key)
			if p.dependencies, _ = facts[i][3].(int64); !waits {
				p.dependencies++ // it is somewhere else, and does not start now
			}
			f.parents[key], found = p, append(found, key)
		}
		f.parents[key].dependencies--
	}
	if len(found) == 0 || f.choice == RunParents {
		return nil
	}
	return f.findParents(c, found, false)
}

func (f *flows) conclude(c *client, p *Plan) error {
	var ready, foreign int64
	all, queues := int64(len(f.parents)), map[string]bool{}
	for _, parent := range f.parents {
		queues[printable(parent.queue)] = true
		if parent.dependencies <= 0 {
			ready++
		}
		if parent.queue != f.x.queue.Name {
			foreign++
		}
	}
	f.x.parents = f.choice
	switch where := someOf(slices.Sorted(maps.Keys(queues))); {
	case all == 0:
		f.x.parents = keepParents
	case f.choice == deleteOwnParents && foreign > 0:
		return errorf(ErrUnsupported, "these jobs have %s in %s; %s to delete them too, or %s to let them run without these children",
			plural(all, "waiting parent"), where, spec.ErrorID("delete-parents").Text(), spec.ErrorID("run-parents").Text())
	case f.choice != RunParents:
		p.ParentsDeleted = all
		p.warn("This also deletes %s in %s, which cannot run without these children.", plural(all, "parent job"), where)
	default:
		if p.ParentsStarted = ready; ready > 0 {
			p.warn("This starts %s in %s without the deleted children.", plural(ready, "parent job"), where)
		}
		if ready < all {
			p.warn("%s in %s will run later without the deleted children.", plural(all-ready, "parent job"), where)
		}
	}
	return f.findChildren(c, p)
}

// findChildren records the finished descendants of named jobs, which Job.remove deletes too.
func (f *flows) findChildren(c *client, p *Plan) error {
	taken := map[string]bool{}
	for _, job := range f.named {
		taken[job] = true
	}
	f.x.children = map[string][]string{}
	for _, job := range f.named {
		family, err := finishedDescendants(c, job, taken)
		switch {
		case denied(err):
			p.warn("The children of %s stay, because you may not read them.", printable(job))
		case err != nil:
			return err
		case len(family) > maxChildren:
			p.warn("The children of %s stay, because it has more than %d.", printable(job), maxChildren)
		case len(family) > 0:
			f.x.children[strings.TrimPrefix(job, f.x.queue.Name+":")] = family
			p.ChildrenDeleted += int64(len(family))
		}
	}
	if p.ChildrenDeleted > 0 {
		p.warn("This also deletes %s.", plural(p.ChildrenDeleted, "finished child job"))
	}
	return nil
}

// finishedDescendants adds those that it returns to taken. It stops once it has more than maxChildren.
func finishedDescendants(c *client, job string, taken map[string]bool) ([]string, error) {
	if stays, err := c.integer("EXISTS", job+":lock", job+":dependencies"); err != nil || stays > 0 {
		return nil, err
	}
	family := []string{job}
	for i := 0; i < len(family) && len(family) <= maxChildren+1; i++ {
		listed, err := listedChildren(c, family[i])
		if err != nil || len(listed) > maxChildren {
			return listed, err
		}
		facts, err := c.callEach(listed, func(child string) [][]any {
			queue, id := splitJobKey(child)
			return [][]any{
				{"HMGET", child, "parentKey"}, {"EXISTS", child + ":lock", child + ":dependencies"},
				{"ZSCORE", queue + ":completed", id}, {"ZSCORE", queue + ":failed", id},
			}
		})
		if err != nil {
			return nil, err
		}
		for j, child := range listed {
			own := slices.Equal(texts(facts[j][0]), family[i:i+1]) // a custom ID may have been used again
			if own && !taken[child] && facts[j][1] == int64(0) && (facts[j][2] != nil || facts[j][3] != nil) {
				family, taken[child] = append(family, child), true
			}
		}
	}
	return family[1:], nil
}

// listedChildren returns the children whose outcome a job has recorded, or over maxChildren of them.
func listedChildren(c *client, job string) ([]string, error) {
	if n, err := c.integer("EXISTS", job+":processed", job+":failed", job+":unsuccessful"); err != nil || n == 0 {
		return nil, err
	}
	all, err := c.texts("ZRANGE", job+":unsuccessful", 0, maxChildren)
	for _, hash := range []string{job + ":processed", job + ":failed"} {
		isField := false
		if err == nil {
			err = c.pages(func(cursor string) []any { return []any{"HSCAN", hash, cursor} }, func(s string) bool {
				if isField = !isField; isField {
					all = append(all, s)
				}
				return len(all) <= maxChildren
			})
		}
	}
	return all, err
}
