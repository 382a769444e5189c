package goal

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/trivetdb/trivet/test/bench/load"
	"github.com/trivetdb/trivet/test/bench/peer"
	"github.com/trivetdb/trivet/test/bench/report"
)

// largeValues sends values of up to 64 MB through the leader and a follower, as TestLargeValues
// of test/faults does, and measures how long others wait.
func largeValues(ctx context.Context, e *Env) ([]report.Goal, error) {
	s, err := peer.Trivet.Start(ctx, e.Machine)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	conns, err := dialAll(ctx, []string{s.Addrs[s.Lead], others(s)[0]})
	if err != nil {
		return nil, err
	}
	unit := e.scale(1<<20, 1<<16)
	value := strings.Repeat("0123456789abcdef", 4*unit)
	half := value[:32*unit]
	longest, err := beside(ctx, s, func() error {
		for _, c := range conns {
			for _, command := range [][]string{
				{"SET", "a", half}, {"APPEND", "a", value[:31*unit]}, {"SET", "b", value},
				{"MULTI"}, {"SET", "c", half}, {"INCR", "n"}, {"SET", "d", half}, {"EXEC"},
				{"GETDEL", "b"}, {"GET", "a"}, {"DEL", "a", "c", "d"},
			} {
				if _, err := c.Do(command...); err != nil {
					return fmt.Errorf("%s: %w", command[0], err)
				}
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return []report.Goal{{
		Name: "longest wait of other clients beside large values", Bound: 2, Unit: "s", Measured: longest.Seconds(),
		Note: fmt.Sprintf("SET and GET at all nodes, while values of up to %d MB go through the leader and a follower", len(value)>>20),
	}}, nil
}

// slowReaders has clients ask for gigabytes and read nothing, as TestSlowReaders of test/wire
// does, and measures how long others wait.
func slowReaders(ctx context.Context, e *Env) ([]report.Goal, error) {
	s, err := peer.Trivet.Start(ctx, e.Machine)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	readers, err := dialAll(ctx, slices.Repeat(s.Addrs, 10))
	if err != nil {
		return nil, err
	}
	if _, err := readers[0].Do("SET", "large", strings.Repeat("x", 1<<20)); err != nil {
		return nil, err
	}
	if err := s.Settle(ctx); err != nil {
		return nil, err
	}
	longest, err := beside(ctx, s, func() error {
		for _, c := range readers {
			for range 400 {
				c.Send("GET", "large")
			}
			if err := c.Flush(); err != nil {
				return err
			}
		}
		sleep(ctx, time.Duration(e.scale(3, 1))*time.Second)
		return nil
	})
	if err != nil {
		return nil, err
	}
	return []report.Goal{{
		Name: "longest wait of other clients beside those that read nothing", Bound: 5, Unit: "s", Measured: longest.Seconds(),
		Note: fmt.Sprintf("SET and GET at all nodes, while %d clients have each asked for 400 MB", len(readers)),
	}}, nil
}

// beside runs f while two clients of each node write and read small values, and returns the
// longest that one of them waited for a reply.
func beside(ctx context.Context, s *peer.Server, f func() error) (time.Duration, error) {
	conns, err := dialAll(ctx, slices.Repeat(s.Addrs, 2))
	if err != nil {
		return 0, err
	}
	going, stop := context.WithCancel(ctx)
	defer stop()
	longest, faults := make([]time.Duration, len(conns)), make([]error, len(conns))
	var clients sync.WaitGroup
	for i, c := range conns {
		clients.Go(func() { longest[i], faults[i] = small(going, c, fmt.Sprint("small:", i)) })
	}
	err = f()
	stop()
	clients.Wait()
	return slices.Max(longest), errors.Join(err, errors.Join(faults...))
}

func small(ctx context.Context, c *load.Conn, key string) (longest time.Duration, err error) {
	for ctx.Err() == nil {
		for _, command := range [][]string{{"SET", key, "x"}, {"GET", key}} {
			begin := time.Now()
			if _, err := c.Do(command...); err != nil {
				return 0, fmt.Errorf("%s of a small value: %w", command[0], err)
			}
			longest = max(longest, time.Since(begin))
		}
	}
	return longest, nil
}
