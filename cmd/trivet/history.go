package main

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/trivetdb/trivet/cmd/trivet/internal/display"
	"github.com/trivetdb/trivet/cmd/trivet/internal/jobs"
	"github.com/trivetdb/trivet/node/queues"
)

func historyCommand() *cobra.Command {
	f, format := &queueFlags{}, &display.Format{}
	cmd := &cobra.Command{
		Use: "history QUEUE", Short: "Chart a queue's counts and rates over the last hour",
		Long: `Chart a queue's last hour, as sampled by the node that you connect to. Each bar
is the highest value of two minutes, and a dot means that there is no sample.
-o json prints all samples.`,
		Example: "  trivet history bull:mail",
		Args:    cobra.ExactArgs(1),
		RunE: f.onQueue(func(cmd *cobra.Command, _ []string, s *jobs.Session, q *queues.Queue) error {
			h, err := q.History(cmd.Context(), s.Conn().Do)
			if err != nil {
				return err
			}
			if len(h.Times) == 0 {
				return fmt.Errorf("this node has no history of %s that you may read; a new queue's history starts within a few minutes", q.Name)
			}
			return format.Print(cmd.OutOrStdout(), h, historyTable(h))
		}),
	}
	addQueueFlags(cmd, f)
	addFormatFlag(cmd, format)
	return cmd
}

func historyTable(h queues.History) display.Table {
	rows := display.Table{Header: []string{"SERIES", "LATEST", "MIN", "MAX", "LAST HOUR"}}
	number := func(v float64) string { return strconv.FormatFloat(v, 'f', -1, 64) }
	for _, series := range []struct {
		name   string
		values []*float64
	}{{"waiting", h.Waiting}, {"running", h.Running}, {"delayed", h.Delayed}, {"failed", h.Failed}, {"in/s", h.In}, {"out/s", h.Out}} {
		var known []float64
		for _, v := range series.values {
			if v != nil {
				known = append(known, *v)
			}
		}
		if len(known) > 0 && len(series.values) == len(h.Times) {
			peak := slices.Max(known)
			rows.Add(series.name, number(known[len(known)-1]), number(slices.Min(known)), number(peak), sparkline(h.Times, series.values, peak))
		}
	}
	return rows
}

// sparkline draws the hour that ends at the last sample. Only zero gets the lowest bar.
func sparkline(times []int64, values []*float64, peak float64) string {
	const width = 30
	const barSeconds = int64(time.Hour/time.Second) / width
	bars, line := []rune("▁▂▃▄▅▆▇█"), slices.Repeat([]rune{'.'}, width)
	for i, v := range values {
		column := width - 1 - (times[len(times)-1]-times[i])/barSeconds
		if v == nil || column < 0 || column >= width {
			continue
		}
		height := 0
		if *v > 0 {
			height = int(math.Ceil(*v / peak * float64(len(bars)-1)))
		}
		line[column] = max(line[column], bars[height]) // the dot and the bars are in Unicode order
	}
	return string(line)
}
