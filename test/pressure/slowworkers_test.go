//go:build pressure && linux

package pressure

import (
	"fmt"
	"io"
	"time"
)

// slowWorkers has workers at all nodes leave in the middle of large jobs, at the pinned limit. Small jobs flow meanwhile.
func slowWorkers(l *lab, c *client) {
	const small = 100
	jobs, sizes := scaled(9), []int{24e6, 12e6, 1e6}
	for _, size := range sizes {
		for range jobs {
			c.must("RPUSH", size, text(size))
		}
	}
	c.fill(small, 100, `redis.call('RPUSH', 'small', pad)`)
	c.fillUp(1000, `redis.call('SET', pad .. i, 1)`)
	var workers []*client
	for i := range jobs * len(sizes) {
		w := l.connectTo(l.Nodes[i%len(l.Nodes)])
		workers = append(workers, w)
		if err := w.Send(words("BLPOP", sizes[i/jobs], 0)); err != nil {
			l.fatal("closed", "%v", err)
		}
		go func() { _, _ = io.CopyN(io.Discard, w, 1000) }() // some never get their turn
	}
	l.sleep(5 * time.Second)
	for range small {
		c.must("LPOP", "small")
	}
	for _, w := range workers {
		w.Close()
	}
	for _, size := range sizes {
		l.until("lost", *stall, func() error {
			// A job that returns goes to the next worker, which is about to leave too. After five of them it is set aside.
			lengths := c.mustAll(multi(words("LLEN", size), words("LLEN", fmt.Sprint(size, ":dead")))...)
			queued, aside := lengths[3].Elems[0].Int, lengths[3].Elems[1].Int
			if left := queued + aside; left != int64(jobs) {
				return fmt.Errorf("%d of %d jobs of %d bytes are left", left, jobs, size)
			}
			return nil
		})
	}
}

// batchWorkers take nearly as much as a request may, in all styles at once: with the headroom used up, and at the pinned limit.
func batchWorkers(l *lab, c *client) {
	const workers = 8
	batches := []int{scaled(450), scaled(1000)}
	c.fill(workers*(batches[0]+batches[1]), 70_000, `redis.call('LPUSH', 'q', i .. pad)`)
	keys := c.fillUp(1000, `redis.call('SET', pad .. i, 1)`)
	for _, batch := range batches {
		pops := each(0, batch, func(int) []string { return words("RPOP", "q") })
		styles := [][][]string{{words("RPOP", "q", batch)}, multi(pops...), pops, {words("LMPOP", 1, "q", "RIGHT", "COUNT", batch)}}
		l.together(l.entry, workers, func(i int, _ *client) { l.connectTo(l.Nodes[i%len(l.Nodes)]).mustAll(styles[i%len(styles)]...) })
		c.fill(keys/6, 1000, `redis.call('DEL', pad .. i)`)
	}
	c.expect(0, "LLEN", "q")
}

// batchMovers move jobs to lists of their own. Those pin memory, so with the headroom used up a move may be refused.
// At the pinned limit, all must succeed.
func batchMovers(l *lab, c *client) {
	const workers = 9
	batch := scaled(500)
	c.fill(2*workers*batch, 70_000, `redis.call('LPUSH', 'q', i .. pad)`)
	keys := c.fillUp(1000, `redis.call('SET', pad .. i, 1)`)
	moves := func(to, batch int) [][]string {
		all := each(0, batch, func(int) []string { return words("LMOVE", "q", to, "RIGHT", "LEFT") })
		if to%2 == 0 {
			return multi(all...)
		}
		return all
	}
	l.together(l.entry, workers, func(i int, _ *client) {
		l.connectTo(l.Nodes[i%len(l.Nodes)]).accepted(moves(workers+i, scaled(400))...)
	})
	c.fill(keys/6, 1000, `redis.call('DEL', pad .. i)`)
	l.together(l.entry, workers, func(i int, _ *client) { l.connectTo(l.Nodes[i%len(l.Nodes)]).mustAll(moves(i, batch)...) })
	left := workers * batch
	for i := range workers {
		c.expect(batch, "LLEN", i)
		left -= int(c.must("LLEN", workers+i).Int)
	}
	c.expect(left, "LLEN", "q")
}
