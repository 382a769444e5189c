//go:build long

package queues_test

import (
	"testing"

	"github.com/trivetdb/trivet/node/queues"
)

// TestMillion pages through a million failed jobs and retries them, at the lowest work limit.
func TestMillion(t *testing.T) {
	const jobs = 1_000_000
	s := connect(t, startNode(t), "")
	s.failBull(1, jobs)
	s.run("CONFIG SET work-limit 20m")
	q := s.queue("bull:mail")
	s.same(labels(s.page(q, queues.Query{State: queues.Failed, Offset: jobs - 3}).Jobs), ids(3, 1))
	plan, err := queues.NewPlan(t.Context(), s.conn, q, all(queues.Retry, queues.Failed))
	s.check(err)
	s.equal(plan.Count, jobs)
	s.equal(s.execute(plan), queues.Progress{Done: jobs, Finished: true})
	s.equal(s.run("LLEN bull:mail:wait"), jobs)
	s.equal(s.run("LRANGE bull:mail:wait -2 -1"), ids(2, 1))
	s.equal(s.run("EXISTS bull:mail:failed"), 0)
}
