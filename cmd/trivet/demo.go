package main

import (
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/trivetdb/trivet/cmd/trivet/internal/demo"
	"github.com/trivetdb/trivet/cmd/trivet/internal/input"
	"github.com/trivetdb/trivet/cmd/trivet/internal/usage"
	"github.com/trivetdb/trivet/node"
)

// maxBasePort leaves room for the five ports of each node.
const maxBasePort = 65536 - 3*5

func demoCommand() *cobra.Command {
	cfg := demo.Config{StopTimeout: node.CloseTime + 5*time.Second}
	modes := []string{node.Auto, node.Redirect, node.Forward}
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "Try out a three-node cluster on this machine",
		Long: `Run three nodes as separate processes on loopback until you press Ctrl-C. Redis
clients use ports 6379-6381 and classic clients 31337-31339, or the next free
ports. Kill the leader to watch a failover: the demo restarts it after five
seconds, and it catches up. With --jobs, sample queues in BullMQ's layout keep
busy, and some of their jobs fail or are delayed.`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cfg.OnFollower = input.Choice(cfg.OnFollower, modes...)
			if !slices.Contains(modes, cfg.OnFollower) {
				return usage.Errorf("on-follower %q: use auto, redirect or forward", cfg.OnFollower)
			}
			if cmd.Flags().Changed("base-port") && (cfg.BasePort < 1 || cfg.BasePort > maxBasePort) {
				return usage.Errorf("base-port %d: use 1 to %d", cfg.BasePort, maxBasePort)
			}
			cfg.Out = cmd.OutOrStdout()
			return demo.Run(cmd.Context(), cfg)
		},
	}
	cmd.Flags().StringVar(&cfg.DataDir, "data", "", "data directory (default: a temporary directory, removed on exit)")
	cmd.Flags().StringVar(&cfg.OnFollower, "on-follower", node.Auto, "how followers handle writes: auto, redirect or forward")
	cmd.Flags().IntVar(&cfg.BasePort, "base-port", 0, "use the 15 free ports from this one on, the first three for Redis clients (default: the usual ports)")
	cmd.Flags().BoolVar(&cfg.Jobs, "jobs", false, "keep sample queues busy (default false)")
	completeChoices(cmd, "on-follower", modes...)
	return cmd
}
