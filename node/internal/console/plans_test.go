package console

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/trivetdb/trivet/node/queues"
)

func planOf(jobs int64) *queues.Plan {
	p := new(queues.Plan)
	p.Count = jobs
	return p
}

func TestPlans(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p plans
		used, unused := p.add("ann", planOf(1)), p.add("ann", planOf(1))
		if p.find("joe", used) != nil {
			t.Error("a user finds another's plan")
		}
		for range maxPlans {
			p.find("ann", used)
			p.add("joe", &queues.Plan{})
		}
		if len(p.kept) != maxPlans || p.find("ann", used) == nil || p.find("ann", unused) != nil {
			t.Errorf("%d plans are kept, or the wrong ones", len(p.kept))
		}

		huge := p.add("ann", planOf(2*maxPlannedJobs))
		if len(p.kept) != 1 {
			t.Errorf("%d plans are kept with a huge one", len(p.kept))
		}
		for range 3 {
			time.Sleep(planIdleTime - time.Second)
			if p.find("ann", huge) == nil {
				t.Fatal("a plan has expired while it was in use")
			}
		}
		time.Sleep(planIdleTime + time.Second)
		if p.find("ann", huge) != nil {
			t.Error("an unused plan does not expire")
		}
	})
}
