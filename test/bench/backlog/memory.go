package backlog

import (
	"context"
	"fmt"
	"time"

	"github.com/trivetdb/trivet/test/bench/report"
)

// A footprint is the memory of each of trivet's nodes with some number of jobs.
type footprint struct {
	jobs      int64
	heap, rss []Size
}

// readFootprint has each node take a snapshot, which evicts the jobs that are not cold yet. It then takes the
// lowest of three samples, because a snapshot in progress holds on to garbage.
func readFootprint(ctx context.Context, c *cluster, jobs int64) (footprint, error) {
	f := footprint{jobs, make([]Size, len(c.Processes)), make([]Size, len(c.Processes))}
	for _, addr := range c.Addrs {
		if _, err := do(ctx, addr, "SAVE"); err != nil {
			return f, err
		}
	}
	for sample := range 3 {
		sleep(ctx, time.Second)
		for i, p := range c.Processes {
			heap, err := c.LiveHeap(ctx, i)
			if err != nil {
				return f, err
			}
			rss, _, err := p.Resident()
			if err != nil {
				return f, err
			}
			if sample == 0 || Size(heap) < f.heap[i] {
				f.heap[i], f.rss[i] = Size(heap), Size(rss)
			}
		}
	}
	return f, nil
}

// memoryGoal returns the growth per job of the node whose live heap grew most. The note has the
// whole heap too, because a cache that shrinks between the two sizes hides growth.
func memoryGoal(what string, bound float64, small, large footprint) report.Goal {
	node := 0
	for i := range large.heap {
		if large.heap[i]-small.heap[i] > large.heap[node]-small.heap[node] {
			node = i
		}
	}
	perJob := func(from, to []Size) float64 { return float64(to[node]-from[node]) / float64(large.jobs-small.jobs) }
	return report.Goal{
		Name: "memory per cold job, " + what, Bound: bound, Unit: "B", Measured: perJob(small.heap, large.heap),
		Note: fmt.Sprintf("from %d to %d jobs, the live heap goes from %v to %v (%.1f B per job in all), and RSS from %v to %v (%+.1f B per added job)",
			small.jobs, large.jobs, small.heap[node], large.heap[node], float64(large.heap[node])/float64(large.jobs),
			small.rss[node], large.rss[node], perJob(small.rss, large.rss)),
	}
}
