package goal

import (
	"context"
	"time"

	"github.com/trivetdb/trivet/test/bench/load"
	"github.com/trivetdb/trivet/test/bench/peer"
	"github.com/trivetdb/trivet/test/bench/report"
)

// A phase is what the fills, or the drains, of a round have taken for each job.
type phase struct{ micros, rate float64 }

// backlogCost fills and drains a list again and again with no pause, so that snapshots and rewrites count wherever they fall.
func backlogCost(ctx context.Context, e *Env) ([]report.Goal, error) {
	var micros, rates [2][2][]float64 // by phase and server
	for range e.Rounds {
		for server, kind := range []peer.Kind{peer.Defaults, peer.Replicated} {
			phases, err := fillAndDrain(ctx, e, kind)
			if err != nil {
				return nil, err
			}
			for i, p := range phases {
				micros[i][server] = append(micros[i][server], p.micros)
				rates[i][server] = append(rates[i][server], p.rate)
			}
		}
	}
	var goals []report.Goal
	for i, name := range []string{"LPUSH", "RPOP"} {
		name += " of 500 B in pipelines of 16, with snapshots"
		goals = append(goals,
			ratio(report.Goal{Name: "CPU of the leader, " + name, Against: peer.Replicated.Name, Bound: 1.2}, "µs", micros[i][0], micros[i][1]),
			ratio(report.Goal{Name: "rate of " + name, Against: peer.Replicated.Name, Bound: 0.8, AtLeast: true}, "a second", rates[i][0], rates[i][1]))
	}
	return goals, nil
}

func fillAndDrain(ctx context.Context, e *Env, kind peer.Kind) (phases [2]phase, err error) {
	s, err := kind.Start(ctx, e.Machine)
	if err != nil {
		return phases, err
	}
	defer s.Close()
	jobs, leader := e.scale(160_000, 1600), s.Processes[s.Lead]
	var cpu, seconds [2]float64
	done := 0.0
	for end := time.Now().Add(time.Duration(e.scale(10_000, 200)) * time.Millisecond); time.Now().Before(end); done += float64(jobs) {
		for i, name := range []string{"LPUSH", "RPOP"} {
			before, err := leader.CPU()
			if err != nil {
				return phases, err
			}
			result, err := load.Counted(ctx, s.Addrs[s.Lead], load.Work{Name: name, Size: 500, Clients: 50, Pipeline: 16}, jobs)
			if err != nil {
				return phases, err
			}
			after, err := leader.CPU()
			if err != nil {
				return phases, err
			}
			cpu[i] += after - before
			seconds[i] += float64(jobs) / result.Rate
		}
	}
	for i := range phases {
		phases[i] = phase{1e6 * cpu[i] / done, done / seconds[i]}
	}
	return phases, nil
}
