package move

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A Celery worker takes a job with BRPOP, and then records it on another connection. A pause between the two holds
// the second write, and the job is lost with that connection. So a paused side lets such writes through first.
const (
	// drainTime is how long it does that.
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

// records reports whether the pause holds one of the transactions with which a Celery worker records a job or its end.
func (c connection) records() bool {
	return (c["cmd"] == "zadd" || c["cmd"] == "zrem") && c.waits() && strings.Contains(c["flags"], "x")
}

// ofCelery also recognizes a worker's subscription to its commands.
func (c connection) ofCelery() bool { return c["psub"] != "0" || c.records() }

// A riskError is an error that --force overrides.
type riskError struct{ cause, remedy string }

func (e riskError) Error() string {
	return e.cause + ": " + e.remedy + ", or add --force to risk losing jobs"
}

// drain lifts the pause for a moment, as often as workers wait to record a job. The side is paused when it returns
// nil or a riskError.
func (s *Side) drain(ctx context.Context, pause func(context.Context) error) error {
	for began, lifted := time.Now(), time.Now(); ; time.Sleep(drainStep) {
		patient := time.Since(lifted) < drainPatience
		all := s.connections(ctx)
		held := slices.ContainsFunc(all, connection.ofCelery) && slices.ContainsFunc(all, func(c connection) bool { return c.waits() && !c.pops() })
		switch {
		case !slices.ContainsFunc(all, connection.hasJob):
			return nil
		case held && time.Since(began) < drainTime:
			if err := s.liftPause(ctx, all); err != nil {
				return err
			}
			if err := pause(ctx); err != nil {
				return err
			}
			lifted = time.Now()
		case slices.ContainsFunc(all, connection.records):
			return riskError{"the Celery workers take jobs faster than the pause can stop them",
				fmt.Sprintf("stop them, run the cutover on a machine nearer to %v", s)}
		case !patient:
			return nil
		}
	}
}

// liftPause first disconnects the workers that wait for a job, or they would take the next.
func (s *Side) liftPause(ctx context.Context, all []connection) error {
	pipe := s.client.Pipeline()
	for _, c := range all {
		switch {
		case !c.pops() || !c.waits():
		case s.trivet: // a pop that began before the pause may have been answered meanwhile
			pipe.Do(ctx, "CLIENT", "KILL", "ID", c["id"], "FLAGS", "b")
		default:
			pipe.Do(ctx, "CLIENT", "KILL", "ID", c["id"])
		}
	}
	pipe.Do(ctx, "CLIENT", "UNPAUSE")
	if _, err := pipe.Exec(ctx); err != nil {
		return s.fail("CLIENT", err)
	}
	return nil
}

// awaitDeliveries waits until every job that a paused cluster has handed out has reached its worker or has returned to
// its queue. The cluster forgets the others when it begins to follow.
func (s *Side) awaitDeliveries(ctx context.Context, within time.Duration) error {
	for end := time.Now().Add(within); s.trivet; time.Sleep(drainStep) {
		text, err := s.report(ctx, "INFO", "stats")
		pops := parseFields(text).number("pops_in_transit")
		switch {
		case err != nil || pops <= 0: // older versions do not say
			return err
		case time.Now().After(end):
			return riskError{fmt.Sprintf("%v has answered %s whose jobs have not reached their workers", s, count(pops, "pop")),
				"try again in 30 s, when they have returned to their queues"}
		}
	}
	return nil
}
