package backlog

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/trivetdb/trivet/test/bench/load"
	"github.com/trivetdb/trivet/test/bench/peer"
	"github.com/trivetdb/trivet/test/bench/report"
)

const (
	// burstJobs are pushed and then popped. They are few enough to stay in memory in an empty queue.
	burstJobs = 8192

	probes     = 8 // clients of other queues
	probeEvery = 40 * time.Millisecond
)

// measureRates compares a list with an empty one on a second cluster, by turns. With says what else the first
// cluster has, and least is the goal for the rates.
func measureRates(ctx context.Context, full *trial, with string, least float64) error {
	e := full.env
	return withCluster(ctx, e.Machine, peer.Trivet, e.Memory, func(ctx context.Context, c *cluster) error {
		trials := [2]*trial{full, newTrial(e, "empty list", c, full.queue)}
		var push, pop, p99, workersPop comparison
		for round := range e.Rounds {
			for turn := range trials {
				side := (round + turn) % 2
				r, err := trials[side].churn(ctx, list{key: key, single: true}.pop)
				w, workersErr := trials[side].churn(ctx, popWithWorkers)
				if err := cmp.Or(err, workersErr); err != nil {
					return fmt.Errorf("%s: %w", trials[side].name, err)
				}
				e.Say("%s, round %d: push %s, pop %s, and with workers %s jobs/s; p99 of another queue %.1f ms",
					trials[side].name, round+1, report.Count(r.push), report.Count(r.pop), report.Count(w.pop), r.p99)
				push[side], pop[side], p99[side] = append(push[side], r.push), append(pop[side], r.pop), append(p99[side], r.p99)
				workersPop[side] = append(workersPop[side], w.pop)
			}
		}
		const against = "an empty queue"
		e.Goal(push.goal(report.Goal{Name: "pipelined push" + with, Against: against, Bound: least, AtLeast: true}, "%.0f jobs/s"))
		e.Goal(pop.goal(report.Goal{Name: "pipelined pop" + with, Against: against, Bound: least, AtLeast: true}, "%.0f jobs/s"))
		e.Goal(workersPop.goal(report.Goal{Name: fmt.Sprintf("pop by %d workers%s", popWorkers, with), Against: against, Bound: least, AtLeast: true}, "%.0f jobs/s"))
		e.Goal(p99.goal(report.Goal{Name: "p99 of another queue" + with, Against: against, Bound: 2}, "%.1f ms"))
		return nil
	})
}

// A comparison holds a figure and its baseline for each round.
type comparison [2][]float64

// goal completes g with the median of the rounds' ratios. The format prints one figure.
func (c comparison) goal(g report.Goal, format string) report.Goal {
	var ratios []float64
	for round := range c[0] {
		ratios = append(ratios, c[0][round]/c[1][round])
	}
	g.Unit, g.Measured = "×", report.Median(ratios)
	g.Note = fmt.Sprintf(format+" against "+format+"; rounds %.2f to %.2f", report.Median(c[0]), report.Median(c[1]), slices.Min(ratios), slices.Max(ratios))
	return g
}

type rates struct {
	push, pop float64 // jobs a second
	p99       float64 // milliseconds
}

// churn pushes and pops bursts, one job per command, while probes time other queues.
func (t *trial) churn(ctx context.Context, pop func(ctx context.Context, addr string, from, to int64) error) (rates, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	var clients sync.WaitGroup
	defer clients.Wait()
	defer cancel(nil)
	addr, begin := t.cluster.addr(), time.Now()
	end := begin.Add(t.env.Time)
	var latencies [probes][]time.Duration
	for i := range probes {
		clients.Go(func() {
			var err error
			if latencies[i], err = probe(ctx, addr, fmt.Sprint("other", i), begin.Add(probeEvery*time.Duration(i)/probes), end); err != nil {
				cancel(fmt.Errorf("another queue: %w", err))
			}
		})
	}
	q, first := list{key: key, single: true}, t.tail
	var pushing, popping time.Duration
	for t.tail == first || time.Now().Before(end) {
		start := time.Now()
		err := q.push(ctx, addr, t.tail, t.tail+burstJobs)
		pushed := time.Now()
		if err == nil {
			err = pop(ctx, addr, t.head, t.head+burstJobs)
		}
		if err != nil {
			cancel(err)
			break
		}
		t.head, t.tail = t.head+burstJobs, t.tail+burstJobs
		pushing, popping = pushing+pushed.Sub(start), popping+time.Since(pushed)
	}
	clients.Wait()
	if err := context.Cause(ctx); err != nil {
		return rates{}, err
	}
	all := slices.Concat(latencies[:]...)
	slices.Sort(all)
	jobs := float64(t.tail - first)
	return rates{jobs / pushing.Seconds(), jobs / popping.Seconds(), all[len(all)*99/100].Seconds() * 1000}, t.cluster.settle(ctx)
}

// probe pushes a job and pops it in one round trip, on a fixed schedule. If a slow reply delays
// the next request, that request counts from when it was due.
func probe(ctx context.Context, addr, key string, due, end time.Time) (latencies []time.Duration, err error) {
	c, err := load.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	var j job
	for n := int64(0); due.Before(end); n, due = n+1, due.Add(probeEvery) {
		from := due
		if wait := time.Until(due); wait > 0 {
			time.Sleep(wait)
			from = time.Now()
		}
		c.Begin(1, "RPUSH", key)
		c.Arg(j.make(n))
		if _, err := c.Do("LPOP", key); err != nil { // returns the reply to RPUSH
			return nil, err
		}
		if err := expectJob(c, &j, n); err != nil {
			return nil, err
		}
		latencies = append(latencies, time.Since(from))
	}
	return latencies, nil
}
