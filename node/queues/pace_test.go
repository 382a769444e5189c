package queues

import (
	"context"
	"strconv"
	"testing"
	"testing/synctest"
	"time"
)

func TestLongDiscoveryRests(t *testing.T) {
	for pages, share := range map[int]float64{10: 1, 5000: 0.01} {
		synctest.Test(t, func(t *testing.T) {
			var r Recorder
			began, scans := time.Now(), 0
			small := listServer(new([]any), new(int), 0)
			r.Discover(t.Context(), func(ctx context.Context, args ...any) (any, error) {
				if args[0] != "SCAN" || scans == pages {
					return small(ctx, args...)
				}
				scans++
				time.Sleep(2 * time.Millisecond)
				return []any{strconv.Itoa(scans), []any{}}, nil
			})
			work := time.Duration(pages) * 2 * time.Millisecond
			if got := float64(work) / float64(time.Since(began)); r.scanTook != work || got < share || got > share*1.1 {
				t.Errorf("%d pages count as %v, and took %.3f of the time; want %v and %v", pages, r.scanTook, got, work, share)
			}
		})
	}
}
