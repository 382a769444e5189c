package goal

import (
	"context"
	"fmt"

	"github.com/trivetdb/trivet/test/bench/load"
	"github.com/trivetdb/trivet/test/bench/peer"
	"github.com/trivetdb/trivet/test/bench/report"
)

// A contender is a server that answers only once a majority has synced a job.
type contender struct {
	name   string
	kind   peer.Kind
	memory int64 // the limit, if it needs one
	// broker returns a new queue, or one that is empty.
	broker func(ctx context.Context, addr string, round int) (load.Broker, error)
}

// acknowledged compares jobs a second, from the push to the acknowledgement, by turns.
func acknowledged(ctx context.Context, e *Env) (goals []report.Goal, err error) {
	list := func(waitAOF bool) func(context.Context, string, int) (load.Broker, error) {
		return func(_ context.Context, addr string, _ int) (load.Broker, error) {
			return load.ListBroker{Addr: addr, WaitAOF: waitAOF}, nil
		}
	}
	quorum := func(ctx context.Context, addr string, round int) (load.Broker, error) {
		b := load.QuorumBroker{Addr: addr, Queue: fmt.Sprint("jobs", round)} // the last acknowledgements may not have arrived
		return b, b.Declare(ctx)
	}
	for _, theirs := range []contender{{"Redis with WAITAOF 1 1", peer.Replicated, 0, list(true)}, {"RabbitMQ", peer.RabbitMQ(e.RabbitMQ), 4 << 30, quorum}} {
		rates, err := race(ctx, e, [2]contender{{"trivet", peer.Defaults, 0, list(false)}, theirs})
		if err != nil {
			return goals, err
		}
		for i, at := range []string{"a follower", "the leader"} {
			name := "jobs pushed and acknowledged at " + at + ", against " + theirs.name
			goals = append(goals, ratio(report.Goal{Name: name, Against: theirs.name, Bound: float64(2 + i), AtLeast: true}, "a second", rates[i], rates[2]))
		}
	}
	return goals, nil
}

// race returns the rates at a follower of the first server, at its leader, and at the leader of the second.
func race(ctx context.Context, e *Env, both [2]contender) (rates [3][]float64, err error) {
	var servers [2]*peer.Server
	for i, c := range both {
		m := e.Machine
		m.Memory = c.memory
		if servers[i], err = c.kind.Start(ctx, m); err != nil {
			return rates, err
		}
		defer servers[i].Close()
	}
	ours, theirs := servers[0], servers[1]
	for round := range 1 + e.Rounds {
		for i, addr := range []string{ours.Addrs[ours.Follower()], ours.Addrs[ours.Lead], theirs.Addrs[theirs.Lead]} {
			c := both[i/2]
			b, err := c.broker(ctx, addr, round)
			if err != nil {
				return rates, err
			}
			rate, err := load.Acknowledged(ctx, b, load.Work{Size: 64, Clients: 50}, e.Round)
			if err != nil {
				return rates, fmt.Errorf("%s: %w", c.name, err)
			}
			if round > 0 { // the first warms up
				rates[i] = append(rates[i], rate)
			}
		}
	}
	return rates, nil
}
