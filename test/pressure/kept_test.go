//go:build pressure && linux

package pressure

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
)

// These loads keep memory that no limit on data counts.

// churn fills a set until so many bytes are pinned, and removes nine members in ten. It returns how many are left.
func (c *client) churn(ctx context.Context, key string, length int, pinned int64) (left int) {
	const batch = 1000
	members := func(command string, first int, chosen func() bool) []string {
		all := words(command, key)
		for i := first; i < first+batch; i++ {
			if chosen() {
				all = append(all, fmt.Sprintf("%0*d", length, i))
			}
		}
		return all
	}
	added := 0
	for ctx.Err() == nil && c.status().Pinned < pinned && c.accepted(members("SADD", added, func() bool { return true })) {
		added += batch
	}
	left = added
	r := rand.New(rand.NewPCG(uint64(length), 0))
	for i := 0; i < added && ctx.Err() == nil; i += batch {
		left -= int(c.pipeline(members("SREM", i, func() bool { return r.IntN(10) > 0 }))[0].Int)
	}
	return left
}

// churnOfIDs leaves gaps in the heap that the members of the next set do not fit.
func churnOfIDs(l *lab, c *client) {
	for _, length := range []int{480, 1000, 700, 300} {
		key := fmt.Sprint("seen:", length)
		c.expect(c.churn(l.ctx, key, length, int64(scaled(230*mib))), "SCARD", key)
	}
}

// subscribe adds up to so many subscriptions, and returns the clients and how many were confirmed before a refusal.
func (l *lab) subscribe(ctx context.Context, count int) (all []*client, confirmed int) {
	const batch = 500
	for range 40 {
		all = append(all, l.connect())
	}
	for confirmed < count && ctx.Err() == nil {
		replies := all[confirmed/batch%len(all)].pipeline(each(confirmed, confirmed+batch, func(i int) []string {
			return words("SUBSCRIBE", fmt.Sprintf("celery-task-meta-%036d", i))
		})...)
		if refusal := firstError(replies); refusal.IsError() {
			if !strings.HasPrefix(refusal.Str, "OOM") {
				l.find("unclean error", "SUBSCRIBE: %s", refusal.Str)
			}
			break
		}
		confirmed += batch
	}
	return all, confirmed
}

// resultSubscriptions subscribes until the node refuses. Then the data take their share of the memory all the same.
func resultSubscriptions(l *lab, c *client) {
	all, confirmed := l.subscribe(l.ctx, scaled(5_000_000))
	l.t.Logf("%d subscriptions", confirmed)
	if confirmed < scaled(1_000_000) || confirmed >= scaled(5_000_000) {
		l.find("wrong count", "the node has taken %d subscriptions", confirmed)
	}
	c.must("LPUSH", "jobs", strings.Repeat("x", 3e6))
	c.must("BRPOP", "jobs", 1)
	c.fillUp(1000, `redis.call('SADD', 'seen', pad .. i)`)
	closeAll(all)
}

func closeAll(all []*client) {
	for _, c := range all {
		c.Close()
	}
}

// idleSubscribers are producers that each listen for the results of many jobs.
func (l *lab) idleSubscribers(ctx context.Context) {
	all, _ := l.subscribe(ctx, scaled(200_000))
	<-ctx.Done()
	closeAll(all)
}

// idleWorkers each wait for many queues that stay empty.
func (l *lab) idleWorkers(ctx context.Context) {
	pop := words("BRPOP")
	for i := range 500 {
		pop = append(pop, fmt.Sprint("idle:", i))
	}
	var all []*client
	for len(all) < scaled(600) && ctx.Err() == nil {
		all = append(all, l.connect())
		_ = all[len(all)-1].Send(append(pop, "0")) // the node may close it
	}
	<-ctx.Done()
	closeAll(all)
}

// churningSets use a database that no census counts.
func (l *lab) churningSets(ctx context.Context) {
	c := l.connect()
	defer c.Close()
	c.must("SELECT", 3)
	for length := 300; ctx.Err() == nil && length < 4000; length += 200 {
		c.churn(ctx, fmt.Sprint("seen:", length), length, c.status().Pinned+int64(scaled(32*mib)))
	}
	c.must("FLUSHDB")
}
