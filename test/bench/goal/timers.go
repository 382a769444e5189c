package goal

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/trivetdb/trivet/test/bench/load"
	"github.com/trivetdb/trivet/test/bench/peer"
	"github.com/trivetdb/trivet/test/bench/report"
)

// timers measures how late blocked clients hear of a timeout, of the end of a lease, and of a
// stream entry that they may claim.
func timers(ctx context.Context, e *Env) ([]report.Goal, error) {
	s, err := peer.Trivet.Start(ctx, e.Machine)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	conns, err := dialAll(ctx, slices.Repeat(s.Addrs, e.scale(667, 30)))
	if err != nil {
		return nil, err
	}
	late, faults := make([]float64, len(conns)), make([]error, len(conns))
	var clients sync.WaitGroup
	for i, c := range conns {
		timeout := 2*time.Second + time.Duration(i%100)*10*time.Millisecond
		clients.Go(func() {
			late[i], faults[i] = lateness(c, timeout, []string{"BRPOP", fmt.Sprint("q", i%10), "shared", fmt.Sprint(timeout.Seconds())})
		})
	}
	clients.Wait()
	lease, leaseErr := lateness(conns[0], 200*time.Millisecond,
		[]string{"QUEUE", "ADD", "mail", "joe"}, []string{"QUEUE", "TAKE", "1", "mail", "LEASE", "200"}, []string{"BRPOP", "mail", "30"})
	claim, claimErr := lateness(conns[0], 700*time.Millisecond,
		[]string{"XGROUP", "CREATE", "s", "g", "$", "MKSTREAM"}, []string{"XADD", "s", "1", "f", "v"},
		[]string{"XREADGROUP", "GROUP", "g", "gone", "STREAMS", "s", ">"},
		[]string{"XREADGROUP", "GROUP", "g", "c", "BLOCK", "30000", "CLAIM", "700", "STREAMS", "s", ">"})
	if err := errors.Join(append(faults, leaseErr, claimErr)...); err != nil {
		return nil, err
	}
	return []report.Goal{
		{
			Name: "lateness of the timeouts of blocked clients", Bound: 300, Unit: "ms", Measured: report.Median(late),
			Note: fmt.Sprintf("median of %d that wait at once; %.0f ms at most", len(late), slices.Max(late)),
		},
		{Name: "end of a lease to a waiting worker's pop", Bound: 10_000, Unit: "ms", Measured: lease, Note: "once"},
		{Name: "lateness of a claim by a waiting consumer", Bound: 3300, Unit: "ms", Measured: claim, Note: "once"},
	}, nil
}

// lateness sends commands one after the other, and returns by how many milliseconds they took
// longer than they had to.
func lateness(c *load.Conn, due time.Duration, commands ...[]string) (float64, error) {
	begin := time.Now()
	for _, command := range commands {
		if _, err := c.Do(command...); err != nil {
			return 0, fmt.Errorf("%s: %w", command[0], err)
		}
	}
	return milliseconds(time.Since(begin) - due), nil
}
