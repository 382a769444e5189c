package node

import (
	"bytes"
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/node/internal/sim/virtual"
)

// popScript never ends if its queue is wedged. Its loop takes many steps in little time.
const popScript = `local s = KEYS[1] == 'wedged' and string.rep('x', 1e6) while s do s:find('y', 1, true) end return 1`

// TestWedgedQueue has eight workers poll a queue whose script always ends at the limit. The clients of
// another queue, with the same script, user and address, must hardly notice.
func TestWedgedQueue(t *testing.T) {
	var serial atomic.Int64 // libraries pass the time, so no two calls are equal
	keys := []string{"wedged"}
	for name, poll := range map[string]func(context.Context, *member, *redis.Client) error{
		"writes": func(ctx context.Context, _ *member, conn *redis.Client) error {
			return conn.Eval(ctx, popScript, keys, serial.Add(1)).Err()
		},
		"reads": func(ctx context.Context, _ *member, conn *redis.Client) error {
			return conn.EvalRO(ctx, popScript, keys, serial.Add(1)).Err()
		},
		"new connections": func(ctx context.Context, m *member, _ *redis.Client) error {
			conn := m.client()
			defer conn.Close()
			return conn.Eval(ctx, popScript, keys, serial.Add(1)).Err()
		},
		"transactions": func(ctx context.Context, _ *member, conn *redis.Client) error {
			tx := conn.TxPipeline()
			tx.Eval(ctx, popScript, keys, serial.Add(1))
			_, err := tx.Exec(ctx)
			return err
		},
		"pipelines": func(ctx context.Context, _ *member, conn *redis.Client) error {
			pipe := conn.Pipeline()
			for range 50 {
				pipe.Eval(ctx, popScript, keys, serial.Add(1))
			}
			_, err := pipe.Exec(ctx)
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simulate(t, func(t *testing.T) { pollWedged(t, poll) })
		})
	}
}

func pollWedged(t *testing.T, poll func(context.Context, *member, *redis.Client) error) {
	const overrunTime, warmUp, period = 300 * time.Millisecond, 5 * time.Second, 13 * time.Second
	m := startCluster(t, 1, nil).members[0]
	var overruns atomic.Int64
	m.machine.OnCompute(func(input []byte, progress func(int)) {
		// An entry has the key beside the script. Of a read only the script is seen.
		if bytes.Count(input, []byte("wedged")) > bytes.Count(input, []byte(popScript)) || string(input) == popScript {
			overruns.Add(1)
			virtual.Work(overrunTime, progress)
		}
	})
	ctx, stop := context.WithCancel(t.Context())
	var workers sync.WaitGroup
	defer workers.Wait()
	defer stop()
	for range 8 {
		conn := m.client()
		workers.Go(func() {
			for ; ctx.Err() == nil && overruns.Load() < 20; time.Sleep(50 * time.Millisecond) {
				if err := poll(t.Context(), m, conn); err == nil || kindOf(err) != err.Error() {
					t.Errorf("a worker gets %v", err)
				}
			}
		})
	}

	time.Sleep(warmUp)
	first, conn := overruns.Load(), m.client()
	calls, slow := 0, 0
	for end := time.Now().Add(period); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		began := time.Now()
		if err := conn.LPush(ctx, "other", "job").Err(); err != nil {
			t.Fatal(err)
		}
		if err := conn.Eval(ctx, popScript, []string{"other"}).Err(); err != nil {
			t.Fatal(err)
		}
		took(t, "a good client", began, 0, overrunTime+instant)
		if calls++; time.Since(began) > instant {
			slow++
		}
	}
	later := overruns.Load() - first
	t.Logf("%d overruns at first and %d later; %d of %d calls were slow", first, later, slow, calls)
	if first > 12 || later < 1 || later > 3 || slow > 3 || m.metric("trivet_throttled_requests_total") == "0" {
		t.Errorf("%s requests were throttled", m.metric("trivet_throttled_requests_total"))
	}
}

// TestPipelineWithOverruns checks that the other commands of such a pipeline run once, in order.
func TestPipelineWithOverruns(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		m := startCluster(t, 1, nil).members[0]
		m.machine.OnCompute(func(_ []byte, progress func(int)) { virtual.Work(time.Millisecond, progress) })
		pipe := m.client().Pipeline()
		for range 10 {
			pipe.Incr(t.Context(), "n")
			pipe.Eval(t.Context(), popScript, []string{"wedged"})
		}
		replies, _ := pipe.Exec(t.Context())
		for i := range 10 {
			n, err := replies[2*i].(*redis.IntCmd).Result()
			failure := replies[2*i+1].Err()
			if n != int64(i+1) || err != nil || failure == nil || strings.Contains(failure.Error(), "it was not run") != (i >= 4) {
				t.Errorf("pair %d: %d, %v, and %v", i, n, err, failure)
			}
		}
	})
}
