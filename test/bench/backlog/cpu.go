package backlog

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/trivetdb/trivet/test/bench/load"
	"github.com/trivetdb/trivet/test/bench/peer"
	"github.com/trivetdb/trivet/test/bench/report"
)

// residentWorks keep little enough data to stay in memory.
var residentWorks = []load.Work{
	{Name: "SET", Size: 64, Clients: 50, Pipeline: 1},
	{Name: "SET", Size: 64, Clients: 50, Pipeline: 16},
	{Name: "GET", Size: 64, Clients: 50, Pipeline: 16},
	{Name: "LPUSH-RPOP", Size: jobSize, Clients: 50, Pipeline: 16, Keys: 10_000},
	{Name: "SCRIPT", Size: 64, Clients: 50, Pipeline: 16},
}

// measureCPU compares CPU time per operation with that of an earlier commit.
func measureCPU(ctx context.Context, e *Env) (err error) {
	before := e.Machine
	if before.Trivet, err = e.Build(ctx, e.Before); err != nil {
		return err
	}
	for _, w := range residentWorks {
		err := withCluster(ctx, e.Machine, peer.Trivet, e.LibraryMemory, func(ctx context.Context, current *cluster) error {
			return withCluster(ctx, before, peer.Trivet, e.LibraryMemory, func(ctx context.Context, earlier *cluster) error {
				return compareCPU(ctx, e, w, [2]*cluster{current, earlier})
			})
		})
		if err != nil {
			return fmt.Errorf("%v: %w", w, err)
		}
	}
	return nil
}

// compareCPU loads both clusters at the same time. From one turn to the next, a shared
// machine's speed changes by more than the 3 % that the goal allows.
func compareCPU(ctx context.Context, e *Env, w load.Work, clusters [2]*cluster) error {
	var micros comparison
	var seconds, ops [2]float64
	for range e.Rounds {
		var runs [2]func(context.Context) (load.Result, error)
		if err := both(func(side int) (err error) {
			runs[side], err = clusters[side].Target.Prepare(ctx, w, e.Time)
			return err
		}); err != nil {
			return err
		}
		if err := both(func(side int) error {
			begin, err := clusters[side].CPU()
			if err != nil {
				return err
			}
			result, err := runs[side](ctx)
			if err != nil {
				return err
			}
			end, err := clusters[side].CPU()
			micros[side] = append(micros[side], (end-begin)*1e6/float64(result.Ops))
			seconds[side], ops[side] = seconds[side]+end-begin, ops[side]+float64(result.Ops)
			return err
		}); err != nil {
			return err
		}
	}
	if seconds[1] == 0 {
		return errors.New("too short to measure CPU time; raise -time")
	}
	// The goal compares totals. A median would leave out work that one build does in a single
	// round, and count it where the other build spreads it over all.
	g := micros.goal(report.Goal{Name: fmt.Sprintf("CPU per operation, %v", w), Against: e.Before, Bound: 1.03}, "%.2f µs")
	g.Note += fmt.Sprintf(", median %.2f", g.Measured)
	g.Measured = seconds[0] / ops[0] / (seconds[1] / ops[1])
	e.Goal(g)
	return nil
}

// both calls f(0) and f(1) concurrently.
func both(f func(side int) error) error {
	var errs [2]error
	var sides sync.WaitGroup
	for side := range errs {
		sides.Go(func() { errs[side] = f(side) })
	}
	sides.Wait()
	return errors.Join(errs[:]...)
}
