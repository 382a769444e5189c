package main

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/cmd/trivet/internal/display"
	"github.com/trivetdb/trivet/cmd/trivet/internal/jobs"
	"github.com/trivetdb/trivet/cmd/trivet/internal/usage"
	"github.com/trivetdb/trivet/node/queues"
)

// addQueueFlags adds the flags of the commands that work on one queue.
func addQueueFlags(cmd *cobra.Command, c *admin.Client, db *int) {
	addConnectionFlags(cmd, c)
	cmd.Flags().IntVar(db, "db", 0, "database that holds the queue (default 0)")
}

func peekCommand() *cobra.Command {
	c, f := &admin.Client{}, &display.Format{}
	db, state, n := 0, "", 0
	cmd := &cobra.Command{
		Use: "peek QUEUE", Short: "Show the next jobs in a queue without removing them",
		Long: `Show the first jobs in a queue, starting with the one that runs next. QUEUE is a
name or key from "trivet queues", or the key of any list or stream.`,
		Args: exactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			s, err := queues.ParseState(state)
			if n < 1 {
				err = errors.Join(err, fmt.Errorf("count %d: use 1 or more", n))
			}
			if err != nil {
				return usage.Wrap(err)
			}
			q, err := jobs.Open(cmd.Context(), c, db, args[0])
			if err != nil {
				return err
			}
			defer q.Close()
			first, err := q.Peek(cmd.Context(), s, n)
			if err != nil {
				return err
			}
			return f.Print(cmd.OutOrStdout(), first, jobsTable(first))
		},
	}
	addQueueFlags(cmd, c, &db)
	addFormatFlag(cmd, f)
	cmd.Flags().StringVar(&state, "state", string(queues.Waiting), "which jobs to show: waiting, running, delayed or failed")
	completeChoices(cmd, "state", "waiting", "running", "delayed", "failed")
	cmd.Flags().IntVar(&n, "count", 10, "number of jobs to show")
	return cmd
}

func jobsTable(all []queues.Job) display.Table {
	rows := display.Table{Header: []string{"ID", "NAME", "TIME", "DATA"}}
	for _, j := range all {
		at, data := unknown, string(j.Data)
		if j.At > 0 {
			at = time.UnixMilli(int64(j.At * 1000)).Format(time.DateTime)
		}
		if data == "" {
			data = strconv.QuoteToGraphic(j.Raw)
		}
		if j.Error != "" {
			data += " " + j.Error
		}
		rows.Add(orUnknown(j.ID), orUnknown(j.Name), at, data)
	}
	return rows
}

func orUnknown(s string) string {
	if s == "" {
		return unknown
	}
	return s
}

func moveCommand() *cobra.Command {
	c, db, n := &admin.Client{}, 0, 0
	cmd := &cobra.Command{
		Use: "move FROM TO", Short: "Move jobs from one queue to another",
		Long: `Move jobs from the front of one list or stream to the end of another, for
example to retry the jobs in a dead-letter queue. Each job moves atomically, so
it is always in exactly one of the two queues.`,
		Example: "  trivet move mail:dead mail --count 10",
		Args:    exactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			if n < 0 {
				return usage.Errorf("count %d: use 0 for all, or more", n)
			}
			ctx := cmd.Context()
			from, err := jobs.OpenEditable(ctx, c, db, args[0])
			if err != nil {
				return err
			}
			defer from.Close()
			to, err := jobs.OpenEditable(ctx, c, db, args[1])
			if err != nil {
				return err
			}
			defer to.Close()
			done, err := from.MoveTo(ctx, to, n)
			fmt.Fprintf(cmd.OutOrStdout(), "moved %d jobs from %s to %s\n", done, from.Key, to.Key)
			return err
		},
	}
	addQueueFlags(cmd, c, &db)
	cmd.Flags().IntVar(&n, "count", 0, "number of jobs to move; 0 moves all that are in the queue now (default 0)")
	return cmd
}

func purgeCommand() *cobra.Command {
	c, db, sure := &admin.Client{}, 0, false
	cmd := &cobra.Command{
		Use: "purge QUEUE", Short: "Delete all waiting jobs in a queue",
		Long: `Permanently delete all waiting jobs in a list or stream. The command asks for
confirmation unless you pass --yes. A stream keeps its consumer groups.`,
		Args: exactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx := cmd.Context()
			q, err := jobs.OpenEditable(ctx, c, db, args[0])
			if err != nil {
				return err
			}
			defer q.Close()
			if !sure && !confirmed(cmd, fmt.Sprintf("Delete %s jobs of %s permanently?", count(q.Waiting), q.Key)) {
				return errors.New("nothing was deleted: answer yes, or give --yes")
			}
			n, err := q.Purge(ctx)
			if err != nil {
				return err
			}
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "deleted %d jobs of %s\n", n, q.Key)
			return err
		},
	}
	addQueueFlags(cmd, c, &db)
	cmd.Flags().BoolVar(&sure, "yes", false, "do not ask for confirmation (default false)")
	return cmd
}

// confirmed asks a question on the terminal. Without a terminal, the answer is no.
func confirmed(cmd *cobra.Command, question string) bool {
	if !display.IsTerminal(os.Stdin) {
		return false
	}
	fmt.Fprint(cmd.ErrOrStderr(), question+" [yes/no] ")
	answer, _ := bufio.NewReader(cmd.InOrStdin()).ReadString('\n')
	return strings.EqualFold(strings.TrimSpace(answer), "yes")
}
