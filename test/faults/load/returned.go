package load

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"
)

const (
	// returnedClients is how many clients there are: two push jobs, the others work.
	returnedClients = 8
	// confirmTime is how long after its delivery a job may still come back, because
	// the worker's connection or node ended.
	confirmTime = time.Second
)

// returned is a list and a sorted set of jobs. Workers take them out for good, and every other pop ends
// the worker's connection if the reply does not come at once. A job that did not arrive has to go to another worker.
type returned struct {
	jobs
	list, set string
	came      deliveries
}

// deliveries are the jobs that came in replies, by name.
type deliveries map[string][]delivery

// A delivery is a job in a reply that has reached its worker.
type delivery struct {
	at   time.Duration
	over *line
}

// A line is a connection of a worker: when replies with jobs came.
type line struct{ replies []time.Duration }

func newReturned(l *Load) work {
	return &returned{jobs: newJobs(l), list: l.prefix + "returned", set: l.prefix + "returned:set", came: deliveries{}}
}

func (q *returned) run(c *client) {
	if !c.leveled() {
		return
	}
	switch c.place {
	case 0:
		q.produce(c, func(name string) []string { return []string{"LPUSH", q.list, name} })
	case 1:
		q.produce(c, func(name string) []string { return []string{"ZADD", q.set, text(q.load.since().Milliseconds()), name} })
	default:
		q.work(c)
	}
}

// work takes jobs, until the work ends.
func (q *returned) work(c *client) {
	killer := q.load.client(c.id+1, c.place) // mostly at another node
	defer killer.hangUp()
	pops := [][]string{
		{"BRPOP", q.list, blockSeconds},
		{"RPOP", q.list},
		{"BLMPOP", blockSeconds, "1", q.list, "RIGHT", "COUNT", "3"},
		{"BZPOPMIN", q.set, blockSeconds},
		{"ZPOPMIN", q.set, "2"},
	}
	over, session := &line{}, c.session
	for c.next() {
		if c.connect() != nil {
			c.sleep(50 * time.Millisecond)
			continue
		}
		if c.session != session {
			over, session = &line{}, c.session
		}
		q.pop(c, killer, over, pops[c.rand.IntN(len(pops))])
	}
}

// pop sends a pop and notes what comes, until the end of the connection if it has one.
func (q *returned) pop(c, killer *client, over *line, command []string) {
	began := q.load.since()
	c.conn.SetDeadline(time.Now().Add(c.timeout + blockTime))
	err := c.conn.Send(command)
	hasty := c.rand.IntN(2) == 0
	if hasty {
		c.conn.SetReadDeadline(time.Now().Add(time.Duration(c.rand.Int64N(int64(time.Millisecond << c.rand.IntN(6))))))
	}
	if err == nil {
		err = q.receive(c, over, command)
	}
	if hasty && errors.Is(err, os.ErrDeadlineExceeded) {
		q.load.record.ended()
		q.end(c, killer)
	} else {
		ended := q.load.since()
		q.load.record.request(c, began, ended, max(ended-began-blockTime, 0), err)
	}
	if err == nil {
		return
	}
	for err = nil; err == nil; { // what came before the end
		err = q.receive(c, over, command)
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		Vanish(c.conn.Conn)
		for err = nil; err == nil; {
			err = q.receive(c, over, command)
		}
	}
	c.hangUp()
}

// end ends the connection in one of the ways in which connections end. What has come by then can still be read.
func (q *returned) end(c, killer *client) {
	switch c.rand.IntN(3) {
	case 0:
		// ADDR alone is not one connection: another may go from the same port to another node.
		killer.do("CLIENT", "KILL", "ADDR", c.conn.LocalAddr().String(), "LADDR", c.conn.RemoteAddr().String())
	case 1:
		c.conn.CloseWrite()
	case 2:
		Vanish(c.conn.Conn)
		return
	}
	c.conn.SetReadDeadline(time.Now().Add(time.Second))
}

// receive notes the jobs of the next reply.
func (q *returned) receive(c *client, over *line, command []string) error {
	v, err := c.conn.Receive()
	if err != nil {
		return err
	}
	at := q.load.since()
	if v.IsError() {
		q.load.record.refused(c, command, v.Str, at)
		return nil
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	names := jobsIn(v)
	if len(names) > 0 { // a node without contact to the others can still say that nothing came
		over.replies = append(over.replies, at)
	}
	for _, name := range names {
		q.came[name] = append(q.came[name], delivery{at, over})
	}
	return nil
}

func (q *returned) check(ctx context.Context, c *client) []error {
	for end := time.Now().Add(q.load.config.Return); ; time.Sleep(100 * time.Millisecond) {
		left := map[string]int{}
		for _, command := range [][]string{{"LRANGE", q.list, "0", "-1"}, {"ZRANGE", q.set, "0", "-1"}} {
			v, err := c.must(ctx, command...)
			if err != nil {
				return []error{err}
			}
			for _, name := range jobsIn(v) {
				left[name]++
			}
		}
		result, errs := q.came.check(q.all, left)
		if result.Lost == 0 || time.Now().After(end) {
			_, result.Ends = q.load.Progress()
			q.load.record.pops = result
			return errs
		}
	}
}

// check returns what is wrong with what came, and with what is left at the end.
func (d deliveries) check(all map[string]*job, left map[string]int) (result Pops, errs []error) {
	for _, name := range slices.Concat(sorted(d), sorted(left)) {
		if all[name] == nil {
			errs = append(errs, fmt.Errorf("%s came out, though nobody pushed it, or its client was told that it was not pushed", name))
		}
	}
	var lost []string
	for _, name := range sorted(all) {
		came := slices.SortedFunc(slices.Values(d[name]), func(a, b delivery) int { return int(a.at - b.at) })
		times := len(came) + left[name]
		if all[name].pushed == pushed {
			result.Jobs++
			if times == 0 {
				lost = append(lost, name)
			}
		}
		if times < 2 {
			continue
		}
		result.Doubled++
		for _, one := range came[:min(len(came), times-1)] {
			if lived := one.over.until(one.at) - one.at; lived > confirmTime {
				errs = append(errs, fmt.Errorf("%s came again, though its worker at %v had its connection for %v more", name, one.at, lived))
			}
		}
	}
	if result.Lost = len(lost); result.Lost > 0 {
		errs = append(errs, fmt.Errorf("%d jobs are lost, which no worker got: %s", len(lost), strings.Join(lost[:min(len(lost), 20)], " ")))
	}
	return result, errs
}

// until returns when the line fell silent, from a reply on: it ended, or its node had no contact. A worker with a
// connection gets jobs several times in confirmTime.
func (l *line) until(from time.Duration) time.Duration {
	for _, at := range l.replies {
		if at > from+confirmTime {
			break
		}
		from = max(from, at)
	}
	return from
}
