package bullmq

import (
	"maps"
	"slices"
	"strings"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/queues/internal/message"
	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// deleteOwnParents tells bullmq.lua to do no more than the plan has announced.
const deleteOwnParents model.Parents = "own"

// flows is the review of BullMQ jobs that are to be deleted. All jobs are named by their keys.
type flows struct {
	x       *model.Draft
	choice  model.Parents
	parents map[string]*parent // that wait for a job of the plan
	named   []string
}

type parent struct {
	queue        string
	dependencies int64 // that no job of the plan accounts for
}

func reviewFlows(_ *wire.Client, x *model.Draft) (model.Review, error) {
	f := &flows{x: x, choice: x.Request.Parents, parents: map[string]*parent{}}
	switch {
	case f.choice != "":
	case x.Request.All:
		f.choice = deleteOwnParents
	default:
		f.choice = model.RunParents
	}
	return model.Review{Admit: f.admit, Conclude: f.conclude}, nil
}

// splitJobKey returns the queue and the ID of a job, the way BullMQ does.
func splitJobKey(key string) (queue, id string) {
	colon := strings.LastIndexByte(key, ':')
	return key[:max(colon, 0)], key[colon+1:]
}

func (f *flows) key(e place.Element) string { return f.x.Queue.Name + ":" + e.Text }

// admit takes the jobs that wait for children last, because they may be parents of the others.
// One that goes with its child is counted as a parent only.
func (f *flows) admit(c *wire.Client, batch []place.Element) (admitted []place.Element, _ error) {
	for _, held := range []bool{false, true} {
		var keys []string
		for _, e := range batch {
			switch key := f.key(e); {
			case f.x.Place[e.After.Source].Held != held:
			case f.parents[key] == nil:
				admitted, keys = append(admitted, e), append(keys, key)
			case f.choice == model.RunParents:
				return nil, message.Errorf(message.ErrInvalid, "job %s is selected too, but deleting its child would let it run; %s", message.Printable(e.Text), spec.ErrorID("delete-parents").Text())
			}
		}
		if !f.x.Request.All {
			f.named = append(f.named, keys...)
		}
		if err := f.findParents(c, keys, true); err != nil {
			return nil, err
		}
	}
	return admitted, nil
}

// obstacles returns the command that counts what keeps a selected job from being deleted.
func (f *flows) obstacles(job string) []any {
	if f.x.Request.State == model.Running {
		return []any{"EXISTS", job + ":dependencies"}
	}
	return []any{"EXISTS", job + ":lock", job + ":dependencies"}
}

// findParents records the parents that wait for some jobs, and the ancestors that go with them.
// Selected jobs stay if they are locked or have unfinished children, and so do their parents.
func (f *flows) findParents(c *wire.Client, jobs []string, selected bool) error {
	parentOf, err := c.Field("parentKey", "", jobs)
	if err != nil {
		return err
	}
	children := slices.DeleteFunc(slices.Clone(jobs), func(job string) bool { return parentOf[job] == "" })
	facts, err := c.CallEach(children, func(job string) [][]any {
		key := parentOf[job]
		queue, id := splitJobKey(key)
		return [][]any{
			f.obstacles(job), {"SISMEMBER", key + ":dependencies", job},
			{"ZSCORE", queue + ":waiting-children", id}, {"SCARD", key + ":dependencies"},
		}
	})
	if err != nil {
		return err
	}
	var found []string
	for i, job := range children {
		stays, awaited, waits := selected && facts[i][0] != int64(0), facts[i][1] == int64(1), facts[i][2] != nil
		if stays || !awaited || !waits && f.choice != model.RunParents {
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
	if len(found) == 0 || f.choice == model.RunParents {
		return nil
	}
	return f.findParents(c, found, false)
}

func (f *flows) conclude(c *wire.Client, p *model.Draft) error {
	var ready, foreign int64
	all, queues := int64(len(f.parents)), map[string]bool{}
	for _, parent := range f.parents {
		queues[message.Printable(parent.queue)] = true
		if parent.dependencies <= 0 {
			ready++
		}
		if parent.queue != f.x.Queue.Name {
			foreign++
		}
	}
	f.x.Parents = f.choice
	switch where := message.SomeOf(slices.Sorted(maps.Keys(queues))); {
	case all == 0:
		f.x.Parents = model.KeepParents
	case f.choice == deleteOwnParents && foreign > 0:
		return message.Errorf(message.ErrUnsupported, "these jobs have %s in %s; %s to delete them too, or %s to let them run without these children",
			message.Plural(all, "waiting parent"), where, spec.ErrorID("delete-parents").Text(), spec.ErrorID("run-parents").Text())
	case f.choice != model.RunParents:
		p.ParentsDeleted = all
		p.Warn("This also deletes %s in %s, which cannot run without these children.", message.Plural(all, "parent job"), where)
	default:
		p.ParentsStarted = ready
		p.WarnOf(ready, "parent job", "This starts %s in %s without the deleted children.", where)
		p.WarnOf(all-ready, "parent job", "%s in %s will run later without the deleted children.", where)
	}
	return f.findChildren(c, p)
}

// findChildren records the finished descendants of named jobs, which Job.remove deletes too.
func (f *flows) findChildren(c *wire.Client, p *model.Draft) error {
	taken := map[string]bool{}
	for _, job := range f.named {
		taken[job] = true
	}
	f.x.Children = map[string][]string{}
	for _, job := range f.named {
		family, err := f.finishedDescendants(c, job, taken)
		switch {
		case wire.Denied(err):
			p.Warn("The children of %s stay, because you may not read them.", message.Printable(job))
		case err != nil:
			return err
		case len(family) > model.MaxChildren:
			p.Warn("The children of %s stay, because it has more than %d.", message.Printable(job), model.MaxChildren)
		case len(family) > 0:
			f.x.Children[strings.TrimPrefix(job, f.x.Queue.Name+":")] = family
			p.ChildrenDeleted += int64(len(family))
		}
	}
	p.WarnOf(p.ChildrenDeleted, "finished child job", "This also deletes %s.")
	return nil
}

// finishedDescendants adds those that it returns to taken. It stops once it has more than MaxChildren.
func (f *flows) finishedDescendants(c *wire.Client, job string, taken map[string]bool) ([]string, error) {
	if stays, err := c.Integer(f.obstacles(job)...); err != nil || stays > 0 {
		return nil, err
	}
	family := []string{job}
	for i := 0; i < len(family) && len(family) <= model.MaxChildren+1; i++ {
		listed, err := listedChildren(c, family[i])
		if err != nil || len(listed) > model.MaxChildren {
			return listed, err
		}
		facts, err := c.CallEach(listed, func(child string) [][]any {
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
			own := slices.Equal(wire.Texts(facts[j][0]), family[i:i+1]) // a custom ID may have been used again
			if own && !taken[child] && facts[j][1] == int64(0) && (facts[j][2] != nil || facts[j][3] != nil) {
				family, taken[child] = append(family, child), true
			}
		}
	}
	return family[1:], nil
}

// listedChildren returns the children whose outcome a job has recorded, or over MaxChildren of them.
func listedChildren(c *wire.Client, job string) ([]string, error) {
	if n, err := c.Integer("EXISTS", job+":processed", job+":failed", job+":unsuccessful"); err != nil || n == 0 {
		return nil, err
	}
	all, err := c.Texts("ZRANGE", job+":unsuccessful", 0, model.MaxChildren)
	for _, hash := range []string{job + ":processed", job + ":failed"} {
		isField := false
		if err == nil {
			err = c.Pages([]any{"HSCAN", hash, 0}, func(s string) error {
				if isField = !isField; isField {
					all = append(all, s)
				}
				if len(all) > model.MaxChildren {
					return wire.ErrEnough
				}
				return nil
			})
		}
	}
	return all, err
}
