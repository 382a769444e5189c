package goal

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/trivetdb/trivet/test/bench/load"
	"github.com/trivetdb/trivet/test/bench/peer"
	"github.com/trivetdb/trivet/test/bench/report"
)

// A link is a primary and the server that follows it.
type link struct{ primary, replica *peer.Server }

// startLink returns once the full sync is over.
func startLink(ctx context.Context, e *Env, primary, replica peer.Kind) (l link, err error) {
	if l.primary, err = primary.Start(ctx, e.Machine); err != nil {
		return l, err
	}
	if l.replica, err = replica.Start(ctx, e.Machine); err != nil {
		l.primary.Close()
		return l, err
	}
	if err := l.connect(ctx); err != nil {
		l.close()
		return l, fmt.Errorf("%s follows %s: %w", replica.Name, primary.Name, err)
	}
	return l, nil
}

func (l link) close() {
	l.replica.Close()
	l.primary.Close()
}

func (l link) dial(ctx context.Context) ([]*load.Conn, error) {
	return dialAll(ctx, []string{l.primary.Addrs[l.primary.Lead], l.replica.Addrs[l.replica.Lead]})
}

func (l link) connect(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	conns, err := l.dial(ctx)
	if err != nil {
		return err
	}
	host, port, _ := net.SplitHostPort(l.primary.Addrs[l.primary.Lead])
	if _, err := conns[1].Do("REPLICAOF", host, port); err != nil {
		return err
	}
	return l.caughtUp(ctx)
}

// caughtUp waits until a new write has reached the replica.
func (l link) caughtUp(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	conns, err := l.dial(ctx)
	if err != nil {
		return err
	}
	mark := time.Now().String()
	if _, err := conns[0].Do("SET", "mark", mark); err != nil {
		return err
	}
	return l.replica.Until(ctx, func() error {
		if got, err := conns[1].Do("GET", "mark"); got != mark {
			return errors.Join(err, errors.New("a write does not arrive; is REDIS_SERVER the path of Redis 7.2 or later?"))
		}
		return nil
	})
}

// linkLag measures how long 20,000 writes a second take to show at the replica, from when they were due.
func linkLag(ctx context.Context, e *Env) (goals []report.Goal, err error) {
	for _, kinds := range [][2]peer.Kind{{peer.Redis, peer.Trivet}, {peer.Trivet, peer.Redis}} {
		l, err := startLink(ctx, e, kinds[0], kinds[1])
		if err != nil {
			return nil, err
		}
		lags, err := l.lags(ctx, e.scale(2000, 50))
		if l.close(); err != nil {
			return nil, err
		}
		slices.Sort(lags)
		goals = append(goals, report.Goal{
			Name: fmt.Sprintf("lag from %s to %s, p99", kinds[0].Name, kinds[1].Name), Bound: 1000, Unit: "ms", Measured: milliseconds(lags[len(lags)*99/100]),
			Note: fmt.Sprintf("20,000 SETs of 64 B a second; median %.1f ms", milliseconds(lags[len(lags)/2])),
		})
	}
	return goals, nil
}

func (l link) lags(ctx context.Context, batches int) (lags []time.Duration, err error) {
	const every, writes = 10 * time.Millisecond, 200
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	conns, err := l.dial(ctx)
	if err != nil {
		return nil, err
	}
	start, value := time.Now(), strings.Repeat("v", 64)
	due := func(batch int) time.Time { return start.Add(time.Duration(batch) * every) }
	go func() {
		for batch := 0; batch < batches && ctx.Err() == nil; batch++ {
			sleep(ctx, time.Until(due(batch)))
			for i := range writes - 1 {
				conns[0].Send("SET", "key:"+strconv.Itoa((batch*writes+i)%100_000), value)
			}
			conns[0].Send("INCR", "batches")
			err := conns[0].Flush()
			for i := 0; i < writes && err == nil; i++ {
				_, err = conns[0].Receive()
			}
			if err != nil {
				cancel(err)
			}
		}
	}()
	for ; len(lags) < batches; sleep(ctx, 2*time.Millisecond) {
		reply, err := conns[1].Do("GET", "batches")
		if err != nil {
			return nil, errors.Join(context.Cause(ctx), err)
		}
		text, _ := reply.(string)
		for arrived, _ := strconv.Atoi(text); len(lags) < arrived; {
			lags = append(lags, time.Since(due(len(lags))))
		}
		if time.Since(due(len(lags))) > time.Minute {
			return nil, errors.New("the replica is a minute behind")
		}
	}
	return lags, nil
}

// linkCPU loads a cluster with a replica and one without at the same time, which cancels the machine's noise.
func linkCPU(ctx context.Context, e *Env) (goals []report.Goal, err error) {
	l, err := startLink(ctx, e, peer.Trivet, peer.Redis)
	if err != nil {
		return nil, err
	}
	defer l.close()
	alone, err := peer.Trivet.Start(ctx, e.Machine)
	if err != nil {
		return nil, err
	}
	defer alone.Close()
	for _, w := range []load.Work{{Name: "SET", Size: 64, Clients: 50, Pipeline: 1}, {Name: "SET", Size: 64, Clients: 50, Pipeline: 16}} {
		var ratios []float64
		for range e.Rounds {
			var costs [2]float64
			var errs [2]error
			var sides sync.WaitGroup
			for i, s := range []*peer.Server{l.primary, alone} {
				sides.Go(func() { costs[i], errs[i] = cpuPerWrite(ctx, s, w, e.Round) })
			}
			if sides.Wait(); errs != [2]error{} {
				return nil, errors.Join(errs[:]...)
			}
			ratios = append(ratios, costs[0]/costs[1])
		}
		goals = append(goals, report.Goal{
			Name: fmt.Sprintf("CPU with a replica, %v", w), Against: "none", Bound: 1.15, Unit: "×", Measured: report.Median(ratios),
			Note: fmt.Sprintf("all three nodes; rounds %.2f", ratios),
		})
	}
	return goals, l.caughtUp(ctx)
}

func cpuPerWrite(ctx context.Context, s *peer.Server, w load.Work, d time.Duration) (float64, error) {
	run, err := s.Target.Prepare(ctx, w, d)
	if err != nil {
		return 0, err
	}
	before, err := s.CPU()
	if err != nil {
		return 0, err
	}
	result, err := run(ctx)
	if err != nil {
		return 0, err
	}
	after, err := s.CPU()
	return (after - before) / float64(result.Ops), err
}

// promotion kills the primary of a standby, and measures from the start of trivet promote to the first write.
func promotion(ctx context.Context, e *Env) ([]report.Goal, error) {
	l, err := startLink(ctx, e, peer.Trivet, peer.Trivet)
	if err != nil {
		return nil, err
	}
	defer l.close()
	if _, err := l.lags(ctx, e.scale(500, 20)); err != nil {
		return nil, err
	}
	conns, err := l.dial(ctx)
	if err != nil {
		return nil, err
	}
	for _, p := range l.primary.Processes {
		p.Kill()
	}
	began := time.Now()
	if out, err := exec.CommandContext(ctx, e.Machine.Trivet, "promote", "--addr", l.replica.Addrs[0]).CombinedOutput(); err != nil {
		return nil, fmt.Errorf("trivet promote: %w\n%s", err, out)
	}
	_, err = conns[1].Do("SET", "promoted", "yes")
	return []report.Goal{{Name: "promotion of a standby", Bound: 5, Unit: "s", Measured: time.Since(began).Seconds(), Note: "to the first write"}}, err
}
