package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/trivetdb/trivet/cmd/trivet/internal/change"
	"github.com/trivetdb/trivet/cmd/trivet/internal/display"
	"github.com/trivetdb/trivet/cmd/trivet/internal/jobs"
	"github.com/trivetdb/trivet/cmd/trivet/internal/usage"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/queues"
)

// actionFlags are the flags of the commands that change a queue.
type actionFlags struct {
	queueFlags
	yes     bool
	all     bool
	limit   int64
	parents string
	data    string
	rate    int
	options func() change.Options
}

func addActionFlags(cmd *cobra.Command, f *actionFlags, action queues.Action) {
	addQueueFlags(cmd, &f.queueFlags)
	cmd.Flags().BoolVar(&f.yes, "yes", false, "do not ask for confirmation (default false)")
	f.options = addDryRunFlag(cmd)
	if action == queues.Retry {
		addResultsFlag(cmd, &f.queueFlags)
		cmd.Flags().StringVar(&f.data, "new-data", "", `new JSON data for one job, in the form that "trivet job" shows (default: unchanged)`)
		cmd.Flags().IntVar(&f.rate, "rate", 0, "retry at most this many jobs per second (default: no limit)")
	}
	if action == queues.Delete {
		cmd.Flags().StringVar(&f.parents, "parents", "", "what happens to BullMQ jobs that wait for a deleted child: delete or run "+
			"(default: run if jobs are named by ID; otherwise delete those in the same queue, and refuse if there are others)")
		completeChoices(cmd, "parents", "delete", "run")
	}
}

const selectionHelp = `

Name the jobs by ID or REF, or select them with --all, --search or --group. The
command counts them, asks for confirmation unless you pass --yes, and leaves
alone any job that arrives after the count. Each job changes atomically.
docs/queues.md lists the libraries that have this action.`

func retryCommand() *cobra.Command {
	f := &actionFlags{queueFlags: queueFlags{state: string(queues.Failed)}}
	return selectionCommand(f, queues.Retry, &cobra.Command{
		Use: "retry QUEUE [ID...]", Short: "Retry failed jobs",
		Long:    "Put failed jobs back into their queue. The jobs in KEY:dead go back to KEY." + selectionHelp,
		Example: "  trivet retry bull:mail 41 42\n  trivet retry bull:mail --search timeout\n  trivet retry bull:mail --all --rate 50",
	})
}

func releaseCommand() *cobra.Command {
	f := &actionFlags{queueFlags: queueFlags{state: string(queues.Running)}}
	cmd := selectionCommand(f, queues.Release, &cobra.Command{
		Use: "release QUEUE [ID...]", Short: "Return the running jobs of workers that are gone",
		Long: `Put running jobs back at the head of their queue, without using up an attempt.

Without IDs or --all, the command takes only the jobs whose worker counts as
gone. With them, it also takes jobs whose worker may be alive, and says so
before it asks. A live worker goes on, so its job can run twice.
"trivet peek --state running" shows what is known of each job's worker.`,
		Example: "  trivet release celery\n  trivet release bull:mail 42\n  trivet release huey.redis.app --all",
	})
	cmd.Flags().Lookup("all").Usage = "also release jobs whose worker may be alive (default false)"
	return cmd
}

func runNowCommand() *cobra.Command {
	f := &actionFlags{queueFlags: queueFlags{state: string(queues.Delayed)}}
	cmd := selectionCommand(f, queues.RunNow, &cobra.Command{
		Use: "run-now QUEUE [ID...]", Short: "Run delayed jobs without waiting for their time",
		Long: "Put scheduled jobs, or jobs that wait for a retry, into their queue." + selectionHelp + `

With --due it does the work of a library's scheduler in batches, for a scheduler
that cannot move all due jobs at once. That also works for huey.`,
		Example: "  trivet run-now bull:mail --all\n  trivet run-now huey.redis.app --due",
	})
	cmd.Flags().BoolVar(&f.filter.Due, "due", false, "only jobs whose time has come (default false)")
	return cmd
}

func deleteCommand() *cobra.Command {
	f := &actionFlags{}
	cmd := selectionCommand(f, queues.Delete, &cobra.Command{
		Use: "delete QUEUE [ID...]", Short: "Delete failed, delayed, waiting or running jobs",
		Long:    "Permanently delete jobs with their data and logs." + selectionHelp,
		Example: "  trivet delete bull:mail --all\n  trivet delete bull:mail 57 --state delayed",
	})
	addStateFlag(cmd, &f.queueFlags, queues.Failed, "which jobs to delete: failed, delayed, deferred, waiting or running")
	return cmd
}

// selectionCommand completes a command that acts on named or selected jobs.
func selectionCommand(f *actionFlags, action queues.Action, cmd *cobra.Command) *cobra.Command {
	cmd.Args = func(cmd *cobra.Command, args []string) error { return cobra.ExactArgs(max(len(args), 1))(cmd, args) }
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		r := queues.Request{
			Action: action, State: queues.State(f.state), IDs: args[1:], NewData: f.data, Rate: f.rate,
			All: f.all || f.filter != queues.Filter{}, Filter: f.filter, Limit: f.limit,
		}
		if action == queues.Release && len(r.IDs) == 0 {
			r.All, r.Abandoned = true, !f.all
		}
		// An empty variable in a script must not select all jobs.
		flags := cmd.Flags()
		switch {
		case r.Limit < 0 || r.All && r.Limit == 0 && given(flags, "count"):
			return usage.Errorf("count %d: use 1 or more, or leave out --count to act on all selected jobs", r.Limit)
		case action == queues.Retry && r.Rate < 1 && given(flags, "rate"):
			return usage.Errorf("rate %d: use 1 or more, or leave out --rate", r.Rate)
		case action == queues.Retry && r.NewData == "" && given(flags, "new-data"):
			return usage.Errorf("new-data is empty; give JSON, or leave out --new-data")
		case r.Data && !given(flags, "search"):
			return usage.Errorf("in-data says where to search, so it needs --search")
		case r.All && r.Search == "" && given(flags, "search"):
			return usage.Errorf("search is empty, which would match every job; give a text, or leave out --search")
		case r.All && r.Group == "" && given(flags, "group"):
			return usage.Errorf("group is empty, which would match every job; give a group, or leave out --group")
		case slices.Contains(r.IDs, ""):
			return usage.Errorf("the ID of a job cannot be empty")
		case len(r.IDs) > 0 && (r.All || r.Limit > 0):
			return usage.Errorf("IDs cannot be combined with --all, --search, --group or --count")
		case len(r.IDs) == 0 && !r.All:
			return usage.Errorf("name the jobs by ID, or select them with --all, --search or --group")
		}
		return f.act(cmd, args, r)
	}
	addActionFlags(cmd, f, action)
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
two, and is retried in its new queue. Jobs cannot move to another library. If TO
is not a known queue, the command asks before it creates one like FROM.`,
		Example: "  trivet move mail:dead mail --count 10",
		Args:    cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			if f.limit < 0 {
				return usage.Errorf("count %d: use 0 for all, or more", f.limit)
			}
			return f.act(cmd, args, queues.Request{Action: queues.Move, State: queues.Waiting, All: true, Limit: f.limit})
		},
	}
	addActionFlags(cmd, f, queues.Move)
	cmd.Flags().Int64Var(&f.limit, "count", 0, "number of jobs to move; 0 moves all that are in the queue now (default 0)")
	return cmd
}

// wholeQueueCommand completes a command whose request is always the same.
func wholeQueueCommand(r queues.Request, cmd *cobra.Command) *cobra.Command {
	f := &actionFlags{}
	cmd.Args = cobra.ExactArgs(1)
	cmd.RunE = func(cmd *cobra.Command, args []string) error { return f.act(cmd, args, r) }
	addActionFlags(cmd, f, r.Action)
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
		Long: `Pause a queue. Running jobs finish, and producers can still add jobs.
RQ can only pause all queues of a key prefix together.`,
	})
}

func resumeCommand() *cobra.Command {
	return wholeQueueCommand(queues.Request{Action: queues.Resume}, &cobra.Command{
		Use: "resume QUEUE", Short: "Let workers take a paused queue's jobs again",
		Long: `Resume a paused queue.`,
	})
}

// act carries out a request on the queue that args name. A move's destination follows it.
func (f *actionFlags) act(cmd *cobra.Command, args []string, r queues.Request) error {
	if r.Parents = queues.Parents(f.parents); r.Parents != "" && r.Parents != queues.DeleteParents && r.Parents != queues.RunParents {
		return usage.Errorf("parents %q: use delete or run", f.parents)
	}
	s, q, err := f.open(cmd.Context(), args[0])
	if err != nil {
		return change.Refuse(err)
	}
	defer s.Close()
	if r.Action == queues.Retry && slices.Contains(q.Actions[queues.Waiting], queues.Retry) {
		r.State = queues.Waiting
	}
	options := f.options()
	action := jobs.Action{Queue: q, Request: r, DryRun: options.DryRun, Out: options.Out, Err: options.Err, Terminal: display.IsTerminal(os.Stdin)}
	if !f.yes && !options.DryRun {
		action.Ask = func(question string) bool { return confirmed(cmd, question) }
	}
	return change.Run(cmd.Context(), options, func(ctx context.Context) (*change.Plan, error) {
		if r.Action == queues.Move {
			to, err := s.Destination(ctx, q, args[1])
			if err != nil {
				return nil, explain(actionHints, err)
			}
			action.Request.To = &to
		}
		if r.Action == queues.Retry && r.State == queues.Failed && q.Library == "celery" && !cmd.Flags().Changed("db") {
			if dbs, err := s.Namesakes(ctx, q); err != nil {
				return nil, err
			} else if len(dbs) > 0 {
				return nil, fmt.Errorf("databases %d and %d both have this queue, and the wrong worker would drop a task; name that of the broker with --db", q.DB, dbs[0])
			}
		}
		plan, err := s.Look(ctx, action)
		unsupported := errors.Is(err, queues.ErrUnsupported) && !slices.Contains(q.Actions[r.State], r.Action)
		if r.State == queues.Failed && r.Action == queues.Delete && !cmd.Flags().Changed("state") && (unsupported || errors.Is(err, queues.ErrNotFound)) {
			err = fmt.Errorf("%w; for a job in another state, add --state", err)
		}
		if r.Action == queues.Retry && unsupported && s.HasSetAside(ctx, q) {
			err = fmt.Errorf("%w; the jobs that trivet has set aside are in the queue %s:dead", err, q.Key)
		}
		if err != nil {
			return nil, explain(actionHints, err)
		}
		return plan, nil
	})
}

// actionHints name the flags that the messages of package queues cannot know.
var actionHints = strings.NewReplacer(spec.ErrorID("name-library").Text(), "use its key",
	spec.ErrorID("delete-parents").Text(), "add --parents delete", spec.ErrorID("run-parents").Text(), "add --parents run")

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
