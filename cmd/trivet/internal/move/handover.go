package move

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/trivetdb/trivet/cmd/trivet/internal/change"
	"github.com/trivetdb/trivet/cmd/trivet/internal/display"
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

	files configFiles
	cut   cutWrites

	results []change.Check // besides who is writable

	grouped bool          // the Redis belongs to a Sentinel group
	paused  time.Duration // for so long
	failure error         // of a step after the promotion
	seen    bool          // that the new side is writable and the old one is not
	notes   []string      // for the last line

	skipsNodes bool // that do not answer, as --force allows
	switched   bool // the switch has run, or may have, although the new side is not promoted
}

// disconnect returns the step that closes the connections of a side's clients.
func (h *handover) disconnect(s *Side) func(context.Context) error {
	return func(ctx context.Context) error { return h.cut.disconnect(ctx, s) }
}

// switchesFirst reports whether the clients are switched before the promotion, so that the old side can still
// complete their writes. The new side must hold their next ones meanwhile. A Redis that follows refuses those
// even in a pause, and Sentinel clients do not find a cluster that follows.
func (c *Cutover) switchesFirst() bool {
	return c.Switch.Command != "" && c.to.trivet && !c.grouped && !c.Finish
}

func (c *Cutover) acceptsCutWrites() bool { return c.ClientsRetry || c.Force }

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
	wasPaused := to.trivet && to.fields["paused_actions"] == "write" // by a cutover that was killed
	c.switched = wasPaused && !c.Finish
	c.planUndo()
	if c.Abort {
		p.list(c.undo)
		p.Act = c.abort
		p.check(fmt.Sprintf("No cutover is under way now: only %v is writable.", from), func(ctx context.Context) error { return seeRoles(ctx, from, to) })
		if c.switched {
			p.warn("If the --switch command has sent clients to %v, point them at %v again.", to, from)
		}
		p.Checks = append(p.Checks, func(context.Context) (string, error) { return "", c.lostWrites() })
		return
	}
	var stop, first, rest steps
	if c.switchesFirst() {
		stop.add(from, "pause writes for a moment, as a test", c.rehearse)
		stop.add(to, "hold the writes of clients that arrive", func(ctx context.Context) error { return c.pauseSide(ctx, to) })
		stop = append(stop, step{"here: run " + c.Switch.Command, func(ctx context.Context) error {
			c.switched = true
			return c.cut.watch(ctx, to, c.Switch.run)
		}})
	} else if c.Switch.Command != "" {
		rest = append(rest, step{"here: run " + c.Switch.Command, func(ctx context.Context) error { return c.cut.watch(ctx, from, c.Switch.run) }})
	}
	if !c.Finish {
		stop.add(from, fmt.Sprintf("pause writes, until %v has them all", to), c.pause)
		how := "stay paused, and save a fence for its next start"
		if from.trivet {
			how = "follow " + c.Reverse + ", and so refuse writes"
		}
		stop.add(from, how, c.fence)
	}
	if c.switchesFirst() || wasPaused {
		first.add(to, "end the pause", to.unpause)
	}
	if !to.trivet { // or it would follow the cluster again after a restart
		c.files.plan(&first, to)
	}
	rest.add(from, "disconnect the clients", c.disconnect(from))
	if p.list(c.prepare, stop); !c.Finish {
		p.Steps = append(p.Steps, fmt.Sprintf("%v: stop following, and accept writes", to))
	}
	promoted := slices.Concat(first, c.promoted, rest)
	p.list(promoted, c.retire, c.persist, c.tidy)
	p.Act = func(ctx context.Context) error { return c.act(ctx, stop, promoted) }
	p.check(fmt.Sprintf("%v is writable, and %v refuses writes.", to, from), func(ctx context.Context) error {
		err := seeRoles(context.WithoutCancel(ctx), to, from)
		c.seen = err == nil
		return err
	})
	p.Checks = append(p.Checks, c.results...)
	p.Checks = append(p.Checks, c.conclude)
}

// planUndo puts the steps that let the old side write again before those that the parts have planned.
func (c *Cutover) planUndo() {
	from, to := c.from, c.to
	var resume steps
	if from.trivet {
		resume.add(from, "stop following", func(ctx context.Context) error { return from.do(ctx, "REPLICAOF", "NO", "ONE") })
	} else {
		resume.add(from, "lift the fence", from.liftFence)
	}
	resume.add(from, "end the pause", from.unpause)
	if c.switchesFirst() || c.switched {
		resume.add(to, "disconnect the clients that wait, and end the pause", func(ctx context.Context) error {
			if !c.switched {
				return to.unpause(ctx)
			}
			return errors.Join(c.cut.disconnect(ctx, to), to.unpause(ctx))
		})
	}
	c.undo = append(resume, c.undo...)
}

// lostWrites returns an error if clients were disconnected in the middle of a write, unless they send it again.
func (c *Cutover) lostWrites() error {
	if !c.cut.any() || c.acceptsCutWrites() {
		return nil
	}
	return fmt.Errorf("%v. Those writes are lost unless the clients send them again: look for connection errors in their logs", &c.cut)
}

func seeRoles(ctx context.Context, writable, fenced *Side) error {
	return errors.Join(writable.seeWritable(ctx), fenced.seeFenced(ctx))
}

// act returns an error if the new side was not promoted. After that it does all that it can, and leaves the
// failures to conclude.
func (c *Cutover) act(ctx context.Context, stop, promoted steps) error {
	if !c.Finish {
		if err := c.files.try(ctx); err != nil {
			return change.Refuse(err)
		}
	}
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
	c.failure = errors.Join(c.failure, c.cut.disconnect(ctx, c.from), c.from.unpause(ctx))
	c.paused = time.Since(began)
	c.failure = errors.Join(c.failure, c.persist.try(ctx))
	return nil
}

// rehearse finds out before the switch whether the old side can be paused, and the new one catches up.
func (c *Cutover) rehearse(ctx context.Context) error {
	if c.from.follows { // a cutover that was killed has come further than this
		return nil
	}
	if err := c.hold(ctx); err != nil {
		return err
	}
	if err := catchUp(ctx, c.from, c.to, c.Timeout); err != nil {
		return err
	}
	return c.from.unpause(ctx)
}

// pause holds the clients, so that they get no errors. It ends by itself, so the fence is what guarantees that no
// write follows.
func (c *Cutover) pause(ctx context.Context) error {
	if err := c.hold(ctx); err != nil {
		return err
	}
	if !c.from.follows {
		d := drain{side: c.from, pause: c.hold, cut: &c.cut, switched: c.switchesFirst(), clientsRetry: c.acceptsCutWrites()}
		err := errors.Join(c.override(d.run(ctx)), c.override(c.from.awaitDeliveries(ctx, c.Timeout)), c.override(c.checkNoJobsStay(ctx)))
		if err != nil {
			return err
		}
	}
	return catchUp(ctx, c.from, c.to, c.Timeout)
}

func (c *Cutover) pauseSide(ctx context.Context, s *Side) error {
	return s.do(ctx, "CLIENT", "PAUSE", (3*c.Timeout + drainTime + settleTime + c.Switch.Timeout).Milliseconds(), "WRITE")
}

// hold begins or renews the pause, and makes sure that every node that may have clients takes part. The clients of
// one that does not would get errors, and stay there. One that stalls later disconnects them itself.
func (c *Cutover) hold(ctx context.Context) error {
	for end := time.Now().Add(drainTime); ; time.Sleep(drainStep) {
		err := c.pauseSide(ctx, c.from)
		if err != nil || !c.from.trivet || c.skipsNodes {
			return err
		}
		text, err := c.from.report(ctx, "INFO", "clients")
		nodes := parseFields(text).number("unpaused_nodes")
		switch {
		case err != nil || nodes <= 0:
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
func (c *Cutover) fence(ctx context.Context) error {
	fence := c.followBack
	if !c.from.trivet {
		fence = c.pauseForever
	}
	if err := fence(ctx); err != nil {
		return err
	}
	return catchUp(ctx, c.from, c.to, c.Timeout)
}

func (c *Cutover) pauseForever(ctx context.Context) error {
	if err := c.from.do(ctx, "CLIENT", "PAUSE", forever.Milliseconds(), "WRITE"); err != nil {
		return err
	}
	return c.files.saveFence(ctx, c.from)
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
	cause = errors.Join(cause, c.lostWrites())
	if c.switched {
		cause = fmt.Errorf("%w\nThe --switch command may have sent clients to %v, which is read-only: point them at %v again, or repeat the cutover", cause, c.to, c.from)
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
	lost := c.lostWrites()
	notes := slices.Concat(c.notes, c.files.notes(c.Back))
	if c.cut.any() && lost == nil {
		notes = append(notes, fmt.Sprintf("%v, for the clients to send again.", &c.cut))
	}
	summary := fmt.Sprintf("Writes paused for %v.", c.paused.Round(time.Millisecond))
	if c.Finish {
		summary = "The cutover is complete."
	}
	summary = strings.Join(append([]string{summary}, notes...), " ")
	switch {
	case !c.seen:
		return "", errors.Join(c.failure, lost, fmt.Errorf("%v was fenced and %v promoted, but that could not be confirmed. %s", c.from, c.to, ways))
	case c.failure != nil:
		return "", fmt.Errorf("%w\nOnly %v is writable. %s", errors.Join(c.failure, lost), c.to, ways)
	case lost != nil:
		return "", fmt.Errorf("%w\n%s Only %v is writable, and no step is left to do", lost, display.Escape(summary), c.to)
	}
	return summary, nil
}
