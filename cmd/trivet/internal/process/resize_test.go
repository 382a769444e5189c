package process

import (
	"context"
	"log/slog"
	"math"
	"testing"
	"testing/synctest"
	"time"
)

func TestResize(t *testing.T) {
	const gib, never = 1 << 30, time.Hour
	for name, c := range map[string]struct {
		started, now int64
		rank         int
		whole        bool
		after        time.Duration
	}{
		"unchanged":             {gib, gib, 0, true, never},
		"unlimited":             {math.MaxInt64, math.MaxInt64, 0, true, never},
		"a little":              {gib, gib - 1<<20, 0, true, never},
		"lower":                 {gib, gib / 2, 0, true, resizePoll},
		"limited":               {math.MaxInt64, gib, 0, true, resizePoll},
		"higher, and last":      {gib, 2 * gib, 2, true, resizePoll + 2*resizeTurn},
		"higher, with one down": {gib, 2 * gib, 0, false, never},
		"lower, with one down":  {gib, gib / 2, 1, false, resizePoll + 3*resizeTurn},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), never)
			defer cancel()
			r := Resize{Limit: func() int64 { return c.now }, Place: func(context.Context) (int, bool) { return c.rank, c.whole }, Log: slog.New(slog.DiscardHandler)}
			began := time.Now()
			if restarts := r.Await(ctx, c.started); restarts != (c.after != never) || time.Since(began) != c.after {
				t.Errorf("%s: %v after %v", name, restarts, time.Since(began))
			}
		})
	}
}
