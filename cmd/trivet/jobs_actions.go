package main

import (
	"bufio"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/trivetdb/trivet/cmd/trivet/internal/display"
	"github.com/trivetdb/trivet/cmd/trivet/internal/jobs"
	"github.com/trivetdb/trivet/cmd/trivet/internal/usage"
	"github.com/trivetdb/trivet/node/queues"
)

// actionFlags are the flags of the commands that change a queue.
type actionFlags struct {
	queueFlags
	yes   bool
	all   bool
	limit int64
}

func addActionFlags(cmd *cobra.Command, f *actionFlags) {
	addQueueFlags(cmd, &f.queueFlags)
	cmd.Flags().BoolVar(&f.yes, "yes", false, "do not ask for confirmation (default false)")
}

const selectionHelp = `

Name the jobs by ID or REF, or select them with --all, --search or --group. The
command counts them, asks for confirmation unless you pass --yes, and leaves
alone any job that arrives after the count. Each job changes atomically. It
works for BullMQ, RQ, Sidekiq, asynq and leases.`

func retryCommand() *cobra.Command {
	f := &actionFlags{queueFlags: queueFlags{state: string(queues.Failed)}}
	return selectionCommand(f, queues.Retry, &cobra.Command{
		Use: "retry QUEUE [ID...]", Short: "Retry failed jobs",
		Long:    "Put failed jobs back into their queue." + selectionHelp,
		Example: "  trivet retry bull:mail 41 42\n  trivet retry bull:mail --search timeout",
	})
}

func runNowCommand() *cobra.Command {
	f := &actionFlags{queueFlags: queueFlags{state: string(queues.Delayed)}}
	return selectionCommand(f, queues.RunNow, &cobra.Command{
		Use: "run-now QUEUE [ID...]", Short: "Run delayed jobs without waiting for their time",
		Long:    "Put scheduled jobs, or jobs that wait for a retry, into their queue." + selectionHelp,
		Example: "  trivet run-now bull:mail --all",
	})
}

func deleteCommand() *cobra.Command {
	f := &actionFlags{}
	cmd := selectionCommand(f, queues.Delete, &cobra.Command{
		Use: "delete QUEUE [ID...]", Short: "Delete failed, delayed or waiting jobs",
		Long:    "Permanently delete jobs with their data and logs." + selectionHelp,
		Example: "  trivet delete bull:mail --all\n  trivet delete bull:mail 57 --state delayed",
	})
	addStateFlag(cmd, &f.queueFlags, queues.Failed, "which jobs to delete: failed, delayed or waiting")
	return cmd
}

// selectionCommand completes a command that acts on named or selected jobs.
func selectionCommand(f *actionFlags, action queues.Action, cmd *cobra.Command) *cobra.Command {
	cmd.Args = func(cmd *cobra.Command, args []string) error { return exactArgs(max(len(args), 1))(cmd, args) }
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		r := queues.Request{
			Action: action, State: queues.State(f.state), IDs: args[1:],
			All: f.all || f.filter != queues.Filter{}, Filter: f.filter, Limit: f.limit,
		}
		switch {
		case r.Limit < 0:
			return usage.Errorf("count %d: use 0 for all, or more", r.Limit)
		case len(r.IDs) > 0 && (r.All || r.Limit > 0):
			return usage.Errorf("IDs cannot be combined with --all, --search, --group or --count")
		case len(r.IDs) == 0 && !r.All:
			return usage.Errorf("name the jobs by ID, or select them with --all, --search or --group")
		}
		return f.withQueue(cmd, args[0], func(s *jobs.Session, q *queues.Queue) error { return f.act(cmd, s, q, r) })
	}
	addActionFlags(cmd, f)
	addFilterFlags(cmd, &f.queueFlags)
	cmd.Flags().BoolVar(&f.all, "all", false, "select all jobs (default false)")
	cmd.Flags().Int64Var(&f.limit, "count", 0, `act only on this many selected jobs, the first that "trivet peek" shows (default: all)`)
	return cmd
}

func moveCommand() *cobra.Command {
	f := &actionFlags{}
	cmd := &cobra.Command{
		Use: "move FROM TO", Short: "Move jobs from one queue to another",
		Long: `Move the first waiting jobs, those that "trivet peek" shows, to the end of
another queue. Each job moves atomically, so it is always in exactly one of the
two. If TO is not a known queue, the command asks before it creates the key.`,
		Example: "  trivet move mail:dead mail --count 10",
		Args:    exactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			if f.limit < 0 {
				return usage.Errorf("count %d: use 0 for all, or more", f.limit)
			}
			return f.withQueue(cmd, args[0], func(s *jobs.Session, q *queues.Queue) error {
				to, err := s.Destination(cmd.Context(), q, args[1])
				if err != nil {
					return errors.New(strings.Replace(err.Error(), "name the library too", "use its key", 1))
				}
				return f.act(cmd, s, q, queues.Request{Action: queues.Move, State: queues.Waiting, All: true, Limit: f.limit, To: &to})
			})
		},
	}
	addActionFlags(cmd, f)
	cmd.Flags().Int64Var(&f.limit, "count", 0, "number of jobs to move; 0 moves all that are in the queue now (default 0)")
	return cmd
}

// wholeQueueCommand completes a command whose request is always the same.
func wholeQueueCommand(r queues.Request, cmd *cobra.Command) *cobra.Command {
	f := &actionFlags{}
	cmd.Args = exactArgs(1)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return f.withQueue(cmd, args[0], func(s *jobs.Session, q *queues.Queue) error { return f.act(cmd, s, q, r) })
	}
	addActionFlags(cmd, f)
	return cmd
}

func purgeCommand() *cobra.Command {
	return wholeQueueCommand(queues.Request{Action: queues.Delete, State: queues.Waiting, All: true}, &cobra.Command{
		Use: "purge QUEUE", Short: "Delete all waiting jobs in a queue",
		Long: `Permanently delete the jobs that are waiting in a queue. The command counts them,
asks for confirmation unless you pass --yes, and deletes no others. A stream
keeps its consumer groups, and the entries that are running or done.`,
	})
}

func pauseCommand() *cobra.Command {
	return wholeQueueCommand(queues.Request{Action: queues.Pause}, &cobra.Command{
		Use: "pause QUEUE", Short: "Stop workers from taking a queue's jobs",
		Long: `Pause a queue of BullMQ, RQ or asynq. Running jobs finish, and producers can
still add jobs. RQ can only pause all queues of a database together.`,
	})
}

func resumeCommand() *cobra.Command {
	return wholeQueueCommand(queues.Request{Action: queues.Resume}, &cobra.Command{
		Use: "resume QUEUE", Short: "Let workers take a paused queue's jobs again",
		Long: `Resume a paused queue of BullMQ, RQ or asynq.`,
	})
}

// act counts the jobs of a request, asks, carries it out, and reports the result.
func (f *actionFlags) act(cmd *cobra.Command, s *jobs.Session, q *queues.Queue, r queues.Request) error {
	plan, err := q.Plan(cmd.Context(), s.Conn(), r)
	if err != nil {
		return err
	}
	if len(plan.Missing) > 0 {
		return fmt.Errorf("nothing was changed: %s has no %s job %s", q.Name, r.State, strings.Join(plan.Missing, ", "))
	}
	if plan.Count == 0 && r.Group != "" {
		return noSuchGroup(q, r.State, r.Group)
	}
	// A move between known queues loses nothing, and scripts rely on it not asking.
	asks := (plan.Count > 0 || !r.All) && (r.Action != queues.Move || plan.Creates)
	question := strings.TrimSpace(plan.Warning + " " + plan.Question)
	switch {
	case asks && !f.yes && !confirmed(cmd, display.Escape(question)):
		return fmt.Errorf("nothing was %s: answer yes, or give --yes. %s", pastTense[r.Action], question)
	case asks && f.yes && plan.Warning != "":
		fmt.Fprintln(cmd.ErrOrStderr(), display.Escape(plan.Warning))
	}
	reported := time.Now()
	progress, err := s.Execute(cmd.Context(), plan, func(p queues.Progress) {
		if time.Since(reported) >= progressInterval {
			reported = time.Now()
			fmt.Fprintf(cmd.ErrOrStderr(), "%s %d of %d jobs\n", pastTense[r.Action], p.Done, plan.Count)
		}
	})
	if err == nil || progress.Done > 0 {
		fmt.Fprintln(cmd.OutOrStdout(), display.Escape(summary(q, r, progress)))
	}
	if err != nil || len(progress.Refused) == 0 {
		return err
	}
	var reasons []string
	for _, reason := range slices.Sorted(maps.Keys(progress.Refused)) {
		reasons = append(reasons, fmt.Sprintf("%d because %s", progress.Refused[reason], reason))
	}
	return fmt.Errorf("some jobs were not %s: %s", pastTense[r.Action], strings.Join(reasons, "; "))
}

const progressInterval = 5 * time.Second

var pastTense = map[queues.Action]string{
	queues.Retry: "retried", queues.Delete: "deleted", queues.RunNow: "queued",
	queues.Move: "moved", queues.Pause: "paused", queues.Resume: "resumed",
}

func summary(q *queues.Queue, r queues.Request, p queues.Progress) string {
	var line string
	switch {
	case r.Action == queues.Pause || r.Action == queues.Resume:
		return pastTense[r.Action] + " " + q.Name
	case r.Action == queues.Move:
		line = fmt.Sprintf("moved %d jobs from %s to %s", p.Done, q.Key, r.To.Key)
	case r.State == queues.Waiting && q.Whole():
		line = fmt.Sprintf("deleted %d jobs of %s", p.Done, q.Key)
	default:
		line = fmt.Sprintf("%s %d %s jobs of %s", pastTense[r.Action], p.Done, r.State, q.Name)
	}
	if p.Gone > 0 {
		line += fmt.Sprintf("; %d others were no longer %s", p.Gone, r.State)
	}
	return line
}

// confirmed asks a question on the terminal. Without a terminal, the answer is no.
func confirmed(cmd *cobra.Command, question string) bool {
	if !display.IsTerminal(os.Stdin) {
		return false
	}
	fmt.Fprint(cmd.ErrOrStderr(), question+" [yes/no] ")
	answers := make(chan string, 1)
	go func() {
		answer, _ := bufio.NewReader(cmd.InOrStdin()).ReadString('\n')
		answers <- answer
	}()
	select {
	case answer := <-answers:
		return strings.EqualFold(strings.TrimSpace(answer), "yes")
	case <-cmd.Context().Done(): // Ctrl-C
		fmt.Fprintln(cmd.ErrOrStderr())
		return false
	}
}
