package console

import (
	"crypto/rand"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/node/queues"
)

// A plan takes about 8 bytes per job, or up to a megabyte if it has few jobs.
const (
	maxPlans       = 32
	maxPlannedJobs = 4_000_000 // in all plans; the newest is kept even if it has more
	maxCounting    = 4         // plans that are being made at once
	planIdleTime   = 10 * time.Minute
)

// plans keeps the actions that users have been asked to confirm, or are running.
type plans struct {
	counting atomic.Int64

	mu   sync.Mutex
	kept []*keptPlan // least recently used first
}

type keptPlan struct {
	token, user string
	plan        *queues.Plan
	expiry      *time.Timer
}

// add keeps a plan and returns its token. To make space it drops the plans that have been
// unused for longest.
func (p *plans) add(user string, plan *queues.Plan) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	jobs := plan.Count
	for _, k := range p.kept {
		jobs += k.plan.Count
	}
	for len(p.kept) >= maxPlans || len(p.kept) > 0 && jobs > maxPlannedJobs {
		jobs -= p.kept[0].plan.Count
		p.remove(p.kept[0])
	}
	k := &keptPlan{token: rand.Text(), user: user, plan: plan}
	k.expiry = time.AfterFunc(planIdleTime, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.remove(k)
	})
	p.kept = append(p.kept, k)
	return k.token
}

// find returns a user's plan, or nil.
func (p *plans) find(user, token string) *queues.Plan {
	p.mu.Lock()
	defer p.mu.Unlock()
	i := slices.IndexFunc(p.kept, func(k *keptPlan) bool { return k.token == token && k.user == user })
	if i < 0 {
		return nil
	}
	k := p.kept[i]
	k.expiry.Reset(planIdleTime)
	p.kept = append(slices.Delete(p.kept, i, i+1), k)
	return k.plan
}

// remove needs the lock.
func (p *plans) remove(k *keptPlan) {
	k.expiry.Stop()
	p.kept = slices.DeleteFunc(p.kept, func(other *keptPlan) bool { return other == k })
}
