package replica

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/internal/consensus/lead"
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
				n := &reader{timing: timing, delay: &delay{}, leaders: lead.NewTracker(), machine: &machine{}}
				n.machine.applied.advance(7)
				n.leaders.Set(dead)
				n.batcher = &readBatcher{limit: timing.Hold / 2, round: func(ctx context.Context) (readPoint, error) {
					for {
						now, reign, err := n.leaders.Wait(ctx)
						if err != nil || now == next {
							return readPoint{index: 7}, err
						}
						select {
						case <-reign.Done():
						case <-ctx.Done():
							return readPoint{}, ctx.Err()
						}
					}
				}}
				if c.busy > 0 {
					go n.batcher.get(t.Context())
					time.Sleep(c.busy)
				}
				time.AfterFunc(c.missed, func() { n.leaders.Set(lead.Leader{}) })
				time.AfterFunc(c.back, func() { n.leaders.Set(next) })
				began := time.Now()
				_, err := n.catchUp(t.Context(), true)
				took := time.Since(began)
				if c.gaveUp != errors.Is(err, backend.ErrNoLeader) || !c.gaveUp && err != nil {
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
