package delivery

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/resp"
)

// TestKeepsUp has a million pops a second arrive. What the state is not told of comes twice if the node dies.
func TestKeepsUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var untold atomic.Int64
		tracker := NewTracker(Config{Write: func(ctx context.Context, g *fsm.Group) ([]resp.Value, error) {
			select {
			case <-time.After(10 * time.Millisecond):
			case <-ctx.Done():
			}
			untold.Add(int64(1 - len(g.First())))
			return []resp.Value{resp.OK}, nil
		}})
		go tracker.Run(t.Context())
		for range 200 {
			for range 1000 {
				tracker.Decide(true, tracker.Number())
			}
			if n := untold.Add(1000); n > 40_000 {
				t.Fatalf("the state does not know of %d pops", n)
			}
			time.Sleep(time.Millisecond)
		}
	})
}

// A node that stops while Run's write is under way waits for it. Otherwise its next process would
// return elements that were delivered.
func TestSettleWaitsForRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var told atomic.Bool
		tracker := NewTracker(Config{Write: func(context.Context, *fsm.Group) ([]resp.Value, error) {
			time.Sleep(10 * time.Millisecond)
			told.Store(true)
			return []resp.Value{resp.OK}, nil
		}})
		go tracker.Run(t.Context())
		tracker.Decide(true, tracker.Number())
		synctest.Wait()
		if tracker.Settle(t.Context()); !told.Load() {
			t.Error("Settle returned before the state knew of the delivery")
		}
		time.Sleep(time.Second) // for Run
	})
}
