package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/cmd/trivet/internal/display"
	"github.com/trivetdb/trivet/cmd/trivet/internal/jobs"
	"github.com/trivetdb/trivet/node/queues"
)

func queuesCommand() *cobra.Command {
	c, f, query := &admin.Client{}, &display.Format{}, queues.ListQuery{}
	var db int
	cmd := &cobra.Command{
		Use: "queues", Short: "List job queues, and other lists and streams",
		Long: `List the queues of huey, RQ, Celery, Sidekiq, BullMQ, Bull, bee-queue, asynq,
dramatiq, arq, SAQ, streaQ, taskiq and Laravel, which are recognized by their
keys, along with other lists and streams.

IN/S and OUT/S are the jobs added and taken per second, averaged over the last
minute. OLDEST is how long the first waiting job has been in the queue, or a
delayed one is overdue. DRAIN estimates when the queue will be empty, if it is
shrinking. SIZE is that of the jobs in all states, and an estimate if each job
has its own key. STATUS says whether the queue is paused or read-only, how much
of its limit it has reached, and how many running jobs are abandoned: their
worker is gone, and "trivet release" returns them.`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			s, err := jobs.Connect(cmd.Context(), c)
			if err != nil {
				return err
			}
			defer s.Close()
			if cmd.Flags().Changed("db") { // TRIVET_DB is set for other commands
				query.DB = &db
			}
			all, err := s.List(cmd.Context(), query)
			if err != nil {
				return err
			}
			if all.Next != "" {
				defer fmt.Fprintln(cmd.ErrOrStderr(), "For the next page, add --cursor", all.Next)
			}
			if all.Cut != "" {
				defer fmt.Fprintln(cmd.ErrOrStderr(), all.Cut)
			}
			return f.Print(cmd.OutOrStdout(), all.Queues, queuesTable(all.Queues))
		},
	}
	addConnectionFlags(cmd, c)
	addFormatFlag(cmd, f)
	addWideFlag(cmd, f)
	cmd.Flags().IntVar(&query.Count, "count", 0, "list at most this many queues (default: 2500, the most)")
	cmd.Flags().StringVar(&query.Cursor, "cursor", "", "go on where the previous page has ended (default: the first page)")
	cmd.Flags().StringVar(&query.Search, "search", "", "list only queues whose library or name contains each of these words (default: all)")
	cmd.Flags().IntVar(&db, "db", 0, "list only the queues of this database (default: all)")
	return cmd
}

func queuesTable(all []queues.Queue) display.Table {
	rows := display.Table{WideColumns: 2, Header: []string{
		"LIBRARY", "QUEUE", "WAITING", "RUNNING", "DELAYED", "FAILED", "IN/S", "OUT/S", "OLDEST", "DRAIN", "WORKERS", "SIZE", "STATUS", "DB", "KEY",
	}}
	if slices.ContainsFunc(all, func(q queues.Queue) bool { return q.DB != 0 }) {
		rows.WideColumns = 1 // other commands need the database
	}
	for _, q := range all {
		rows.Add(q.Library, q.Name, count(q.Waiting), count(q.Running), count(q.Delayed), count(q.Failed),
			rate(q.In), rate(q.Out), age(q.Oldest), age(q.Drain), count(q.Workers), queueSize(q), queueStatus(q), q.DB, strconv.QuoteToGraphic(q.Key))
	}
	return rows
}

func queueSize(q queues.Queue) string {
	if q.Bytes == nil {
		return unknown
	}
	return display.Bytes(float64(*q.Bytes))
}

func queueStatus(q queues.Queue) string {
	var words []string
	if q.Paused != nil && *q.Paused {
		words = append(words, "paused")
	}
	if q.Abandoned != nil && *q.Abandoned > 0 {
		words = append(words, fmt.Sprintf("%d-abandoned", *q.Abandoned))
	}
	if q.Limit != nil {
		words = append(words, fmt.Sprintf("%.0f%%-full", 100*q.Limit.Used))
	}
	if q.ReadOnly != "" {
		words = append(words, "read-only")
	}
	return orUnknown(strings.Join(words, ","))
}

// unknown stands for a number that there is not.
const unknown = "-"

func count(n *int64) string {
	if n == nil {
		return unknown
	}
	return strconv.FormatInt(*n, 10)
}

func rate(f *float64) string {
	if f == nil {
		return unknown
	}
	return strconv.FormatFloat(*f, 'f', 1, 64)
}

func age(seconds *float64) string {
	if seconds == nil || *seconds == 0 {
		return unknown
	}
	return time.Duration(*seconds * float64(time.Second)).Round(time.Second).String()
}
