package goal

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"syscall"
	"time"

	"github.com/trivetdb/trivet/test/bench/peer"
	"github.com/trivetdb/trivet/test/bench/report"
)

// pauses stops all nodes for moments again and again, as TestPauses of test/faults does. That
// waits until they have adapted; here they get five seconds for it.
func pauses(ctx context.Context, e *Env) ([]report.Goal, error) {
	s, err := peer.Trivet.Start(ctx, e.Machine)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	const seed = 1
	pausing, stop := context.WithCancel(ctx)
	var stopped sync.WaitGroup
	defer stopped.Wait()
	defer stop()
	for i, p := range s.Processes {
		stopped.Go(func() { pauseOften(pausing, p, rand.New(rand.NewPCG(seed, uint64(i)))) })
	}
	sleep(ctx, 5*time.Second)
	before, err := settledTerm(ctx, s)
	if err != nil {
		return nil, err
	}
	conns, err := dialAll(ctx, s.Addrs[s.Lead:s.Lead+1])
	if err != nil {
		return nil, err
	}
	long := time.Duration(e.scale(10, 2)) * time.Second
	acked, refused := 0, 0
	for begin := time.Now(); time.Since(begin) < long; {
		if _, err := conns[0].Do("INCR", "n"); err == nil {
			acked++
		} else if refused++; !isReply(err) {
			return nil, err
		}
	}
	after, err := settledTerm(ctx, s)
	if err != nil {
		return nil, err
	}
	note := fmt.Sprintf("in %v, from 5 s after the first pause on; pauses of 0.1 to 0.4 s, seed %d; %d writes refused", long, seed, refused)
	return []report.Goal{
		{Name: "elections while all nodes pause again and again", Bound: 1, Unit: "elections", Measured: float64(after - before), Note: note},
		{Name: "writes of one client while all nodes pause", Bound: 0.5, AtLeast: true, Unit: "a second", Measured: float64(acked) / long.Seconds(), Note: note},
	}, nil
}

func settledTerm(ctx context.Context, s *peer.Server) (uint64, error) {
	if err := s.Settle(ctx); err != nil {
		return 0, err
	}
	status, err := s.Status(ctx, s.Lead)
	return status.Node.Term, err
}

func pauseOften(ctx context.Context, p *peer.Process, r *rand.Rand) {
	for ctx.Err() == nil {
		sleep(ctx, time.Duration(50+r.IntN(100))*time.Millisecond)
		err := p.Signal(syscall.SIGSTOP)
		sleep(ctx, time.Duration(100+r.IntN(300))*time.Millisecond)
		if errors.Join(err, p.Signal(syscall.SIGCONT)) != nil {
			return // it has ended, which the next request shows
		}
	}
}
