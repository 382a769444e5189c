package backlog

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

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
	machines := [2]peer.Machine{e.Machine, e.Machine}
	if machines[1].Trivet, err = e.Build(ctx, e.Before); err != nil {
		return err
	}
	for _, w := range residentWorks {
		var c cpuComparison
		for round := range e.Rounds {
			if err := c.addRound(ctx, e, w, machines, round%2); err != nil {
				return fmt.Errorf("%v: %w", w, err)
			}
		}
		if c.seconds[1] == 0 {
			return errors.New("too short to measure CPU time; raise -time")
		}
		// The goal compares totals. A median would leave out work that one build does in a single
		// round, and count it where the other build spreads it over all.
		g := c.micros.goal(report.Goal{Name: fmt.Sprintf("CPU per operation, %v", w), Against: e.Before, Bound: 1.03}, "%.2f µs")
		g.Note += fmt.Sprintf(", median %.2f", g.Measured)
		g.Measured = c.seconds[0] / c.ops[0] / (c.seconds[1] / c.ops[1])
		e.Goal(g)
	}
	return nil
}

// A cpuComparison has the rounds so far, of this build and of the earlier one.
type cpuComparison struct {
	micros       comparison
	seconds, ops [2]float64
}

// addRound starts new clusters, that of one side first. Two clusters of the same build differ by up to 8 % for as long as they live.
func (c *cpuComparison) addRound(ctx context.Context, e *Env, w load.Work, machines [2]peer.Machine, first int) error {
	var clusters [2]*cluster
	return withCluster(ctx, machines[first], peer.Trivet, e.LibraryMemory, func(ctx context.Context, one *cluster) error {
		return withCluster(ctx, machines[1-first], peer.Trivet, e.LibraryMemory, func(ctx context.Context, other *cluster) error {
			clusters[first], clusters[1-first] = one, other
			return c.load(ctx, e, w, clusters)
		})
	})
}

// cpuWarmUp is how long both clusters work before they are measured. Until then their heaps grow into new pages.
const cpuWarmUp = 2 * time.Second

// load loads both clusters for the same span of time. From one turn to the next, a shared machine's speed changes
// by more than the 3 % that the goal allows, and a cluster that has the processor's caches to itself is cheaper.
func (c *cpuComparison) load(ctx context.Context, e *Env, w load.Work, clusters [2]*cluster) error {
	var runs [2]load.Run
	if err := both(func(side int) (err error) {
		runs[side], err = load.Redis{Addr: clusters[side].Addrs[clusters[side].Lead]}.Timed(ctx, w)
		return err
	}); err != nil {
		return err
	}
	if err := both(func(side int) error {
		_, err := runs[side](ctx, cpuWarmUp)
		return err
	}); err != nil {
		return err
	}
	return both(func(side int) error {
		begin, err := clusters[side].CPU()
		if err != nil {
			return err
		}
		result, err := runs[side](ctx, e.Time)
		if err != nil {
			return err
		}
		end, err := clusters[side].CPU()
		c.micros[side] = append(c.micros[side], (end-begin)*1e6/float64(result.Ops))
		c.seconds[side], c.ops[side] = c.seconds[side]+end-begin, c.ops[side]+float64(result.Ops)
		return err
	})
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
