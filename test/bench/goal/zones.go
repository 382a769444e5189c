package goal

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/trivetdb/trivet/test/bench/load"
	"github.com/trivetdb/trivet/test/bench/peer"
	"github.com/trivetdb/trivet/test/bench/report"
)

// zoneTrip is the round trip between two zones of a region.
const zoneTrip = time.Millisecond

// zones measures a cluster whose nodes are zoneTrip apart.
func zones(ctx context.Context, e *Env) ([]report.Goal, error) {
	delay, err := zoneDelay()
	if err != nil {
		return nil, err
	}
	apart, err := peer.Zoned(delay).Start(ctx, e.Machine)
	if err != nil {
		return nil, err
	}
	defer apart.Close()
	goals, err := zoneLatency(ctx, e, apart, delay)
	if err != nil {
		return nil, err
	}
	near, err := peer.Trivet.Start(ctx, e.Machine)
	if err != nil {
		return nil, err
	}
	defer near.Close()
	var rates [2][]float64
	for range e.Rounds {
		for i, s := range []*peer.Server{apart, near} {
			run, err := s.Target.Prepare(ctx, load.Work{Name: "SET", Size: 64, Clients: 500, Pipeline: 1}, e.Round)
			if err != nil {
				return nil, err
			}
			result, err := run(ctx)
			if err != nil {
				return nil, err
			}
			rates[i] = append(rates[i], result.Rate)
		}
	}
	return append(goals, ratio(report.Goal{Name: "three zones, SET by 500 clients", Against: "loopback", Bound: 0.7, AtLeast: true}, "a second", rates[0], rates[1])), nil
}

// zoneDelay returns the delay that makes up zoneTrip together with the relay's own time.
func zoneDelay() (time.Duration, error) {
	trips, err := peer.RoundTrips(zoneTrip/2, 200)
	if err != nil {
		return 0, err
	}
	return max(zoneTrip-median(trips)/2, time.Microsecond), nil
}

// zoneLatency compares single writes with the round trip and the sync that they cannot do without.
func zoneLatency(ctx context.Context, e *Env, s *peer.Server, delay time.Duration) ([]report.Goal, error) {
	conns, err := dialAll(ctx, []string{s.Addrs[s.Lead], s.Addrs[(s.Lead+1)%len(s.Addrs)]})
	if err != nil {
		return nil, err
	}
	const each = 200
	var trips, syncs []time.Duration
	var writes [2][]time.Duration
	for range e.scale(10, 1) {
		t, err := peer.RoundTrips(delay, each)
		d, err2 := timeSyncs(e.Machine.Dir, each)
		if err := errors.Join(err, err2); err != nil {
			return nil, err
		}
		trips, syncs = append(trips, t...), append(syncs, d...)
		for i, c := range conns {
			for range each {
				began := time.Now()
				if _, err := c.Do("SET", "k", strings.Repeat("v", 64)); err != nil {
					return nil, err
				}
				writes[i] = append(writes[i], time.Since(began))
			}
		}
	}
	var goals []report.Goal
	for i, at := range []string{"the leader", "a follower"} {
		took, limit := median(writes[i]), median(trips)+median(syncs)
		goals = append(goals, report.Goal{
			Name: "three zones, median of a write at " + at, Against: "the physical limit", Bound: 1.3, Unit: "×", Measured: float64(took) / float64(limit),
			Note: fmt.Sprintf("%.2f ms; a round trip takes %.2f ms, and a sync %.2f ms", milliseconds(took), milliseconds(median(trips)), milliseconds(median(syncs))),
		})
	}
	return append(goals, report.Goal{
		Name: "three zones, a write at a follower", Against: "one at the leader", Bound: 1.2, Unit: "×",
		Measured: float64(median(writes[1])) / float64(median(writes[0])), Note: fmt.Sprint("medians of ", len(writes[0])),
	}), nil
}

// timeSyncs times the cheapest durable write: fdatasync of a block that the file already has.
func timeSyncs(dir string, n int) (took []time.Duration, err error) {
	f, err := os.CreateTemp(dir, "sync")
	if err != nil {
		return nil, err
	}
	defer os.Remove(f.Name())
	defer f.Close()
	for block := make([]byte, 4<<10); len(took) < n; {
		time.Sleep(zoneTrip) // a disk that has been idle answers later
		began := time.Now()
		if _, err := f.WriteAt(block, 0); err != nil {
			return nil, err
		}
		if err := syscall.Fdatasync(int(f.Fd())); err != nil {
			return nil, err
		}
		took = append(took, time.Since(began))
	}
	return took, nil
}

func median(all []time.Duration) time.Duration { return slices.Sorted(slices.Values(all))[len(all)/2] }
