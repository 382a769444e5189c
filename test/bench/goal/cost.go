package goal

import (
	"context"

	"github.com/trivetdb/trivet/test/bench/load"
	"github.com/trivetdb/trivet/test/bench/peer"
	"github.com/trivetdb/trivet/test/bench/report"
)

// A cost is a goal for the leader's CPU time per operation, as a multiple of that of Redis's primary. Rates on one
// machine say little about three, where the leader is what saturates.
type cost struct {
	name  string
	bound float64
}

// A costFunc puts a load on a server, and returns the leader's microseconds of CPU time per operation.
type costFunc func(s *peer.Server) (float64, error)

// of returns the measurement for a work of package load.
func (c cost) of(name string, size, clients, pipeline int) func(context.Context, *Env) ([]report.Goal, error) {
	w := load.Work{Name: name, Size: size, Clients: clients, Pipeline: pipeline}
	return func(ctx context.Context, e *Env) ([]report.Goal, error) {
		return c.compare(ctx, e, func(s *peer.Server) (float64, error) {
			run, err := s.Target.Prepare(ctx, w, e.Round)
			if err != nil {
				return 0, err
			}
			before, err := s.Processes[s.Lead].CPU()
			if err != nil {
				return 0, err
			}
			result, err := run(ctx)
			if err != nil {
				return 0, err
			}
			after, err := s.Processes[s.Lead].CPU()
			return 1e6 * (after - before) / float64(result.Ops), err
		})
	}
}

func (c cost) ofBullMQ(ctx context.Context, e *Env) ([]report.Goal, error) {
	dir, err := bullmq.installed(ctx, e)
	if err != nil {
		return nil, err
	}
	jobs, err := bullmq.jobsOfRound(ctx, e, dir, "50")
	if err != nil {
		return nil, err
	}
	return c.compare(ctx, e, func(s *peer.Server) (float64, error) {
		run, err := bullmq.once(ctx, dir, s, s.Lead, jobs, "50")
		return run.leader, err
	})
}

// compare measures this build, Redis and any earlier build by turns. Each turn runs the load twice on a new server. The
// first run grows its heap, and leaves the second as much of a snapshot or rewrite to finish as that leaves undone.
func (c cost) compare(ctx context.Context, e *Env, measure costFunc) ([]report.Goal, error) {
	kinds := []peer.Kind{peer.Trivet, peer.Replicated}
	if e.Before.Name != "" {
		kinds = append(kinds, e.Before)
	}
	costs := make([][]float64, len(kinds))
	for range e.Rounds {
		for i, k := range kinds {
			s, err := k.Start(ctx, e.Machine)
			if err != nil {
				return nil, err
			}
			micros, err := measure(s)
			if err == nil && !e.Short {
				micros, err = measure(s)
			}
			if s.Close(); err != nil {
				return nil, err
			}
			costs[i] = append(costs[i], micros)
		}
	}
	var goals []report.Goal
	for i, bound := range []float64{c.bound, 1}[:len(kinds)-1] {
		goals = append(goals, ratio(report.Goal{Name: "CPU of the leader, " + c.name, Against: kinds[i+1].Name, Bound: bound}, "µs", costs[0], costs[i+1]))
	}
	return goals, nil
}
