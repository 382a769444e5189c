package backlog

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/trivetdb/trivet/test/bench/load"
	"github.com/trivetdb/trivet/test/bench/peer"
	"github.com/trivetdb/trivet/test/bench/report"
)

// A workingSet is many small containers, which are all written to at random.
type workingSet struct {
	name      string
	few, many int64
	fill      func(c *load.Conn, key string) // sends one command
	write     func(c *load.Conn, key string) // sends two
	length    string                         // the command that counts the elements
	elements  int64
}

func feeds() workingSet {
	const first, posts = 113_000_000_000_000_000, 800
	post := func(n int64) string { return strconv.FormatInt(first+n<<16, 10) }
	next := int64(posts)
	return workingSet{
		name: "a write to one of %d sorted sets of 800 IDs", few: 500, many: 4000, length: "ZCARD", elements: posts,
		fill: func(c *load.Conn, key string) {
			command := []string{"ZADD", key}
			for n := range int64(posts) {
				command = append(command, post(n), post(n))
			}
			c.Send(command...)
		},
		write: func(c *load.Conn, key string) {
			next++
			c.Send("ZADD", key, post(next), post(next))
			c.Send("ZREMRANGEBYRANK", key, "0", "-801")
		},
	}
}

func smallLists() workingSet {
	const jobs = 50
	payload := new(job).make(1)[:500]
	return workingSet{
		name: "a job through one of %d small lists", few: 1000, many: 10_000, length: "LLEN", elements: jobs,
		fill: func(c *load.Conn, key string) {
			c.Begin(jobs, "RPUSH", key)
			for range jobs {
				c.Arg(payload)
			}
		},
		write: func(c *load.Conn, key string) {
			c.Begin(1, "RPUSH", key)
			c.Arg(payload)
			c.Send("LPOP", key)
		},
	}
}

// A writeCost is what one write takes on a node.
type writeCost struct{ micros, bytes float64 }

// measure compares few containers with many, by turns. It also tries more than fit, to show how speed falls.
func (w workingSet) measure(ctx context.Context, e *Env) error {
	counts := []int64{w.few, w.many, w.many * 5 / 4, 2 * w.many, 4 * w.many}
	if e.Keys < goalKeys { // a short run
		counts = []int64{w.few / 100, w.many / 100}
	}
	costs := make([]writeCost, len(counts))
	for round := range e.Rounds {
		for i, count := range counts {
			if i >= 2 && round > 0 {
				break
			}
			cost, err := w.run(ctx, e, count)
			if err != nil {
				return fmt.Errorf(w.name+": %w", count, err)
			}
			e.Say(w.name+": %.1f µs, %.0f B written", count, cost.micros, cost.bytes)
			costs[i].micros += (cost.micros - costs[i].micros) / float64(round+1)
			costs[i].bytes += (cost.bytes - costs[i].bytes) / float64(round+1)
		}
	}
	note := "CPU time and bytes written"
	for i, cost := range costs {
		note += fmt.Sprintf("; %d: %.1f µs, %.0f B", counts[i], cost.micros, cost.bytes)
	}
	e.Goal(report.Goal{
		Name: fmt.Sprintf(w.name+", %v", counts[1], e.Memory), Against: fmt.Sprint(counts[0]), Bound: 2, Unit: "×",
		Measured: costs[1].micros / costs[0].micros, Note: note,
	})
	return nil
}

// run fills a new cluster, and writes for two spans of time. It measures the second.
func (w workingSet) run(ctx context.Context, e *Env, count int64) (cost writeCost, err error) {
	key := func(n int64) string { return "key:" + strconv.FormatInt(n, 10) }
	err = withCluster(ctx, e.Machine, peer.Trivet, e.Memory, func(ctx context.Context, c *cluster) error {
		each := func(n, replies int64, send func(*load.Conn, int64)) error {
			return pipeline(ctx, c.addr(), 0, n, func(c *load.Conn, from, to int64) {
				for ; from < to; from++ {
					send(c, from)
				}
			}, func(c *load.Conn, from, to int64) (err error) {
				for left := (to - from) * replies; left > 0 && err == nil; left-- {
					_, err = c.Receive()
				}
				return err
			})
		}
		err := each(count, 1, func(c *load.Conn, n int64) { w.fill(c, key(n)) })
		for span := 0; span < 2 && err == nil; span++ {
			cost, err = spend(c, time.Duration(1+span)*e.Time, func() (int64, error) {
				const writes = 8 * batchJobs
				return writes, each(writes, 2, func(c *load.Conn, _ int64) { w.write(c, key(rand.Int64N(count))) })
			})
		}
		return errors.Join(err, expectLength(ctx, c.addr(), w.elements, w.length, key(count-1)))
	})
	return cost, err
}

// spend repeats some writes for a time, and returns the cost of one.
func spend(c *cluster, span time.Duration, write func() (int64, error)) (writeCost, error) {
	cpu, err1 := c.CPU()
	bytes, err2 := c.bytesWritten()
	var writes float64
	for end := time.Now().Add(span); time.Now().Before(end); {
		n, err := write()
		if writes += float64(n); err != nil {
			return writeCost{}, err
		}
	}
	cpuAfter, err3 := c.CPU()
	bytesAfter, err4 := c.bytesWritten()
	cost := writeCost{(cpuAfter - cpu) * 1e6 / writes / float64(len(c.Processes)), float64(bytesAfter-bytes) / writes}
	return cost, errors.Join(err1, err2, err3, err4)
}
