package replica

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/trivetdb/trivet/node/internal/backend"
)

// TestReadBatcherShares asks from many goroutines at all times: a round that began
// before a caller asked never counts for it, and rounds are shared.
func TestReadBatcherShares(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var begun atomic.Uint64 // rounds; a round's index is its number
		b := &readBatcher{limit: timing.Hold / 2, round: func(context.Context) (readPoint, error) {
			n := begun.Add(1)
			time.Sleep(10 * time.Millisecond)
			return readPoint{index: n}, nil
		}}
		var wait sync.WaitGroup
		for i := range 200 {
			wait.Go(func() {
				time.Sleep(time.Duration(i) * 500 * time.Microsecond)
				before := begun.Load()
				asked := time.Now()
				at, err := b.get(t.Context())
				if err != nil || at.index <= before {
					t.Errorf("caller %d got round %d, after %d had begun: %v", i, at.index, before, err)
				}
				if took := time.Since(asked); took > 20*time.Millisecond+2*readLinger {
					t.Errorf("caller %d waited %v for rounds of 10 ms", i, took)
				}
			})
		}
		wait.Wait()
		if n := begun.Load(); n > 12 {
			t.Errorf("%d rounds for callers within 100 ms", n)
		}
	})
}

func TestReadBatcherFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fault := errors.New("no quorum")
		limit := timing.Hold / 2
		b := &readBatcher{limit: limit, round: func(ctx context.Context) (readPoint, error) {
			<-ctx.Done()
			return readPoint{}, fault
		}}
		ctx, cancel := context.WithTimeout(t.Context(), limit/2)
		defer cancel()
		began := time.Now()
		if _, err := b.get(ctx); !errors.Is(err, backend.ErrNoLeader) || time.Since(began) != limit/2 {
			t.Errorf("impatient: %v after %v", err, time.Since(began))
		}
		if _, err := b.get(t.Context()); !errors.Is(err, fault) || time.Since(began) != limit/2+limit {
			t.Errorf("patient: %v after %v", err, time.Since(began))
		}
		b.round = func(context.Context) (readPoint, error) { return readPoint{index: 7}, nil }
		if at, err := b.get(t.Context()); at.index != 7 || err != nil {
			t.Errorf("afterwards: %v, %v", at, err)
		}
	})
}
