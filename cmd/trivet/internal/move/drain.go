package move

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A Celery worker takes a job with BRPOP, and then records it on another connection. A pause between the two holds
// the second write, and the job is lost with that connection. So a paused side lets such writes through first.
const (
	// drainTime limits how much longer the pause gets for that.
	drainTime = 2 * time.Second
	// drainStep is how long workers get to send their next command.
	drainStep = 20 * time.Millisecond
	// drainPatience is how long a worker that has a job may stay silent. Then it is running that job.
	drainPatience = 300 * time.Millisecond
)

func (c connection) waits() bool { return strings.Contains(c["flags"], "b") }
func (c connection) pops() bool  { return c["cmd"] == "brpop" }

// hasJob reports whether a pop has just been answered, and no other has followed.
func (c connection) hasJob() bool {
	idle, _ := strconv.Atoi(c["idle"])
	return c.pops() && !c.waits() && idle <= 1
}

// ofCelery recognizes a worker's subscription to its commands, and the transaction that records a job.
func (c connection) ofCelery() bool {
	return c["psub"] != "0" || c["cmd"] == "zadd" && c.waits() && strings.Contains(c["flags"], "x")
}

// drain lifts the pause for a moment, as often as workers wait to record a job. It first disconnects those that wait
// for one, or they would take the next. The side is paused when it returns nil.
func (s *Side) drain(ctx context.Context, pause func(context.Context) error) error {
	for began, stepped := time.Now(), time.Now(); time.Since(began) < drainTime && time.Since(stepped) < drainPatience; {
		all := s.connections(ctx)
		if !slices.ContainsFunc(all, connection.hasJob) {
			return nil
		}
		if slices.ContainsFunc(all, connection.ofCelery) && slices.ContainsFunc(all, func(c connection) bool { return c.waits() && !c.pops() }) {
			pipe := s.client.Pipeline()
			for _, c := range all {
				if c.pops() && c.waits() {
					pipe.Do(ctx, "CLIENT", "KILL", "ID", c["id"])
				}
			}
			pipe.Do(ctx, "CLIENT", "UNPAUSE")
			if _, err := pipe.Exec(ctx); err != nil {
				return s.fail("CLIENT", err)
			}
			if err := pause(ctx); err != nil {
				return err
			}
			stepped = time.Now()
		}
		time.Sleep(drainStep)
	}
	return nil
}
