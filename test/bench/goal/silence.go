package goal

import (
	"context"
	"syscall"
	"time"

	"github.com/trivetdb/trivet/test/bench/peer"
	"github.com/trivetdb/trivet/test/bench/report"
)

// silence stops a node with SIGSTOP, so that it is silent although its port is open.
// It measures how soon a follower that comes back takes writes, and how long clients wait
// where it is the leader.
func silence(ctx context.Context, e *Env) ([]report.Goal, error) {
	s, err := peer.Trivet.Start(ctx, e.Machine)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	own := (s.Lead + 1) % len(s.Addrs)
	conns, err := dialAll(ctx, s.Addrs[own:own+1])
	if err != nil {
		return nil, err
	}
	write := []string{"INCR", "n"}
	if err := s.Processes[own].Signal(syscall.SIGSTOP); err != nil {
		return nil, err
	}
	sleep(ctx, 900*time.Millisecond)
	if err := s.Processes[own].Signal(syscall.SIGCONT); err != nil {
		return nil, err
	}
	back, err := lateness(conns[0], 0, write)
	if err != nil {
		return nil, err
	}
	if err := s.Processes[s.Lead].Signal(syscall.SIGSTOP); err != nil {
		return nil, err
	}
	failover, err := lateness(conns[0], 0, write)
	if err != nil {
		return nil, err
	}
	return []report.Goal{
		{Name: "return of a follower that was silent for 0.9 s to its first write", Bound: 1100, Unit: "ms", Measured: back, Note: "once"},
		{Name: "silence of the leader to the first write acknowledged", Bound: 3000, Unit: "ms", Measured: failover, Note: "once, at a follower"},
	}, nil
}
