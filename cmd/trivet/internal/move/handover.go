package move

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/trivetdb/trivet/cmd/trivet/internal/change"
)

// forever is the length of the pause that fences a Redis.
const forever = 10 * 365 * 24 * time.Hour

// A handover is the acting half of a cutover: the steps that its parts have planned, and how far they have come.
type handover struct {
	prepare  steps // before the pause
	undo     steps // of those, if the new side is not promoted
	promoted steps // before the clients are switched
	retire   steps // while the old side is still paused
	persist  steps // after the pause
	tidy     steps // once all has gone well

	results []change.Check // besides who is writable

	grouped bool          // the Redis belongs to a Sentinel group
	paused  time.Duration // for so long
	failure error         // of a step after the promotion
	seen    bool          // that the new side is writable and the old one is not
	notes   []string      // for the last line

	skipsNodes bool // that do not answer, as --force allows
}

// expect adds a line that is printed if it can be observed. It leaves a failure to conclude.
func (h *handover) expect(line string, observe func(context.Context) error) {
	h.results = append(h.results, func(ctx context.Context) (string, error) {
		if err := observe(ctx); err != nil {
			h.failure = errors.Join(h.failure, err)
			return "", nil
		}
		return line, nil
	})
}

func (c *Cutover) planHandover() {
	p, from, to := &c.plan, c.from, c.to
	var resume, stop, rest steps
	if from.trivet {
		resume.add(from, "stop following", func(ctx context.Context) error { return from.do(ctx, "REPLICAOF", "NO", "ONE") })
	}
	resume.add(from, "end the pause", from.unpause)
	if c.undo = append(resume, c.undo...); c.Abort {
		p.list(c.undo)
		p.Act = c.abort
		p.check(fmt.Sprintf("No cutover is under way now: only %v is writable.", from), func(ctx context.Context) error { return seeRoles(ctx, from, to) })
		return
	}
	if !c.Finish {
		stop.add(from, fmt.Sprintf("pause writes, until %v has them all", to), c.pause)
		how := "stay paused"
		if from.trivet {
			how = "follow " + c.Reverse + ", and so refuse writes"
		}
		stop.add(from, how, c.fence)
	}
	if c.Switch.Command != "" {
		rest = append(rest, step{"here: run " + c.Switch.Command, c.Switch.run})
	}
	rest.add(from, "disconnect the clients", from.disconnect)
	if p.list(c.prepare, stop); !c.Finish {
		p.Steps = append(p.Steps, fmt.Sprintf("%v: stop following, and accept writes", to))
	}
	p.list(c.promoted, rest, c.retire, c.persist, c.tidy)
	p.Act = func(ctx context.Context) error { return c.act(ctx, stop, append(c.promoted, rest...)) }
	p.check(fmt.Sprintf("%v is writable, and %v refuses writes.", to, from), func(ctx context.Context) error {
		err := seeRoles(context.WithoutCancel(ctx), to, from)
		c.seen = err == nil
		return err
	})
	p.Checks = append(p.Checks, c.results...)
	p.Checks = append(p.Checks, c.conclude)
}

func seeRoles(ctx context.Context, writable, fenced *Side) error {
	return errors.Join(writable.seeWritable(ctx), fenced.seeFenced(ctx))
}

// act returns an error if the new side was not promoted. After that it does all that it can, and leaves the
// failures to conclude.
func (c *Cutover) act(ctx context.Context, stop, promoted steps) error {
	err := c.prepare.run(ctx)
	began := time.Now()
	if c.failure = err; !c.Finish {
		if err == nil {
			err = stop.run(ctx)
		}
		if err != nil {
			return c.giveUp(ctx, err)
		}
		if err := c.promote(ctx); err != nil {
			return err
		}
	}
	c.failure = errors.Join(c.failure, promoted.try(ctx))
	// Paused clients lose their connection instead of getting an error, so they send their commands again. So do
	// those in a blocking pop, which a replica would answer with an error that ends a Celery worker.
	ctx, cancel := settling(ctx)
	defer cancel()
	if err := c.retire.run(ctx); err != nil { // so the pause must stay
		c.failure = errors.Join(c.failure, err, fmt.Errorf("%v stays paused", c.from))
		return nil
	}
	c.failure = errors.Join(c.failure, c.from.disconnect(ctx), c.from.unpause(ctx))
	c.paused = time.Since(began)
	c.failure = errors.Join(c.failure, c.persist.try(ctx))
	return nil
}

// pause holds the clients, so that they get no errors. It ends by itself, so the fence is what guarantees that no
// write follows.
func (c *Cutover) pause(ctx context.Context) error {
	err := c.hold(ctx)
	if err == nil && !c.from.follows {
		if err = c.override(c.from.drain(ctx, c.hold)); err == nil {
			err = c.override(c.from.awaitDeliveries(ctx, c.Timeout))
		}
	}
	if err != nil {
		return err
	}
	return catchUp(ctx, c.from, c.to, c.Timeout)
}

// hold begins or renews the pause, and makes sure that every node that may have clients takes part. The clients of
// one that does not would get errors, and stay there. One that stalls later disconnects them itself.
func (c *Cutover) hold(ctx context.Context) error {
	for end := time.Now().Add(drainTime); ; time.Sleep(drainStep) {
		err := c.from.do(ctx, "CLIENT", "PAUSE", (3*c.Timeout + settleTime + c.Switch.Timeout).Milliseconds(), "WRITE")
		if err != nil || !c.from.trivet || c.skipsNodes {
			return err
		}
		text, err := c.from.report(ctx, "INFO", "clients")
		nodes := parseFields(text).number("unpaused_nodes")
		switch {
		case err != nil || nodes <= 0: // older versions do not say
			return err
		case time.Now().After(end):
			c.skipsNodes = c.Force
			return c.override(riskError{fmt.Sprintf("%s of %v did not answer, and may still have clients", count(nodes, "node"), c.from),
				"wait until trivet status passes"})
		}
	}
}

// override turns a riskError into a note if --force is given, and returns any other error.
func (c *Cutover) override(err error) error {
	var risk riskError
	if !c.Force || !errors.As(err, &risk) {
		return err
	}
	c.notes = append(c.notes, "Jobs may be lost: "+risk.cause+".")
	return nil
}

// fence uses an endless pause for a Redis, which checks all other ways of refusing a write before it looks at
// a pause. Clients would get errors, and those end a Celery worker.
func (c *Cutover) fence(ctx context.Context) (err error) {
	if c.from.trivet {
		err = c.followBack(ctx)
	} else if err = c.from.tryFence(ctx); err == nil {
		err = c.from.do(ctx, "CLIENT", "PAUSE", forever.Milliseconds(), "WRITE")
	}
	if err != nil {
		return err
	}
	return catchUp(ctx, c.from, c.to, c.Timeout)
}

// promote makes the new side writable. A request without an answer may still take effect, so after one there is
// no way back.
func (c *Cutover) promote(ctx context.Context) error {
	ctx, cancel := settling(ctx)
	defer cancel()
	for unknown := false; ; time.Sleep(50 * time.Millisecond) {
		err := c.to.do(ctx, "REPLICAOF", "NO", "ONE")
		unknown = unknown || !isReply(err)
		switch {
		case err == nil:
			return nil
		case !unknown:
			return c.giveUp(ctx, err)
		case ctx.Err() != nil:
			return fmt.Errorf("%w\n%v was fenced, and %v may or may not be writable. %s", err, c.from, c.to, c.howToGoOn())
		}
	}
}

// abort lets the old side write again, unless somebody else has promoted the new one meanwhile.
func (c *Cutover) abort(ctx context.Context) error {
	if to, err := c.to.now(context.WithoutCancel(ctx)); err == nil && !to.follows {
		return fmt.Errorf("%v has been promoted meanwhile, so the cutover cannot be undone", c.to)
	}
	return c.undo.try(ctx)
}

func (c *Cutover) giveUp(ctx context.Context, cause error) error {
	ctx, cancel := settling(ctx)
	defer cancel()
	err := c.abort(ctx)
	if err == nil {
		err = c.from.seeWritable(ctx)
	}
	if err != nil {
		return fmt.Errorf("%w\n%w\nThe cutover was not undone in full. %s", cause, err, c.howToGoOn())
	}
	return fmt.Errorf("%w\nThe cutover was undone: only %v is writable", cause, c.from)
}

func (c *Cutover) howToGoOn() string {
	return fmt.Sprintf("Run the same command again: with --finish if %v is writable, and otherwise as it is, or with --abort to give up", c.to)
}

// conclude is the last check. After a failure it names the ways forward and back.
func (c *Cutover) conclude(ctx context.Context) (string, error) {
	if c.failure == nil && c.seen {
		c.failure = c.tidy.try(ctx)
	}
	back := "run it with --back in place of --reverse"
	if c.Back {
		back = "run it without --back, and with --reverse"
	} else if c.Reverse == "" {
		back = "finish with --reverse, and then run it with --back"
	}
	ways := fmt.Sprintf("To go on, remove the cause, point the clients at %v, and run the same command with --finish. To go back, %s", c.to, back)
	switch {
	case !c.seen:
		return "", errors.Join(c.failure, fmt.Errorf("%v was fenced and %v promoted, but that could not be confirmed. %s", c.from, c.to, ways))
	case c.failure != nil:
		return "", fmt.Errorf("%w\nOnly %v is writable. %s", c.failure, c.to, ways)
	case c.Finish:
		return strings.Join(append([]string{"The cutover is complete."}, c.notes...), " "), nil
	}
	return strings.Join(append([]string{fmt.Sprintf("Writes paused for %v.", c.paused.Round(time.Millisecond))}, c.notes...), " "), nil
}
