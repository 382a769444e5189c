//go:build servers

package jobs

import (
	"errors"
	"os"
	"testing"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/node/queues"
	"github.com/trivetdb/trivet/test/cluster"
)

func TestMain(m *testing.M) {
	cluster.Parallel(5)
	os.Exit(cluster.Main(m, func(testing.TB) {}))
}

// TestFollower moves and purges jobs in database 3 through a follower that redirects, and leaves
// those of database 0 alone.
func TestFollower(t *testing.T) {
	ctx, nodes := t.Context(), cluster.Steady(t, 3, "--on-follower", "redirect")
	leader := nodes.Settled()
	conn, _, err := (&admin.Client{Addresses: []string{leader.Redis}}).Connect(ctx)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	for _, db := range []int{3, 0} {
		if err := errors.Join(conn.Select(ctx, db).Err(), conn.RPush(ctx, "dead", "a", "b", "c").Err()); err != nil {
			t.Fatal(err)
		}
	}
	nodes.SameState()
	for _, step := range []struct {
		from, to    string
		limit, want int64
	}{{"dead", "live", 2, 2}, {"dead", "live", 5, 1}, {"live", "", 0, 3}} {
		s, err := Connect(ctx, &admin.Client{Addresses: []string{nodes.Others(leader)[0].Redis}})
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		q, err := s.Lookup(ctx, Target{DB: 3, Name: step.from})
		if err != nil {
			t.Fatal(err)
		}
		r := queues.Request{Action: queues.Delete, State: queues.Waiting, All: true, Limit: step.limit}
		if step.to != "" {
			to, err := s.Destination(ctx, &q, step.to)
			if err != nil {
				t.Fatal(err)
			}
			r.Action, r.To = queues.Move, &to
		}
		plan, err := queues.NewPlan(ctx, s.Conn(), &q, r)
		if err != nil {
			t.Fatal(err)
		}
		if p, err := s.Execute(ctx, plan, func(queues.Progress) {}); p.Done != step.want || err != nil {
			t.Fatalf("%+v: %+v, %v", step, p, err)
		}
		nodes.SameState()
	}
	if left, err := conn.LLen(ctx, "dead").Result(); left != 3 || err != nil {
		t.Errorf("database 0 has %d jobs, %v", left, err)
	}
}
