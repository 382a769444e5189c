package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/cmd/trivet/internal/display"
	"github.com/trivetdb/trivet/cmd/trivet/internal/jobs"
	"github.com/trivetdb/trivet/cmd/trivet/internal/usage"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/queues"
)

// queueFlags are the flags of the commands that work on one queue.
type queueFlags struct {
	client  admin.Client
	target  jobs.Target
	state   string // "" if the command has no such flag
	filter  queues.Filter
	results string // the database of Celery's results
}

func addQueueFlags(cmd *cobra.Command, f *queueFlags) {
	addConnectionFlags(cmd, &f.client)
	cmd.Flags().IntVar(&f.target.DB, "db", 0, "database that holds the queue (default 0)")
	cmd.Flags().StringVar(&f.target.Library, "library", "", "the queue's library, if several have a queue of that name (default: any)")
}

func addResultsFlag(cmd *cobra.Command, f *queueFlags) {
	cmd.Flags().StringVar(&f.results, "results-db", "", "`number` of the database in Celery's result_backend (default: that of the queue)")
}

func addStateFlag(cmd *cobra.Command, f *queueFlags, usual queues.State, help string) {
	cmd.Flags().StringVar(&f.state, "state", string(usual), help)
	completeChoices(cmd, "state", "waiting", "running", "delayed", "deferred", "failed", "completed")
}

func addFilterFlags(cmd *cobra.Command, f *queueFlags) {
	cmd.Flags().StringVar(&f.filter.Search, "search", "", "only jobs whose ID, name or error contains this text (default: all)")
	cmd.Flags().BoolVar(&f.filter.Data, "in-data", false, "let --search also look in the data and the result (default false)")
	cmd.Flags().StringVar(&f.filter.Group, "group", "", `only jobs in this group of "trivet failures" (default: all)`)
}

// open connects and finds the queue. The caller closes the session.
func (f *queueFlags) open(ctx context.Context, name string) (*jobs.Session, *queues.Queue, error) {
	if _, err := queues.ParseState(f.state); err != nil && f.state != "" {
		return nil, nil, usage.Wrap(err)
	}
	s, err := jobs.Connect(ctx, &f.client)
	if err != nil {
		return nil, nil, err
	}
	f.target.Name = name
	q, err := s.LookupState(ctx, f.target, queues.State(f.state))
	if err == nil && f.results != "" {
		db, wrong := strconv.Atoi(f.results)
		if err = q.UseResultsIn(db); wrong != nil {
			err = fmt.Errorf("results-db %q: use a number", f.results)
		}
	}
	if err != nil {
		s.Close()
		return nil, nil, explain(lookupHints, err)
	}
	return s, &q, nil
}

// onQueue returns a RunE that opens the queue of its first argument. The errors of do may quote
// users' text.
func (f *queueFlags) onQueue(do func(cmd *cobra.Command, args []string, s *jobs.Session, q *queues.Queue) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		s, q, err := f.open(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		defer s.Close()
		return display.EscapeError(do(cmd, args, s, q))
	}
}

func (f *queueFlags) hintAtResults(cmd *cobra.Command, q *queues.Queue) {
	if q.Library == "celery" && q.Uncounted(queues.State(f.state)) && f.results == "" {
		fmt.Fprintln(cmd.ErrOrStderr(), "Celery records such jobs only in its result_backend. If that is another database, add --results-db.")
	} else if q.Library == "huey" && q.Uncounted(queues.State(f.state)) {
		fmt.Fprintln(cmd.ErrOrStderr(), "huey records such jobs only with results=True, and until a client reads the result. Dead letters need acks=True.")
	} else if f.state == string(queues.Failed) && q.Library == "sidekiq" {
		fmt.Fprintln(cmd.ErrOrStderr(), "For jobs that Sidekiq will retry, add --state delayed.")
	}
}

// explain applies hints to an error, and makes it safe for a terminal.
func explain(hints *strings.Replacer, err error) error {
	return errors.New(display.Escape(hints.Replace(err.Error())))
}

// lookupHints name the flags that the messages of package queues cannot know.
var lookupHints = strings.NewReplacer(spec.ErrorID("name-library").Text(), "choose one with --library", spec.ErrorID("in-database").Text(), " with --db ")

func peekCommand() *cobra.Command {
	f, format := &queueFlags{}, &display.Format{}
	n, skip := 0, int64(0)
	cmd := &cobra.Command{
		Use: "peek QUEUE", Short: "Show the next jobs in a queue without removing them",
		Long: `Show the first jobs in a queue, starting with the one that runs next, or with
the newest failure. QUEUE is a name or key from "trivet queues", or the key of
any list or stream. A job without an ID can be named by its REF, which --wide
shows.`,
		Example: "  trivet peek bull:mail --state failed --search timeout",
		Args:    cobra.ExactArgs(1),
		PreRunE: func(*cobra.Command, []string) error {
			switch {
			case n < 1:
				return usage.Errorf("count %d: use 1 or more", n)
			case skip < 0:
				return usage.Errorf("skip %d: use 0 or more", skip)
			}
			return nil
		},
		RunE: f.onQueue(func(cmd *cobra.Command, _ []string, s *jobs.Session, q *queues.Queue) error {
			query, more := queues.Query{State: queues.State(f.state), Filter: f.filter, Offset: skip}, 0
			if f.filter != (queues.Filter{}) || q.Uncounted(query.State) { // --skip counts matching jobs
				query.Offset, more = 0, int(skip)
			}
			found, err := s.Jobs(cmd.Context(), q, query, n+more)
			if err != nil {
				return err
			}
			if len(found) == 0 && query.Group != "" {
				return jobs.NoSuchGroup(q, query.State, query.Group)
			}
			if len(found) == 0 && query.Search != "" && !query.Data && format.Encoding == display.AsTable {
				defer fmt.Fprintln(cmd.ErrOrStderr(), "To search the jobs' data too, add --in-data.")
			}
			if len(found) == 0 && query.Search != "" && !cmd.Flags().Changed("state") && format.Encoding == display.AsTable {
				defer fmt.Fprintln(cmd.ErrOrStderr(), "Only waiting jobs were searched. Choose others with --state.")
			}
			if len(found) == 0 {
				defer f.hintAtResults(cmd, q)
			}
			found = found[min(more, len(found)):]
			return format.Print(cmd.OutOrStdout(), found, jobsTable(found, format.Wide))
		}),
	}
	addQueueFlags(cmd, f)
	addFormatFlag(cmd, format)
	addWideFlag(cmd, format)
	addResultsFlag(cmd, f)
	addStateFlag(cmd, f, queues.Waiting, "which jobs to show: waiting, running, delayed, deferred, failed or completed")
	addFilterFlags(cmd, f)
	cmd.Flags().IntVar(&n, "count", 10, "number of jobs to show")
	cmd.Flags().Int64Var(&skip, "skip", 0, "number of jobs to leave out at the start (default 0)")
	return cmd
}

// errorWidth is how many characters of an error a table shows without --wide.
const errorWidth = 80

// jobsTable has columns for attempts and errors only if some job has failed.
func jobsTable(all []queues.Job, wide bool) display.Table {
	failures := slices.ContainsFunc(all, func(j queues.Job) bool { return j.Error != "" })
	rows := display.Table{Header: []string{"ID", "NAME", "TIME", "DATA", "REF"}, WideColumns: 1}
	if failures {
		rows.Header = []string{"ID", "NAME", "TIME", "ATTEMPTS", "ERROR", "DATA", "REF"}
	}
	running := len(all) > 0 && all[0].State == queues.Running
	if running {
		rows.Header = slices.Insert(rows.Header, 3, "WORKER")
	}
	for _, j := range all {
		at := j.At
		if j.State == queues.Failed {
			at = cmp.Or(j.FailedAt, at)
		}
		row := []any{orUnknown(j.ID), orUnknown(j.Name), clockTime(at)}
		if running {
			row = append(row, workerOf(j))
		}
		if failures {
			if !wide {
				j.Error = display.Shorten(j.Error, errorWidth)
			}
			row = append(row, j.Attempts, orUnknown(j.Error))
		}
		rows.Add(append(row, jobData(j), j.Ref)...)
	}
	return rows
}

// workerOf says what is known of the worker of a running job.
func workerOf(j queues.Job) string {
	if j.Abandoned {
		return "gone"
	}
	return "may be alive"
}

func jobData(j queues.Job) string {
	if len(j.Data) == 0 && j.Raw == "" && j.Ref == j.ID { // only its result is stored
		return unknown
	}
	if len(j.Data) == 0 {
		return strconv.QuoteToGraphic(j.Raw)
	}
	return string(j.Data)
}

func clockTime(seconds float64) string {
	if seconds <= 0 {
		return unknown
	}
	return time.UnixMilli(int64(seconds * 1000)).Format(time.DateTime)
}

func orUnknown(s string) string { return cmp.Or(s, unknown) }

func jobCommand() *cobra.Command {
	f, format := &queueFlags{}, &display.Format{}
	cmd := &cobra.Command{
		Use: "job QUEUE ID", Short: "Show one job with its result or error, stack trace and log",
		Long:    `Show all that is stored about a job. ID is an ID or a REF from "trivet peek".`,
		Example: "  trivet job bull:mail 42",
		Args:    cobra.ExactArgs(2),
		RunE: f.onQueue(func(cmd *cobra.Command, args []string, s *jobs.Session, q *queues.Queue) error {
			j, err := q.Job(cmd.Context(), s.Conn(), queues.State(f.state), args[1])
			switch {
			case err != nil:
				return err
			case format.Encoding == display.AsTable:
				return printJob(cmd.OutOrStdout(), j)
			}
			return format.Print(cmd.OutOrStdout(), j, display.Table{})
		}),
	}
	addQueueFlags(cmd, f)
	addFormatFlag(cmd, format)
	addResultsFlag(cmd, f)
	addStateFlag(cmd, f, "", "where to look: waiting, running, delayed, deferred, failed or completed (default: everywhere)")
	return cmd
}

func printJob(out io.Writer, j queues.Job) error {
	var b strings.Builder
	field := func(name, value string) {
		if value = strings.TrimRight(value, "\n"); value != "" && value != unknown {
			fmt.Fprintf(&b, "%-10s%s\n", name+":", strings.ReplaceAll(display.EscapeLines(value), "\n", "\n          "))
		}
	}
	field("ID", cmp.Or(j.ID, j.Ref))
	field("Name", j.Name)
	field("Queue", j.Queue)
	field("State", string(j.State))
	if j.State == queues.Running {
		field("Worker", workerOf(j))
	}
	field("Time", clockTime(j.At))
	field("Failed", clockTime(j.FailedAt))
	field("Finished", clockTime(j.FinishedAt))
	if j.Attempts > 0 {
		field("Attempts", strconv.FormatInt(j.Attempts, 10))
	}
	field("Data", jobData(j))
	field("Options", string(j.Options))
	field("Progress", string(j.Progress))
	field("Result", string(j.Result))
	field("Error", j.Error)
	field("Stack", j.Stack)
	field("Log", strings.Join(j.Log, "\n"))
	if j.Flow != nil {
		field("Parents", flowTree(j.Flow.Parents, 0, ""))
		field("Children", flowTree(j.Flow.Children, j.Flow.More, ""))
	}
	_, err := io.WriteString(out, b.String())
	return err
}

// flowTree draws jobs with their children, and says how many more there are.
func flowTree(all []queues.Relative, more int64, indent string) (tree string) {
	for i, r := range all {
		branch, below := "├─ ", "│  "
		if i == len(all)-1 && more == 0 {
			branch, below = "└─ ", "   "
		}
		tree += indent + branch + display.Escape(fmt.Sprintf("%s: %s %s in %s", cmp.Or(r.State, "gone"), r.Name, r.ID, orUnknown(r.Queue))) + "\n"
		tree += flowTree(r.Children, r.More, indent+below)
	}
	if more > 0 {
		tree += fmt.Sprintf("%s└─ %d more\n", indent, more)
	}
	return tree
}

func failuresCommand() *cobra.Command {
	f, format := &queueFlags{}, &display.Format{}
	cmd := &cobra.Command{
		Use: "failures QUEUE", Short: "Count a queue's failed jobs by error",
		Long: `Group failed jobs by the first line of their error, with # in place of numbers
and IDs. Pass a GROUP to --group of "trivet peek", "trivet retry" or "trivet
delete" to work on its jobs.`,
		Args: cobra.ExactArgs(1),
		RunE: f.onQueue(func(cmd *cobra.Command, _ []string, s *jobs.Session, q *queues.Queue) error {
			groups, err := s.Errors(cmd.Context(), q, queues.State(f.state))
			if err != nil {
				return err
			}
			if len(groups) == 0 {
				defer f.hintAtResults(cmd, q)
			}
			rows := display.Table{Header: []string{"JOBS", "GROUP", "LAST", "EXAMPLE", "ERROR"}}
			for _, g := range groups {
				rows.Add(g.Count, g.ID, clockTime(g.Example.FailedAt), orUnknown(g.Example.ID), orUnknown(g.Error))
			}
			return format.Print(cmd.OutOrStdout(), groups, rows)
		}),
	}
	addQueueFlags(cmd, f)
	addFormatFlag(cmd, format)
	addResultsFlag(cmd, f)
	addStateFlag(cmd, f, queues.Failed, "which jobs to group: failed, or delayed for those that wait for a retry")
	return cmd
}

func workersCommand() *cobra.Command {
	f, format := &queueFlags{}, &display.Format{}
	cmd := &cobra.Command{
		Use: "workers QUEUE", Short: "List the workers of a queue",
		Long: `List the workers of a queue of BullMQ, RQ, Sidekiq or asynq. BUSY counts the
jobs that a worker is running, from any queue. For huey and Celery, list the
connections that take the queue's jobs.`,
		Args: cobra.ExactArgs(1),
		RunE: f.onQueue(func(cmd *cobra.Command, _ []string, s *jobs.Session, q *queues.Queue) error {
			workers, err := q.ListWorkers(cmd.Context(), s.Conn())
			if err != nil {
				return err
			}
			rows := display.Table{Header: []string{"NAME", "HOST", "BUSY", "HEARTBEAT"}}
			for _, w := range workers {
				rows.Add(w.Name, orUnknown(w.Host), count(w.Busy), clockTime(w.Seen))
			}
			return format.Print(cmd.OutOrStdout(), workers, rows)
		}),
	}
	addQueueFlags(cmd, f)
	addFormatFlag(cmd, format)
	return cmd
}
