//go:build libraries

package libraries

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/trivetdb/trivet/node/queues"
	"github.com/trivetdb/trivet/test/cluster"
)

// TestActionsMove moves jobs from the queue "slow" to "fast", which does not exist yet. Only "fast"
// has a worker. Each job fails once, so it finishes only if its retry stays in the new queue.
//
// The programs are those of an actionLibrary, with one command, "stray", that adds such a job.
func TestActionsMove(t *testing.T) {
	inPython := func(name string) func(t *testing.T) (client, worker, env []string) {
		return func(t *testing.T) (client, worker, env []string) {
			tools := python(name)(t, url)
			client = []string{tools.bin("python"), tools.file("actions.py")}
			return client, append(slices.Clip(client), "work"), tools.env
		}
	}
	for _, l := range []actionLibrary{
		{name: "celery", queue: "slow", install: inPython("celery")},
		{name: "huey", queue: "slow", install: inPython("huey")},
		{name: "sidekiq", queue: "slow", install: sidekiqActions("fast")},
	} {
		t.Run(l.name, func(t *testing.T) {
			a := connectActionTest(t, l)
			ids := []string{a.ask("stray"), a.ask("stray"), a.ask("stray")}
			foreign := map[bool]string{true: "queue:other", false: "huey.redis.other"}[l.name == "huey"]
			if _, err := a.move("slow", foreign, 0); !errors.Is(err, queues.ErrUnsupported) {
				t.Errorf("a move to %s: %v", foreign, err)
			}

			// One job makes a detour through a plain list.
			a.check(a.redis.RPush(t.Context(), "parked", "filler").Err())
			a.mustMove("slow", "parked", 1, 1)
			a.check(a.redis.LPop(t.Context(), "parked").Err())
			a.mustMove("slow", "fast", 0, 2)
			a.mustMove("parked", "fast", 0, 1)

			a.startWorker()
			slices.Sort(ids)
			a.nodes.Until("all jobs have finished", cluster.Patience, func(ctx context.Context) bool {
				if l.name == "sidekiq" { // its retries wait for an hour
					a.library.queue = "fast"
					a.act(queues.RunNow, queues.Delayed)
				}
				return slices.Equal(slices.Sorted(slices.Values(a.redis.SMembers(ctx, "ran").Val())), ids)
			})
		})
	}
}

func (a *actionTest) move(from, to string, limit int64) (*queues.Plan, error) {
	finder := new(queues.Finder)
	q, err := finder.Lookup(a.Context(), a.conn.Do, 0, "", from)
	a.check(err)
	destination, err := finder.Destination(a.Context(), a.conn.Do, &q, "", to)
	a.check(err)
	return queues.NewPlan(a.Context(), a.conn, &q, queues.Request{Action: queues.Move, State: queues.Waiting, All: true, Limit: limit, To: &destination})
}

func (a *actionTest) mustMove(from, to string, limit, want int64) {
	a.Helper()
	plan, err := a.move(from, to, limit)
	a.check(err)
	if p := a.execute(plan); p.Done != want {
		a.Fatalf("from %s to %s: %+v", from, to, p)
	}
}
