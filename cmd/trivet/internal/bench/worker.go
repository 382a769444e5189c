package bench

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redis/go-redis/v9"
)

// keysPerWorker is how many keys each worker cycles through for SET and GET.
const keysPerWorker = 1000

// errExhausted ends a phase early because the worker has popped all that it pushed.
var errExhausted = errors.New("nothing is left")

// A worker is one client, with keys of its own.
type worker struct {
	*redis.Client
	prefix       string
	value        []byte
	keys, pushed int // how many keys and list elements exist
	latencies    []time.Duration
}

// repeat calls do until end, at least once, and records the latencies. It checks ctx only between
// commands, so that no write is in flight when the keys are deleted.
func (w *worker) repeat(ctx context.Context, end time.Time, do func(w *worker, i int) error) error {
	w.latencies = w.latencies[:0]
	for i := 0; ctx.Err() == nil; i++ {
		began := time.Now()
		if i > 0 && began.After(end) {
			return nil
		}
		if err := do(w, i); errors.Is(err, errExhausted) {
			return nil
		} else if err != nil {
			return err
		}
		w.latencies = append(w.latencies, time.Since(began))
	}
	return nil
}

func (w *worker) key(i int) string { return fmt.Sprint(w.prefix, i%keysPerWorker) }

func (w *worker) set(i int) error {
	w.keys = max(w.keys, min(i+1, keysPerWorker))
	return w.Set(context.Background(), w.key(i), w.value, 0).Err()
}

func (w *worker) get(i int) error {
	return w.Get(context.Background(), w.key(i%max(w.keys, 1))).Err()
}

func (w *worker) push(int) error {
	w.pushed++
	return w.LPush(context.Background(), w.prefix+"list", w.value).Err()
}

func (w *worker) pop(int) error {
	if w.pushed == 0 {
		return errExhausted
	}
	w.pushed--
	return w.BRPop(context.Background(), time.Second, w.prefix+"list").Err()
}
