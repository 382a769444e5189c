//go:build pressure && linux

package pressure

import (
	"bytes"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/trivetdb/trivet/test/raw"
)

// slowUploads has producers trickle in the last bytes of more than a node's memory, until a worker has stored its retries.
func slowUploads(l *lab, c *client) {
	const retries, parts, tail = 10, 100, 600
	producers, part := scaled(180), text(30_000)
	shapes := [][][]string{
		{words("RPUSH", "uploads", text(parts*len(part)))},
		{append(words("RPUSH", "uploads"), slices.Repeat([]string{part}, parts)...)},
		multi(each(0, parts, func(int) []string { return words("RPUSH", "uploads", part) })...),
	}
	retrying, retried := context.WithCancel(l.ctx)
	defer retried()
	l.together(l.entry, producers+1, func(i int, c *client) {
		if i == producers {
			defer retried()
			l.sleep(10 * time.Second)
			c.patience = *stall
			for i := range retries {
				c.must("ZADD", "retry", i, job(i)+text(5e6))
			}
			return
		}
		var request bytes.Buffer
		commands := shapes[i%len(shapes)]
		for _, command := range commands {
			request.Write(raw.Encode(command...))
		}
		_, _ = c.Write(request.Next(request.Len() - tail)) // if it fails, so does receive
		for sleep(retrying, time.Second) {
			_, _ = c.Write(request.Next(1))
		}
		_, _ = c.Write(request.Bytes())
		for range commands {
			c.receive()
		}
	})
	c.expect(retries, "ZCARD", "retry")
	c.expect(producers/len(shapes)*(1+2*parts), "LLEN", "uploads")
}

// transactionsBesideReaders has the largest transactions that a full node takes pass replies that are read slowly.
func transactionsBesideReaders(l *lab, c *client) {
	jobs := scaled(20)
	c.fill(jobs, 10e6, addJob)
	keys := c.fillUp(1000, `redis.call('SET', pad .. i, 1)`)
	defer l.background(func(ctx context.Context) {
		var all sync.WaitGroup
		for i := range jobs {
			all.Go(func() { l.readSlowly(ctx, 100_000, words("HGETALL", job(i))) })
		}
		all.Wait()
	})()
	l.sleep(2 * time.Second)
	data := text(1e6)
	l.together(l.entry, 12, func(_ int, c *client) {
		c.accepted(multi(each(0, scaled(40), func(int) []string { return words("LREM", "active", 1, data) })...)...)
	})
	c.expect(keys+jobs, "DBSIZE")
}

// retriesBesideReaders has workers put jobs back while others take large ones slowly. Libraries drop a job whose retry
// takes 5 s, so a retry must not wait until those have been read.
func retriesBesideReaders(l *lab, c *client) {
	const retries = 5
	readers := scaled(12)
	c.fill(2*readers, 8e6, `redis.call('LPUSH', 'documents', i .. pad)`)
	c.admitWorkers()
	defer l.background(func(ctx context.Context) {
		var all sync.WaitGroup
		for range readers {
			all.Go(func() { l.readSlowly(ctx, 50_000, words("BRPOP", "documents", 0)) })
		}
		all.Wait()
	})()
	l.sleep(5 * time.Second)
	c.patience = 20 * time.Second // the readers take minutes
	for i := range retries {
		c.must("ZADD", "retry", i, job(i)+text(scaled(16e6)))
	}
	c.expect(retries, "ZCARD", "retry")
}
