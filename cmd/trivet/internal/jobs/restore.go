package jobs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/cmd/trivet/internal/change"
	"github.com/trivetdb/trivet/cmd/trivet/internal/display"
	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/queues"
)

// A Restore brings queues or keys back into a running cluster.
type Restore struct {
	queues.Restore
	Client *admin.Client
	DryRun bool
	Ask    func(question string) bool // nil if the operator has agreed already
	Out    io.Writer

	Period   bool     // Then also has the jobs that arrived later
	Shadowed []string // except for these
}

// Databases is how many a cluster has.
const Databases = fsm.Databases

// restoreTries outlast a failover, a second apart.
const restoreTries = 30

// CheckCluster returns an error unless the cluster takes writes.
func (r *Restore) CheckCluster(ctx context.Context) error {
	s, err := Connect(ctx, r.Client)
	if err != nil {
		return err
	}
	defer s.Close()
	found, objection, err := s.inspect(ctx, &queues.Queue{DB: r.DB}, nil)
	if found.isRedis() {
		return fmt.Errorf("%v: name a trivet with --addr", found)
	}
	return cmp.Or(err, objection)
}

// Execute shows the plan, asks, and carries it out. It fails if there are conflicts or incomplete flows, after it has restored the rest.
func (r *Restore) Execute(ctx context.Context) error {
	plan, err := r.patiently(ctx, r.Plan)
	if err != nil {
		return change.Refuse(err)
	}
	fmt.Fprintf(r.Out, "For database %d at %s:\n", r.DB, display.Escape(strings.Join(r.Client.Addresses, ",")))
	added, conflicts := r.print(plan, "to add")
	switch {
	case !slices.ContainsFunc(plan, func(n *queues.RestoreCount) bool { return describe(n, "") != "" }):
		return change.Refuse(fmt.Errorf("database %d had no such jobs or keys then; check --db, --queue or --match, or try another moment or a period", r.DB))
	case added == 0:
		fmt.Fprintln(r.Out, "There is nothing to add.", failedJobs)
		r.Incomplete = nil
		return errors.Join(conflicts, r.printIncomplete())
	}
	later := "Jobs that were added since then stay, but come back only with --until if they are gone."
	if r.Period {
		later = "A job that one of them had added, such as the next in a chain, is restored with its old arguments and also added again."
	}
	fmt.Fprintln(r.Out, "Jobs that have finished or moved to another queue since then will run again, unless they have expired.", later)
	if slices.ContainsFunc(plan, func(n *queues.RestoreCount) bool { return n.Present+n.Added[queues.Failed] > 0 }) {
		fmt.Fprintln(r.Out, failedJobs)
	}
	incomplete := r.printIncomplete()
	if slices.ContainsFunc(plan, func(n *queues.RestoreCount) bool { return n.Added[queues.Running] > 0 }) {
		fmt.Fprintln(r.Out, "Warning: a running job, which includes delayed ones of Celery and dramatiq, runs twice if a worker still holds it. To avoid that, restart the workers first.")
	}
	if r.Chords > 0 && slices.ContainsFunc(plan, func(n *queues.RestoreCount) bool { return strings.HasSuffix(n.Queue, "(huey)") }) {
		fmt.Fprintln(r.Out, "Warning: this adds parts of chords. Let running tasks finish first: huey counts a part twice if it is still running, and then calls back too early.")
	}
	r.warnOfLimits(plan)
	if r.DryRun {
		fmt.Fprintln(r.Out, "This was a dry run. Nothing was changed.")
		return errors.Join(conflicts, incomplete)
	}
	if r.Ask != nil && !r.Ask("Restore them?") {
		return change.Refuse(errors.New("the restore is not confirmed: answer yes, or add --yes"))
	}
	if r.Ask != nil { // jobs may have come back meanwhile
		if _, err := r.patiently(ctx, r.Plan); err != nil {
			return change.Refuse(err)
		}
	}
	done, err := r.patiently(ctx, r.Run)
	if _, conflicts = r.print(done, "added"); err != nil && r.Again {
		return fmt.Errorf("%w\nThe restore is incomplete. Repeat it with --again; jobs that finish before that will run once more", err)
	} else if err != nil {
		return fmt.Errorf("%w\nThe restore is incomplete. Run it again for the same moment to add the rest", err)
	}
	return errors.Join(conflicts, incomplete)
}

func (r *Restore) warnOfLimits(plan []*queues.RestoreCount) {
	for _, n := range plan {
		jobs := float64(n.Added[queues.Waiting] + n.Added[queues.Running])
		if l := n.Limit; l != nil && jobs > 0 && (l.MaxBytes > 0 || l.MaxJobs > 0 && l.Used+jobs/float64(l.MaxJobs) > 1) {
			fmt.Fprintf(r.Out, "Warning: %s may reach its limit, which stops the restore and its producers. Raise it first with trivet limit.\n", display.Escape(n.Queue))
		}
	}
}

const failedJobs = "Failed jobs stay in, or return to, their library's list of failures: run them with trivet retry."

// printIncomplete returns an error if there is anything to print.
func (r *Restore) printIncomplete() error {
	warn := func(kind string, all []string) error {
		if len(all) == 0 {
			return nil
		}
		for _, text := range all[:min(len(all), 10)] {
			fmt.Fprintf(r.Out, "Warning: %s.\n", display.Escape(text))
		}
		return fmt.Errorf("%s: %d; see the warnings above", kind, len(all))
	}
	return errors.Join(warn("incomplete chords or flows", r.Incomplete), warn("reused IDs", r.Shadowed))
}

// passes reports whether an error may end by itself.
func passes(err error) bool {
	if !errors.As(err, new(redis.Error)) {
		return err != nil && !errors.Is(err, queues.ErrNotFound) && !errors.Is(err, queues.ErrInvalid) && !errors.Is(err, queues.ErrUnsupported)
	}
	code, _, _ := strings.Cut(err.Error(), " ")
	return slices.Contains([]string{"TRYAGAIN", "LOADING", "CLUSTERDOWN", "MOVED", "READONLY"}, code)
}

type restorePass func(context.Context, queues.Conn) ([]*queues.RestoreCount, error)

// patiently repeats a pass through a failover.
func (r *Restore) patiently(ctx context.Context, run restorePass) ([]*queues.RestoreCount, error) {
	counts, err := r.pass(ctx, run)
	for try := 1; try < restoreTries && passes(err) && ctx.Err() == nil; try++ {
		time.Sleep(time.Second)
		counts, err = r.pass(ctx, run)
	}
	return counts, err
}

func (r *Restore) pass(ctx context.Context, run restorePass) ([]*queues.RestoreCount, error) {
	s, err := Connect(ctx, r.Client)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	return run(ctx, s.Conn())
}

// print returns how much is added, and an error if anything is left out.
func (r *Restore) print(counts []*queues.RestoreCount, verb string) (added int64, err error) {
	var conflicts, hollow int64
	for _, n := range counts {
		if text := describe(n, verb); text != "" || len(r.Queues) > 0 {
			fmt.Fprintf(r.Out, "%s: %s\n", display.Escape(cmp.Or(n.Queue, "other keys and their members")), cmp.Or(text, "no jobs "+verb))
		}
		for _, example := range n.Examples {
			fmt.Fprintln(r.Out, "  conflict:", display.Escape(example))
		}
		for _, some := range n.Added {
			added += some
		}
		conflicts, hollow = conflicts+n.Conflicts, hollow+n.Hollow
	}
	if hollow > 0 {
		err = fmt.Errorf("%d left out because their data had expired or were deleted already; run this again for an earlier moment", hollow)
	}
	if conflicts > 0 {
		err = errors.Join(err, fmt.Errorf("%d left out because of conflicts; run this again once the newer jobs or keys are gone. Do not rename or delete the key of a job that has yet to run", conflicts))
	}
	return added, err
}

func describe(n *queues.RestoreCount, verb string) string {
	var states, all []string
	for _, s := range []queues.State{"", queues.Waiting, queues.Running, queues.Delayed, queues.Deferred, queues.Failed, queues.Completed} {
		if n.Added[s] > 0 {
			states = append(states, strings.TrimSpace(fmt.Sprint(n.Added[s], " ", s)))
		}
	}
	if len(states) > 0 {
		all = append(all, strings.Join(states, ", ")+" "+verb)
	}
	note := func(count int64, text string) {
		if count > 0 {
			all = append(all, fmt.Sprint(count, " ", text))
		}
	}
	note(n.Renamed, "of them with a new ID")
	note(n.Present, "there already")
	note(n.Before, "gone since an earlier restore (--again adds them once more)")
	note(n.Expired, "expired since")
	note(n.Hollow, "without data")
	note(n.Conflicts, "in conflict")
	return strings.Join(all, "; ")
}
