package main

import (
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/trivetdb/trivet/cmd/trivet/internal/display"
	"github.com/trivetdb/trivet/cmd/trivet/internal/jobs"
	"github.com/trivetdb/trivet/node/queues"
)

func schedulersCommand() *cobra.Command {
	f, format := &queueFlags{}, &display.Format{}
	cmd := &cobra.Command{
		Use: "schedulers QUEUE", Short: "List the schedulers that add a queue's recurring jobs",
		Long: `List up to 1000 job schedulers of BullMQ, repeatable jobs of Bull, or jobs of a
running "rq cron".`,
		Args: cobra.ExactArgs(1),
		RunE: f.onQueue(func(cmd *cobra.Command, _ []string, s *jobs.Session, q *queues.Queue) error {
			all, err := q.Schedulers(cmd.Context(), s.Conn())
			if err != nil {
				return err
			}
			rows := display.Table{Header: []string{"ID", "JOB", "CRON", "EVERY", "NEXT"}}
			for _, s := range all {
				every := unknown
				if s.Every > 0 {
					every = time.Duration(s.Every * float64(time.Second)).String()
				}
				rows.Add(s.ID, orUnknown(s.Job), orUnknown(strings.TrimSpace(s.Cron+" "+s.Zone)), every, clockTime(s.Next))
			}
			return format.Print(cmd.OutOrStdout(), all, rows)
		}),
	}
	addQueueFlags(cmd, f)
	addFormatFlag(cmd, format)
	return cmd
}
