package move

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
)

// A Cutover moves the writes from a primary to its replica. Both are never writable at once: the primary is
// fenced before the replica is promoted.
type Cutover struct {
	From, To *Side
	// Reverse is the address at which From follows To afterwards; "" if it does not. A trivet needs it, since
	// following is what fences it.
	Reverse string
	// Timeout limits the wait for the replica, and so the pause.
	Timeout time.Duration
	// Switch sends new connections to To. It may be nil.
	Switch        func(context.Context) error
	SwitchTimeout time.Duration
	// Finish does only what follows the promotion, for a cutover that was killed after it.
	Finish bool
	Out    io.Writer

	follows bool // From was told to follow To
}

const (
	// settleTime is how long a step that must not be left half done is tried, even after an interrupt.
	settleTime = 30 * time.Second
	// forever is the length of the pause that fences a Redis.
	forever = 10 * 365 * 24 * time.Hour
)

// Run does the cutover. An error says which side is writable.
func (c *Cutover) Run(ctx context.Context) error {
	if c.From.trivet && c.Reverse == "" {
		return errors.New("a trivet cluster stops writing by following the other: give --reverse\nNothing was changed")
	}
	check := c.check
	if c.Finish {
		check = c.checkPromoted
	}
	if err := check(ctx); err != nil {
		return fmt.Errorf("%w\nNothing was changed", err)
	}
	began := time.Now()
	if !c.Finish {
		if err := c.handOver(ctx); err != nil {
			return err
		}
	}
	fmt.Fprintf(c.Out, "%v is writable, and %v refuses writes.\n", c.To, c.From)
	if err := c.finish(ctx, began); err != nil {
		return fmt.Errorf("%w\nOnly %v is writable", err, c.To)
	}
	return nil
}

// settling returns a context for a step that must not be left half done.
func settling(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), settleTime)
}

// handOver fences From and promotes To.
func (c *Cutover) handOver(ctx context.Context) error {
	err := c.stopWrites(ctx)
	ctx, cancel := settling(ctx)
	defer cancel()
	if err != nil {
		return c.undo(ctx, err)
	}
	return c.promote(ctx)
}

// check makes sure that To follows From, and waits until it is close behind.
func (c *Cutover) check(ctx context.Context) error {
	from, err := c.From.position(ctx)
	if err != nil {
		return err
	}
	switch to, err := c.To.position(ctx); {
	case err != nil:
		return err
	case !to.follows:
		return fmt.Errorf("%v follows no primary, and is writable. To complete a cutover that was killed, add --finish", c.To)
	case to.id == "" || to.id != from.id:
		return fmt.Errorf("%v does not follow %v, or has not finished its full sync", c.To, c.From)
	}
	return c.catchUp(ctx)
}

// checkPromoted makes sure that only To is writable. If From is too, it may have writes that To lacks.
func (c *Cutover) checkPromoted(ctx context.Context) error {
	to, err := c.To.position(ctx)
	if err != nil {
		return err
	}
	if to.follows {
		return fmt.Errorf("%v is still read-only: leave out --finish", c.To)
	}
	switch writable, err := c.From.writable(ctx); {
	case err != nil:
		return err
	case writable:
		return fmt.Errorf("%v is writable too, so there is no cutover to finish", c.From)
	}
	return c.checkPredecessor(ctx, to)
}

// checkPredecessor refuses a From that is not the primary which To remembers, since its clients would be
// disconnected. From may already follow To, and then has To's stream, or none during a full sync.
func (c *Cutover) checkPredecessor(ctx context.Context, to position) error {
	from, err := c.From.position(ctx)
	if err == nil && to.previous != "" && !slices.Contains([]string{to.previous, to.id, ""}, from.id) {
		return fmt.Errorf("%v took over from another server than %v: its primary had the replication ID %s", c.To, c.From, to.previous)
	}
	return err
}

// catchUp waits until To has what From has now.
func (c *Cutover) catchUp(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	return catchUp(ctx, c.From, c.To)
}

func catchUp(ctx context.Context, primary, replica *Side) error {
	want, err := primary.position(ctx)
	if err != nil {
		return err
	}
	for ; ; time.Sleep(2 * time.Millisecond) {
		got, err := replica.position(context.WithoutCancel(ctx))
		switch {
		case err != nil:
			return err
		case got.id != want.id:
			return fmt.Errorf("%v no longer follows %v", replica, primary)
		case got.offset >= want.offset:
			return nil
		case errors.Is(ctx.Err(), context.Canceled):
			return errors.New("interrupted")
		case ctx.Err() != nil:
			return fmt.Errorf("%v is still %d bytes behind", replica, want.offset-got.offset)
		}
	}
}

// stopWrites returns once To has all writes, and From takes no more. The pause holds clients, so that they get
// no errors. It ends by itself, so the fence is what guarantees that no write follows.
func (c *Cutover) stopWrites(ctx context.Context) error {
	if err := c.From.do(ctx, "CLIENT", "PAUSE", (2*c.Timeout + settleTime + c.SwitchTimeout).Milliseconds(), "WRITE"); err != nil {
		return err
	}
	if err := c.catchUp(ctx); err != nil {
		return err
	}
	if err := c.fence(ctx); err != nil {
		return err
	}
	return c.catchUp(ctx)
}

// fence uses an endless pause for a Redis, which checks all other ways of refusing a write before it looks at
// a pause. Clients would get errors, and those end a Celery worker.
func (c *Cutover) fence(ctx context.Context) error {
	if c.From.trivet {
		c.follows = true
		return c.From.follow(ctx, c.To.login, c.Reverse)
	}
	// This changes nothing, but shows in time whether retire will be allowed.
	const setting = "min-replicas-to-write"
	was, err := c.From.client.ConfigGet(ctx, setting).Result()
	if err != nil {
		return fmt.Errorf("%v: CONFIG GET: %w", c.From, err)
	}
	if err := c.From.do(ctx, "CONFIG", "SET", setting, was[setting]); err != nil {
		return err
	}
	return c.From.do(ctx, "CLIENT", "PAUSE", forever.Milliseconds(), "WRITE")
}

func (c *Cutover) unfence(ctx context.Context) error {
	if c.follows {
		return c.From.do(ctx, "REPLICAOF", "NO", "ONE")
	}
	return nil
}

// retire makes a Redis refuse writes without the pause: as a replica, or for lack of replicas.
func (c *Cutover) retire(ctx context.Context) error {
	if c.Reverse != "" {
		return c.From.follow(ctx, c.To.login, c.Reverse)
	}
	return errors.Join(c.From.do(ctx, "CONFIG", "SET", "min-replicas-max-lag", "10"), c.From.do(ctx, "CONFIG", "SET", "min-replicas-to-write", "1000000"))
}

// undo lets From write again.
func (c *Cutover) undo(ctx context.Context, cause error) error {
	if err := errors.Join(c.unfence(ctx), c.From.do(ctx, "CLIENT", "UNPAUSE")); err != nil {
		return fmt.Errorf("%w\n%w\n%v is read-only, and %v may still refuse writes: %s", cause, err, c.To, c.From, c.howToFinish())
	}
	return fmt.Errorf("%w\nThe cutover was undone: only %v is writable", cause, c.From)
}

func (c *Cutover) howToFinish() string {
	back := "CLIENT UNPAUSE"
	if c.From.trivet {
		back = "REPLICAOF NO ONE"
	}
	return fmt.Sprintf("run the cutover again, with --finish if the other side is writable; or, if that is still read-only, send %s to %v", back, c.From)
}

// promote makes To writable. A request without an answer may still take effect, so after one there is no way back.
func (c *Cutover) promote(ctx context.Context) error {
	for unknown := false; ; time.Sleep(50 * time.Millisecond) {
		err := c.To.do(ctx, "REPLICAOF", "NO", "ONE")
		unknown = unknown || !isReply(err)
		switch {
		case err == nil:
			return nil
		case !unknown:
			return c.undo(ctx, err)
		case ctx.Err() != nil:
			return fmt.Errorf("%w\n%v refuses writes, and %v may or may not be writable: %s", err, c.From, c.To, c.howToFinish())
		}
	}
}

// finish sends the clients over. Those that were paused lose their connection instead of getting an error, so
// they send their commands again. So do those in a blocking pop, which a replica would answer with an error
// that ends a Celery worker.
func (c *Cutover) finish(ctx context.Context, paused time.Time) error {
	var errs []error
	if c.Switch != nil {
		errs = append(errs, c.switchClients(ctx))
	}
	ctx, cancel := settling(ctx)
	defer cancel()
	errs = append(errs, c.disconnect(ctx))
	notes := []string{fmt.Sprintf("Writes paused for %v.", time.Since(paused).Round(time.Millisecond))}
	if c.Finish {
		notes[0] = "The cutover is complete."
	}
	if !c.From.trivet {
		if err := c.retire(ctx); err != nil { // so the pause must stay
			return errors.Join(append(errs, err)...)
		}
		errs = append(errs, c.disconnect(ctx))
	}
	if err := errors.Join(append(errs, c.From.do(ctx, "CLIENT", "UNPAUSE"))...); err != nil {
		return err
	}
	if c.Reverse != "" {
		notes = append(notes, fmt.Sprintf("%v follows %s.", c.From, c.Reverse))
	}
	if !c.From.trivet {
		notes = append(notes, "A restart would make Redis writable again: run CONFIG REWRITE there, or shut it down.")
	}
	_, err := fmt.Fprintln(c.Out, strings.Join(notes, " "))
	return err
}

func (c *Cutover) switchClients(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), c.SwitchTimeout)
	defer cancel()
	err := c.Switch(ctx)
	if err != nil && ctx.Err() != nil {
		return fmt.Errorf("%w; it was stopped after %v", err, c.SwitchTimeout)
	}
	return err
}

func (c *Cutover) disconnect(ctx context.Context) error {
	return errors.Join(c.From.do(ctx, "CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes"), c.From.do(ctx, "CLIENT", "KILL", "TYPE", "pubsub"))
}
