package node

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/trivetdb/trivet/node/lead"
	"github.com/trivetdb/trivet/node/server"
)

// TestReadWaitsForLeader reads when the leader has just died or was cut off: until
// another leads, for as long as a write would wait.
func TestReadWaitsForLeader(t *testing.T) {
	dead, next := lead.Leader{ID: "dead"}, lead.Leader{ID: "next"}
	for _, c := range []struct {
		name         string
		missed, back time.Duration // when it is known that nobody leads, and that another does
		busy         time.Duration // how long a round has been under way when the read comes
		gaveUp       bool
		after        time.Duration
	}{
		{"another at once", 0, 10 * time.Millisecond, 0, false, 10 * time.Millisecond},
		{"another late", 0, 1950 * time.Millisecond, 0, false, 1950 * time.Millisecond},
		{"another late, in the middle of a round", 0, 1950 * time.Millisecond, 700 * time.Millisecond, false, 1950 * time.Millisecond},
		{"the death known late", 600 * time.Millisecond, 1900 * time.Millisecond, 300 * time.Millisecond, false, 1900 * time.Millisecond},
		{"no other", 0, time.Hour, 0, true, timing.Hold},
		{"no other, in the middle of a round", 600 * time.Millisecond, time.Hour, 700 * time.Millisecond, true, timing.Hold},
		{"a leader of no use", time.Hour, 2 * time.Hour, 0, true, timing.HoldBehind},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := &Node{cfg: Config{Timing: timing}, leaders: lead.NewTracker(), machine: &machine{}}
				n.machine.applied.advance(7)
				n.leaders.Set(dead)
				n.reads.barrier = &barrier{limit: timing.Hold / 2, round: func(ctx context.Context) (point, error) {
					for {
						now, reign, err := n.leaders.Wait(ctx)
						if err != nil || now == next {
							return point{index: 7}, err
						}
						select {
						case <-reign.Done():
						case <-ctx.Done():
							return point{}, ctx.Err()
						}
					}
				}}
				if c.busy > 0 {
					go n.reads.barrier.point(t.Context())
					time.Sleep(c.busy)
				}
				time.AfterFunc(c.missed, func() { n.leaders.Set(lead.Leader{}) })
				time.AfterFunc(c.back, func() { n.leaders.Set(next) })
				began := time.Now()
				_, err := n.CatchUp(t.Context(), true)
				took := time.Since(began)
				if c.gaveUp != errors.Is(err, server.ErrNoLeader) || !c.gaveUp && err != nil {
					t.Errorf("after %v: %v", took, err)
				}
				if took < c.after || took > c.after+2*lead.RetryPause {
					t.Errorf("it took %v, want %v", took, c.after)
				}
				time.Sleep(2 * time.Hour) // until all timers have ended
			})
		})
	}
}

// TestReadWithoutMajority reads from all nodes of a cluster that has just lost its
// majority: no read is refused earlier than a write would be.
func TestReadWithoutMajority(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, func(conf *Config) {
		conf.Reads = Linearizable
		quickRefusals(conf)
	})
	leader := c.settled()
	leader.must("SET", "k", "v")
	began := time.Now()
	for _, m := range c.members {
		c.isolate(m)
	}
	type answer struct {
		on   string
		kind string
		took time.Duration
	}
	answers := make(chan answer)
	for _, m := range c.members {
		conn := m.client()
		go func() {
			began := time.Now()
			err := conn.Get(context.Background(), "k").Err()
			answers <- answer{m.host, kindOf(err), time.Since(began)}
		}()
	}
	for range c.members {
		a := <-answers
		if a.kind != "loading" || a.took < timing.Hold {
			t.Errorf("on %s: %q after %v", a.on, a.kind, a.took)
		}
		t.Logf("on %s: refused after %v", a.on, a.took)
	}
	t.Logf("all after %v", time.Since(began))
}
