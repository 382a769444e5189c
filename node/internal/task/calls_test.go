package task

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/trivetdb/trivet/test/random"
)

// Whatever became of the calls before it, a call ends when one with a context of its own would.
func TestCallsEndOnTime(t *testing.T) {
	rng := random.New(t)
	synctest.Test(t, func(t *testing.T) {
		var c Calls
		defer c.Close()
		var parents [2]context.Context
		seconds := func(n int) time.Duration { return time.Duration(rng.IntN(n)) * time.Second }
		for range 2000 {
			timeout, work := seconds(8), seconds(5)
			want := min(timeout, work)
			for i, p := range parents {
				if p == nil || rng.IntN(10) == 0 {
					ctx, cancel := context.WithTimeout(t.Context(), seconds(100))
					t.Cleanup(cancel)
					parents[i] = ctx
				}
				end, _ := parents[i].Deadline()
				want = min(want, max(time.Until(end), 0))
			}
			began := time.Now()
			_ = Sleep(c.Begin(parents[0], parents[1], timeout), work)
			if c.End(); time.Since(began) != want {
				t.Fatalf("a call took %v, want %v", time.Since(began), want)
			}
			time.Sleep(seconds(3))
		}
	})
}
