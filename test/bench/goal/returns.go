package goal

import (
	"context"
	"net"
	"strings"
	"time"

	"github.com/trivetdb/trivet/test/bench/load"
	"github.com/trivetdb/trivet/test/bench/peer"
	"github.com/trivetdb/trivet/test/bench/report"
)

// returns has the reply to a pop not arrive, and then the worker's connection or its node end, as
// TestReturns of test/faults does. It measures how soon the job is back.
func returns(ctx context.Context, e *Env) (goals []report.Goal, err error) {
	s, err := peer.Trivet.Start(ctx, e.Machine)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	own := (s.Lead + 1) % len(s.Addrs)
	for _, end := range []string{"connection", "node"} {
		conns, err := dialAll(ctx, []string{s.Addrs[s.Lead], s.Addrs[own]})
		if err != nil {
			return nil, err
		}
		producer, worker := conns[0], conns[1]
		// The job is more than the worker's kernel takes while the worker does not read.
		if err := worker.Conn.(*net.TCPConn).SetReadBuffer(4 << 10); err != nil {
			return nil, err
		}
		if _, err := producer.Do("RPUSH", end, strings.Repeat("x", 400<<10)); err != nil {
			return nil, err
		}
		worker.Send("LPOP", end)
		if err := worker.Flush(); err != nil {
			return nil, err
		}
		if err := untilLength(producer, end, 0); err != nil {
			return nil, err
		}
		if end == "node" {
			s.Processes[own].Kill()
			if err := s.Processes[own].Start(); err != nil {
				return nil, err
			}
		}
		worker.Close()
		begin := time.Now()
		if err := untilLength(producer, end, 1); err != nil {
			return nil, err
		}
		goals = append(goals, report.Goal{
			Name: "end of a worker's " + end + " to the return of its job", Bound: 5, Unit: "s", Measured: time.Since(begin).Seconds(),
			Note: "once, at a follower; a node that is killed is started again at once",
		})
	}
	return goals, nil
}

// untilLength waits until a list has so many elements.
func untilLength(c *load.Conn, key string, want int64) error {
	for {
		if got, err := c.Do("LLEN", key); err != nil || got == want {
			return err
		}
		time.Sleep(2 * time.Millisecond)
	}
}
