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
