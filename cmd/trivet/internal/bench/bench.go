package bench

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
)

// Config describes the load.
type Config struct {
	Clients  int
	Size     int           // of each value, in bytes
	Duration time.Duration // for each command
}

// A Bench is a set of clients that is ready to run once.
type Bench struct {
	duration  time.Duration
	prefix    string // of all keys
	addresses []string
	workers   []*worker
}

// Connect finds the nodes that accept writes and spreads the clients over them. An address that
// redirects writes is replaced by the leader's.
func Connect(ctx context.Context, c *admin.Client, cfg Config) (*Bench, error) {
	d, err := c.Dialer()
	if err != nil {
		return nil, err
	}
	b := &Bench{duration: cfg.Duration, prefix: "trivet:bench:" + rand.Text() + ":"}
	var errs []error
	for _, addr := range c.Addresses {
		writable, err := d.ProbeWrite(ctx, addr, b.prefix+"probe")
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", addr, err))
		} else if !slices.Contains(b.addresses, writable) {
			b.addresses = append(b.addresses, writable)
		}
	}
	if b.addresses == nil {
		return nil, fmt.Errorf("no node takes writes:\n%w", errors.Join(errs...))
	}
	for i := range cfg.Clients {
		o := d.Options(b.addresses[i%len(b.addresses)])
		o.PoolSize = 1
		b.workers = append(b.workers, &worker{
			Client: redis.NewClient(o), prefix: fmt.Sprint(b.prefix, i, ":"), value: bytes.Repeat([]byte{'x'}, cfg.Size),
		})
	}
	return b, nil
}

// Addresses returns the nodes that the clients talk to.
func (b *Bench) Addresses() []string { return b.addresses }

// Run measures each command in turn, then deletes the keys and closes the clients. After an
// error, or if ctx ends, it also returns the results so far.
func (b *Bench) Run(ctx context.Context) (results []Result, err error) {
	defer func() { err = errors.Join(err, b.cleanUp()) }()
	for _, phase := range []struct {
		name string
		do   func(w *worker, i int) error // may return errExhausted
	}{
		{"SET", (*worker).set}, {"GET", (*worker).get}, {"LPUSH", (*worker).push}, {"BRPOP", (*worker).pop},
	} {
		began := time.Now()
		errs := make([]error, len(b.workers))
		var wg sync.WaitGroup
		for i, w := range b.workers {
			wg.Go(func() { errs[i] = w.repeat(ctx, began.Add(b.duration), phase.do) })
		}
		wg.Wait()
		took := time.Since(began)
		var latencies []time.Duration
		for _, w := range b.workers {
			latencies = append(latencies, w.latencies...)
		}
		if r := summarize(phase.name, latencies, took); r.Count > 0 {
			results = append(results, r)
		}
		if ctx.Err() != nil {
			return results, errors.New("stopped before the end")
		}
		if err := cmp.Or(errs...); err != nil {
			return results, fmt.Errorf("%s: %w", phase.name, err)
		}
	}
	return results, nil
}

// cleanUp has its own context, so that it also works after an interrupt.
func (b *Bench) cleanUp() error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	var errs []error
	for _, w := range b.workers {
		keys := []string{b.prefix + "probe", w.prefix + "list"}
		for i := range w.keys {
			keys = append(keys, w.key(i))
		}
		if err := w.Unlink(ctx, keys...).Err(); err != nil {
			errs = append(errs, fmt.Errorf("cannot delete the benchmark's keys, which begin with %s: %w", w.prefix, err))
		}
		w.Close()
	}
	return errors.Join(errs...)
}
