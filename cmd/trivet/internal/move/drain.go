package move

import (
	"context"
	"fmt"
	"slices"
	"time"
)

const (
	// drainTime is how long a paused side lets held writes through.
	drainTime = 2 * time.Second
	// drainStep is how long clients get to send their next command.
	drainStep = 20 * time.Millisecond
	// shortestStep is what that shrinks to, so that a busy client can be disconnected between two writes.
	shortestStep = 2 * time.Millisecond
	// drainPatience is how long a worker that has a job may stay silent. Then it is running that job.
	drainPatience = 300 * time.Millisecond
)

// A riskError is an error that --force overrides.
type riskError struct{ cause, remedy string }

func (e riskError) Error() string {
	return e.cause + ": " + e.remedy + ", or add --force to risk losing jobs"
}

const stopOrRetry = "stop the clients, add --clients-retry if they send a write again after losing their connection"

// A drain lifts a side's pause for a moment, as often as that holds writes. It also waits for the write with
// which a worker may record a job that it has just taken, since no client would send that one again.
type drain struct {
	side  *Side
	pause func(context.Context) error
	cut   *cutWrites
	// switched says that a client which is disconnected goes to the new side, and waits there.
	switched     bool
	clientsRetry bool
}

// run leaves the side paused when it returns nil or a riskError.
func (d drain) run(ctx context.Context) error {
	var taken time.Time     // when a worker was last seen with a new job
	var before []connection // of the last round
	step := drainStep
	for end := time.Now().Add(drainTime); ; {
		time.Sleep(step)
		all, err := d.side.applications(ctx)
		if err != nil {
			return err
		}
		if slices.ContainsFunc(all, connection.hasJob) {
			taken = time.Now()
		}
		settled, late := time.Since(taken) > drainPatience, time.Now().After(end)
		held := slices.ContainsFunc(all, connection.writes)
		done := settled && (!held || d.clientsRetry)
		switch {
		case d.switched && (done || settled && late): // giving up would cost the writes that wait at the new side
			return d.disconnect(ctx, all)
		case done:
			return nil
		case settled && late:
			return riskError{fmt.Sprintf("clients keep writing to %v", d.side), stopOrRetry}
		case late:
			return riskError{"workers take jobs faster than the pause can stop them",
				fmt.Sprintf("stop them, run the cutover on a machine nearer to %v", d.side)}
		}
		if err := d.cut.disconnectSome(ctx, d.side, d.leaving(all, before)); err != nil {
			return err
		}
		if held {
			if err := d.lift(ctx); err != nil {
				return err
			}
		}
		before = all
		if d.switched {
			step = max(step/2, shortestStep)
		}
	}
}

// disconnect closes the applications' connections. At a trivet, killing all normal clients would also end the link,
// which the new side needs until its promotion.
func (d drain) disconnect(ctx context.Context, all []connection) error {
	if d.side.trivet {
		return d.cut.disconnectSome(ctx, d.side, all)
	}
	return d.cut.disconnect(ctx, d.side)
}

// leaving returns the connections to close before the pause is lifted: those that would take the next job, and
// after the switch all that have no write under way.
func (d drain) leaving(all, before []connection) (some []connection) {
	hadJob := map[string]bool{}
	for _, c := range before {
		hadJob[c["id"]] = c.hasJob()
	}
	for _, c := range all {
		switch {
		case c.writes() || c.subscribes():
		case c.hasJob() && !hadJob[c["id"]]: // a trivet may still be applying the pop
		case c.pops() || d.switched:
			some = append(some, c)
		}
	}
	return some
}

func (d drain) lift(ctx context.Context) error {
	if err := d.side.unpause(ctx); err != nil {
		return err
	}
	return d.pause(ctx)
}

// awaitDeliveries waits until every job that a paused cluster has handed out has reached its worker or has returned to
// its queue. The cluster forgets the others when it begins to follow.
func (s *Side) awaitDeliveries(ctx context.Context, within time.Duration) error {
	for end := time.Now().Add(within); s.trivet; time.Sleep(drainStep) {
		text, err := s.report(ctx, "INFO", "stats")
		pops := parseFields(text).number("pops_in_transit")
		switch {
		case err != nil || pops <= 0:
			return err
		case time.Now().After(end):
			return riskError{fmt.Sprintf("%v has answered %s whose jobs have not reached their workers", s, count(pops, "pop")),
				"try again in 30 s, when they have returned to their queues"}
		}
	}
	return nil
}
