package main

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/cmd/trivet/internal/display"
	"github.com/trivetdb/trivet/cmd/trivet/internal/usage"
)

func topCommand() *cobra.Command {
	c, f := &admin.Client{}, &display.Format{}
	once, interval := false, 2*time.Second
	cmd := &cobra.Command{
		Use: "top", Short: "Show the live load of every node", Args: noArgs,
		Long: `Show the load of every node, refreshing until you press Ctrl-C.

OPS/S is client commands per second. BLOCKED is the number of clients waiting in
a blocking command such as BRPOP. MEMORY is the memory that the process uses,
and DATA is the size of keys and values, in memory or on disk. LAG is the number
of log entries that the node is behind.`,
		Example: `  trivet top --interval 5s
  trivet top --once -o json`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if interval <= 0 {
				return usage.Errorf("interval %v: use more than 0", interval)
			}
			out := cmd.OutOrStdout()
			if once {
				return printLoads(cmd.Context(), out, c, f)
			}
			for {
				next := &display.Frame{Out: out}
				if f.Encoding == display.AsTable {
					fmt.Fprintln(next, time.Now().Format(time.TimeOnly))
				}
				if err := printLoads(cmd.Context(), next, c, f); err != nil {
					fmt.Fprintln(next, err) // there may be a leader again soon
				}
				if cmd.Context().Err() != nil {
					return nil
				}
				next.Draw()
				select {
				case <-cmd.Context().Done():
					return nil
				case <-time.After(interval):
				}
			}
		},
	}
	addConnectionFlags(cmd, c)
	addFormatFlag(cmd, f)
	cmd.Flags().BoolVar(&once, "once", false, "print once and exit (default false)")
	cmd.Flags().DurationVar(&interval, "interval", interval, "time between refreshes")
	return cmd
}

func printLoads(ctx context.Context, out io.Writer, c *admin.Client, f *display.Format) error {
	loads, err := c.Loads(ctx)
	if err != nil {
		return err
	}
	shown := display.Table{Header: []string{"NODE", "ROLE", "OPS/S", "CLIENTS", "BLOCKED", "MEMORY", "DATA", "LAG"}}
	for _, l := range loads {
		if l.Error != "" {
			shown.Add(l.Name, l.Role, "-", "-", "-", "-", "-", "-")
			continue
		}
		shown.Add(l.Name, l.Role, l.Ops, l.Clients, l.Blocked, display.Bytes(float64(l.Memory)), display.Bytes(float64(l.Data)), l.Lag)
	}
	if err := f.Print(out, loads, shown); err != nil || f.Encoding != display.AsTable {
		return err
	}
	for _, l := range loads {
		if l.Error != "" {
			fmt.Fprintf(out, "%s is unreachable: %s\n", l.Name, l.Error)
		}
	}
	return nil
}
