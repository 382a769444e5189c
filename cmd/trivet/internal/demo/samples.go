package demo

import (
	"context"
	_ "embed"
	"encoding/base64"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
)

// A sampleQueue has a producer and a worker that act like BullMQ's.
type sampleQueue struct {
	name, job string
	every     time.Duration // between two rounds
	errors    []any         // formats, which may have the job's ID
}

var sampleQueues = []sampleQueue{
	{"mail", "sendReceipt", 200 * time.Millisecond, []any{"SMTP timeout for message %s", "Mailbox of user %s is full"}},
	{"webhooks", "notifyShop", 500 * time.Millisecond, []any{"upstream returned 503", "upstream returned 404"}},
	{"reports", "buildReport", 2 * time.Second, []any{"report %s has no rows"}},
}

// fullName is what trivet calls the queue.
func (q sampleQueue) fullName() string { return "bull:" + q.name }

//go:embed samples.lua
var sampleRound string

// startSamples keeps the sample queues busy until the function that it returns is called.
func startSamples(ctx context.Context, addresses []string) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	for _, q := range sampleQueues {
		running.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				q.workAt(ctx, addresses[i%len(addresses)])
			}
		})
	}
	return func() {
		cancel()
		running.Wait()
	}
}

// workAt runs rounds at one node, until that fails or ctx ends.
func (q sampleQueue) workAt(ctx context.Context, addr string) {
	options := admin.Dialer{}.Options(addr)
	options.ClientName = "bull:" + base64.StdEncoding.EncodeToString([]byte(q.name)) // which makes it count as a worker
	c := redis.NewClient(options)
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })() // a paused cluster would keep it waiting
	script := redis.NewScript(sampleRound)
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(q.every):
		}
		args := append([]any{time.Now().UnixMilli(), rand.IntN(100), q.job}, q.errors...)
		if script.Run(ctx, c, []string{q.fullName() + ":meta"}, args...).Err() != nil {
			return
		}
	}
}
