// Package wide compares the CPU time of one node with that of one Redis, over many operations that have no goal of their own.
package wide

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/trivetdb/trivet/test/bench/peer"
	"github.com/trivetdb/trivet/test/bench/report"
)

// The goals, as multiples of Redis's CPU time.
const (
	medianBound = 1.4
	worstBound  = 5
)

// An Operation is one row of the comparison.
type Operation struct {
	Name  string
	setup string // commands that run first, and are not measured
	load  workload
	redis workload // nil if Redis gets the same load
	tls   bool
	once  bool // the load uses up the data, so there is no warm-up
}

// A workload runs for about d, and returns how many operations it has done.
type workload func(ctx context.Context, m peer.Machine, s *peer.Server, d time.Duration) (int, error)

// Operations are all rows.
func Operations() []Operation {
	return slices.Concat(stringOperations(), listOperations(), hashOperations(), setOperations(), sortedSetOperations(),
		streamOperations(), keyOperations(), scriptOperations(), connectionOperations(), toolOperations())
}

// Servers are a node and a Redis. They serve one operation after another, so that their heaps have grown as in real use.
type Servers struct {
	Machine       peer.Machine
	trivet, redis *peer.Server // nil unless they run
}

// Close stops the servers.
func (s *Servers) Close() {
	if s.trivet != nil {
		s.trivet.Close()
		s.redis.Close()
	}
	s.trivet, s.redis = nil, nil
}

// start sees to it that the servers run, with or without TLS.
func (s *Servers) start(ctx context.Context, tls bool) error {
	if s.trivet != nil && s.Machine.TLS == tls {
		return nil
	}
	s.Close()
	s.Machine.Single, s.Machine.TLS = true, tls
	trivet, err := peer.Defaults.Start(ctx, s.Machine)
	if err != nil {
		return err
	}
	if s.redis, err = peer.Redis.Start(ctx, s.Machine); err != nil {
		trivet.Close()
		return err
	}
	s.trivet = trivet
	return nil
}

// Compare measures an operation on trivet and on Redis by turns.
func (s *Servers) Compare(ctx context.Context, op Operation, rounds int, d time.Duration) (report.Goal, error) {
	if err := s.start(ctx, op.tls); err != nil {
		return report.Goal{}, err
	}
	redisLoad := op.redis
	if redisLoad == nil {
		redisLoad = op.load
	}
	var mine, theirs, ratios []float64
	for range rounds {
		a, err := op.measure(ctx, s.Machine, s.trivet, op.load, d)
		if err != nil {
			return report.Goal{}, fmt.Errorf("trivet: %w", err)
		}
		b, err := op.measure(ctx, s.Machine, s.redis, redisLoad, d)
		if err != nil {
			return report.Goal{}, fmt.Errorf("redis: %w", err)
		}
		mine, theirs, ratios = append(mine, a), append(theirs, b), append(ratios, a/b)
	}
	return report.Goal{
		Name: "CPU of one node, " + op.Name, Against: peer.Redis.Name, Bound: worstBound, Unit: "×", Measured: report.Median(ratios),
		Note: fmt.Sprintf("%.4g against %.4g µs", report.Median(mine), report.Median(theirs)),
	}, nil
}

// measure returns the server's microseconds of CPU time for each operation.
func (op Operation) measure(ctx context.Context, m peer.Machine, s *peer.Server, load workload, d time.Duration) (float64, error) {
	ctx, cancel := context.WithCancel(ctx) // which closes the connections
	defer cancel()
	if err := send(ctx, s, "FLUSHALL SYNC; FUNCTION FLUSH;"+op.setup); err != nil {
		return 0, err
	}
	if !op.once {
		if _, err := load(ctx, m, s, d/8); err != nil {
			return 0, err
		}
	}
	before, err := s.CPU()
	if err != nil {
		return 0, err
	}
	done, err := load(ctx, m, s, d)
	if err != nil {
		return 0, err
	}
	after, err := s.CPU()
	return 1e6 * (after - before) / float64(done), err
}

// Summary returns the goal for the median of all rows.
func Summary(rows []report.Goal) report.Goal {
	var ratios []float64
	missed := 0
	for _, row := range rows {
		ratios = append(ratios, row.Measured)
		if !row.Met() {
			missed++
		}
	}
	worst := slices.MaxFunc(rows, func(a, b report.Goal) int { return cmp.Compare(a.Measured, b.Measured) })
	return report.Goal{
		Name: fmt.Sprintf("CPU of one node, median of %d operations", len(rows)), Against: peer.Redis.Name, Bound: medianBound, Unit: "×", Measured: report.Median(ratios),
		Note: fmt.Sprintf("%d are above %d; the worst is %q with %.1f", missed, worstBound, worst.Name, worst.Measured),
	}
}
