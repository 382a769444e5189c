package replication

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/task"
)

// FollowerConfig is what a Follower needs.
type FollowerConfig struct {
	Node
	// Changed is signalled when the link's session changes.
	Changed <-chan struct{}
	// Credentials completes those of the link from the node's flags.
	Credentials func(fsm.Link) (Credentials, error)
	// Restore loads a backup on all nodes; how is the last argument of LOAD|END.
	Restore func(ctx context.Context, backup io.ReadSeeker, how string) error
	Keys    func() int // that the cluster has
}

// A Follower keeps the link to the cluster's primary, while this node leads.
type Follower struct{ cfg FollowerConfig }

// NewFollower returns a Follower that does nothing before Run.
func NewFollower(cfg FollowerConfig) *Follower { return &Follower{cfg} }

// The pause before the next connection doubles from minRetry to maxRetry.
const (
	minRetry = 50 * time.Millisecond
	maxRetry = 2 * time.Second
)

// Run does the work of one term, until ctx ends.
func (f *Follower) Run(ctx context.Context) {
	retry := minRetry
	var tries attempts
	for ctx.Err() == nil {
		if l := f.cfg.Replica.Link(); l.Addr != "" && l.State != fsm.LinkStopped {
			if f.follow(ctx, &tries) {
				retry = minRetry
			}
			if task.Sleep(ctx, retry) == nil {
				retry = min(2*retry, maxRetry)
			}
			continue
		}
		_ = task.Wait(ctx, f.cfg.Changed) // the loop ends with ctx
	}
}

// attempts is what one session passes on to the next.
type attempts struct {
	session     int64
	failedSyncs int // in a row
}

// follow runs one session, and reports whether it got as far as the stream. If full syncs keep failing, it
// then waits, unless an operator changes the link.
func (f *Follower) follow(parent context.Context, tries *attempts) (streamed bool) {
	ctx, cancel := context.WithCancelCause(parent)
	defer cancel(nil)
	v, err := f.cfg.Replica.Do(ctx, "LINK|OPEN")
	if err != nil || v.IsError() {
		return false
	}
	s := &session{FollowerConfig: &f.cfg, number: v.Int}
	if _, err := f.cfg.Replica.CatchUp(ctx, false); err != nil {
		return false
	}
	if tries.session++; tries.session != s.number { // an operator has changed the link
		*tries = attempts{session: s.number}
	}
	var watching sync.WaitGroup
	watching.Go(func() { cancel(s.awaitEnd(ctx)) })
	if err = s.run(ctx); ctx.Err() == nil && !errors.Is(err, errStale) {
		pause, err := tries.after(s, err)
		s.report(ctx, err)
		_ = task.Sleep(ctx, pause)
	}
	cancel(nil)
	watching.Wait()
	return !s.streamed.IsZero()
}

// after returns the pause that follows a session, and adds it to the error that has ended that.
func (a *attempts) after(s *session, err error) (time.Duration, error) {
	if !s.streamed.IsZero() && time.Since(s.streamed) >= lasting {
		a.failedSyncs = 0
		return 0, err
	}
	if !s.offer.full && !s.synced || errors.As(err, new(stop)) {
		return 0, err
	}
	a.failedSyncs++
	pause := syncPause(a.failedSyncs)
	if pause == 0 {
		return 0, err
	}
	advice := "see the primary's log"
	if !s.offer.trivet {
		advice = "if Redis's log mentions output buffer limits, raise its client-output-buffer-limit for replicas"
	}
	return pause, fmt.Errorf("%w; %d full syncs in a row have failed, and the next begins after %v: %s", err, a.failedSyncs, pause, advice)
}
