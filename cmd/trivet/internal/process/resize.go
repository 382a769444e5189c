package process

import (
	"context"
	"log/slog"
	"time"
)

const (
	resizePoll = 2 * time.Second
	// resizeTurn is the time that each member gets to stop and start again.
	resizeTurn = 30 * time.Second
)

// A Resize notices that the memory limit has changed. A node divides its memory once, so it then has to restart.
type Resize struct {
	Limit func() int64 // in bytes
	// Place returns how many members come before this one in some order that all agree on, and whether all are up.
	Place func(context.Context) (rank int, whole bool)
	Log   *slog.Logger
}

// Await returns true once the limit is no longer near the one that the node has started with, and the node may restart.
// Members are often resized together, so each waits for its turn. It returns false when ctx ends.
func (r Resize) Await(ctx context.Context, started int64) bool {
	var since time.Time // of the change
	for {
		select {
		case <-ctx.Done():
			return false
		case <-time.After(resizePoll):
		}
		now := r.Limit()
		lower, higher := now < started-started/16, now-now/8 > started
		if !lower && !higher {
			since = time.Time{}
			continue
		}
		if since.IsZero() {
			since = time.Now()
			r.Log.Warn("the memory limit has changed, so this node will restart in its turn", "before", started, "now", now)
		}
		rank, whole := r.Place(ctx)
		late := time.Since(since) - time.Duration(rank)*resizeTurn
		if late >= 0 && whole || lower && late >= 2*resizeTurn { // the kernel may kill a node that waits on
			return true
		}
	}
}
