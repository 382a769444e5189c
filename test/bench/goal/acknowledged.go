package goal

import (
	"context"
	"fmt"
	"time"

	"github.com/trivetdb/trivet/test/bench/load"
	"github.com/trivetdb/trivet/test/bench/peer"
	"github.com/trivetdb/trivet/test/bench/report"
)

// A contender is a server that answers only once a majority has synced a job.
type contender struct {
	name   string
	kind   peer.Kind
	bound  float64 // how many times its rate trivet is to reach
	memory int64   // the limit, if it needs one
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
	ours := contender{"trivet", peer.Trivet, 1, 0, list(false)}
	for _, theirs := range []contender{{"Redis with WAITAOF 1 1", peer.Replicated, 1.5, 0, list(true)}, {"RabbitMQ", peer.RabbitMQ(e.RabbitMQ), 2, 4 << 30, quorum}} {
		rates, err := race(ctx, e, [2]contender{ours, theirs})
		if err != nil {
			return goals, err
		}
		goals = append(goals, ratio(report.Goal{Name: "jobs pushed and acknowledged, against " + theirs.name, Against: theirs.name, Bound: theirs.bound, AtLeast: true}, "a second", rates[0], rates[1]))
	}
	return goals, nil
}

func race(ctx context.Context, e *Env, both [2]contender) (rates [2][]float64, err error) {
	var servers [2]*peer.Server
	for i, c := range both {
		m := e.Machine
		m.Memory = c.memory
		if servers[i], err = c.kind.Start(ctx, m); err != nil {
			return rates, err
		}
		defer servers[i].Close()
	}
	for round := range 1 + e.scale(5, 1) {
		for i, s := range servers {
			b, err := both[i].broker(ctx, s.Addrs[s.Lead], round)
			if err != nil {
				return rates, err
			}
			rate, err := load.Acknowledged(ctx, b, load.Work{Size: 64, Clients: 50}, time.Duration(e.scale(3000, 200))*time.Millisecond)
			if err != nil {
				return rates, fmt.Errorf("%s: %w", both[i].name, err)
			}
			if round > 0 { // the first warms up
				rates[i] = append(rates[i], rate)
			}
		}
	}
	return rates, nil
}
