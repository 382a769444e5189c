package main

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/cmd/trivet/internal/bench"
	"github.com/trivetdb/trivet/cmd/trivet/internal/display"
	"github.com/trivetdb/trivet/cmd/trivet/internal/usage"
)

func benchCommand() *cobra.Command {
	c, f, cfg := &admin.Client{}, &display.Format{}, bench.Config{}
	cmd := &cobra.Command{
		Use: "bench", Short: "Run a short benchmark against a cluster", Args: noArgs,
		Long: `Benchmark SET, GET, LPUSH and BRPOP, one after another. Each client waits for a
reply before it sends the next command, as a typical application does; there is
no pipelining. Writes are replicated before they are acknowledged.

Clients are spread across the addresses in --addr. If a node redirects writes,
its clients use the leader instead. The keys start with trivet:bench: and are
deleted at the end, even after Ctrl-C.

The benchmark slows down other work on the cluster.`,
		Example: `  trivet bench --addr a:6379,b:6379,c:6379 --clients 100 --duration 10s`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if cfg.Clients < 1 || cfg.Clients > 10000 || cfg.Size < 1 || cfg.Size > 1<<20 || cfg.Duration <= 0 {
				return usage.Errorf("use 1 to 10000 clients, 1 to 1048576 bytes, and a duration above 0")
			}
			b, err := bench.Connect(cmd.Context(), c, cfg)
			if err != nil {
				return err
			}
			fmt.Fprintf(cmd.ErrOrStderr(), "%d clients, %d bytes, %v for each command, through %s\n",
				cfg.Clients, cfg.Size, cfg.Duration, strings.Join(b.Addresses(), ", "))
			results, err := b.Run(cmd.Context())
			shown := display.Table{Header: []string{"COMMAND", "OPS/S", "P50", "P95", "P99", "P99.9", "MAX", "COUNT"}}
			for _, r := range results {
				shown.Add(r.Command, int(r.Rate), r.P50, r.P95, r.P99, r.P999, r.Max, r.Count)
			}
			return errors.Join(f.Print(cmd.OutOrStdout(), results, shown), err)
		},
	}
	addConnectionFlags(cmd, c)
	addFormatFlag(cmd, f)
	cmd.Flags().IntVar(&cfg.Clients, "clients", 50, "number of concurrent clients")
	cmd.Flags().IntVar(&cfg.Size, "size", 100, "size of each value in bytes")
	size := cmd.Flags().Lookup("size")
	size.Value = spelledValue{size.Value, func(s string) (string, error) { return canonicalSize(s), nil }}
	cmd.Flags().DurationVar(&cfg.Duration, "duration", 3*time.Second, "how long to benchmark each command")
	return cmd
}
