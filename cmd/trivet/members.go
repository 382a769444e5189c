package main

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/cmd/trivet/internal/display"
	"github.com/trivetdb/trivet/cmd/trivet/internal/helmhook"
	"github.com/trivetdb/trivet/cmd/trivet/internal/usage"
)

func membersCommand() *cobra.Command {
	c := &admin.Client{}
	cmd := &cobra.Command{Use: "members", Short: "List and manage the cluster's members", Args: noArgs, RunE: showHelp}
	addConnectionFlags(cmd, c)
	cmd.AddCommand(
		trimCommand(c),
		scaleCheckCommand(c),
		removeCommand(c),
		listCommand(c),
		keepCommand(c),
		&cobra.Command{
			Use: "promote NAME", Short: "Promote a non-voting member to a voter",
			Args: cobra.ExactArgs(1), ValidArgsFunction: completeMember(c),
			RunE: func(cmd *cobra.Command, args []string) error { return printReply(cmd, c, "RAFT", "PROMOTE", args[0]) },
		},
	)
	return cmd
}

func listCommand(c *admin.Client) *cobra.Command {
	f := &display.Format{}
	cmd := &cobra.Command{
		Use: "list", Short: "List the members", Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			s, _, err := c.Status(cmd.Context())
			if err != nil {
				return err
			}
			return f.Print(cmd.OutOrStdout(), s.Members, membersTable(s.Members))
		},
	}
	addFormatFlag(cmd, f)
	addWideFlag(cmd, f)
	return cmd
}

func removeCommand(c *admin.Client) *cobra.Command {
	sure := false
	cmd := &cobra.Command{
		Use: "remove NAME", Short: "Remove a member from the cluster",
		Long: `Remove a member from the cluster. The request is refused if too few members
would remain for a quorum. If the member is the leader, or fewer than three
voters would remain, the command explains the consequences and requires --yes.

If the member is running, it disconnects its clients and stops serving. It does
not rejoin until it is restarted.`,
		Args: cobra.ExactArgs(1), ValidArgsFunction: completeMember(c),
		RunE: func(cmd *cobra.Command, args []string) error {
			reply, err := c.RemoveMember(cmd.Context(), args[0], sure)
			if err != nil {
				return err
			}
			_, err = fmt.Fprintln(cmd.OutOrStdout(), reply)
			return err
		},
	}
	cmd.Flags().BoolVar(&sure, "yes", false, "remove the member even if it is the leader or fewer than three voters would remain (default false)")
	return cmd
}

func keepCommand(c *admin.Client) *cobra.Command {
	return &cobra.Command{
		Use: "keep NAME", Short: "Choose whose data to keep when the replicas differ",
		Long: `Choose whose data to keep when the replicas differ and no copy has a majority.
The voter NAME becomes the leader. Every member whose data differs from it stops
serving, sets its data aside as evidence and gets a copy from NAME, one member
at a time. Members with the same data are left alone.

The command returns once NAME leads. Follow the rest with "trivet status".`,
		Args: cobra.ExactArgs(1), ValidArgsFunction: completeMember(c),
		RunE: func(cmd *cobra.Command, args []string) error { return printReply(cmd, c, "RAFT", "KEEP", args[0]) },
	}
}

func scaleCheckCommand(c *admin.Client) *cobra.Command {
	var timeout time.Duration
	cmd := &cobra.Command{
		Use:   "check NAME REPLICAS",
		Short: "Check whether a StatefulSet can be scaled down safely",
		Long: `Check whether the StatefulSet NAME can be scaled to REPLICAS in one step. That
stops every pod NAME-N with N >= REPLICAS at the same time. The check fails
unless a majority of the voters would still be running and reachable.

If no node answers, or members that would remain are unreachable, the command
retries until --timeout.`,
		Args: cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			replicas, err := parseReplicas(args[1])
			if err != nil {
				return usage.Wrap(err)
			}
			return helmhook.CheckScale(cmd.Context(), c, args[0], replicas, timeout)
		},
	}
	cmd.Flags().DurationVar(&timeout, "timeout", 20*time.Second, "how long to wait for unreachable members")
	return cmd
}

func trimCommand(c *admin.Client) *cobra.Command {
	var timeout time.Duration
	cmd := &cobra.Command{
		Use:   "trim NAME REPLICAS",
		Short: "Remove the members left over after a scale-down",
		Long: `Remove the members named NAME-N with N >= REPLICAS, whose pods go away when the
StatefulSet NAME is scaled down. The command waits for each member to stop, and
never removes one that is running. A removal is refused if too few members would
remain for a quorum.`,
		Args: cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			replicas, err := parseReplicas(args[1])
			if err != nil {
				return usage.Wrap(err)
			}
			ctx, cancel := context.WithTimeout(cmd.Context(), timeout)
			defer cancel()
			return helmhook.Trim(ctx, c, args[0], replicas, cmd.OutOrStdout())
		},
	}
	cmd.Flags().DurationVar(&timeout, "timeout", 2*time.Minute, "how long to wait for members to stop")
	return cmd
}

// parseReplicas rejects 0, which would remove all members.
func parseReplicas(s string) (int, error) {
	replicas, err := strconv.Atoi(s)
	if err != nil || replicas < 1 {
		return 0, fmt.Errorf("%q replicas: use 1 or more", s)
	}
	return replicas, nil
}

func transferCommand() *cobra.Command {
	c := &admin.Client{}
	cmd := &cobra.Command{
		Use: "transfer-leader [NAME]", Short: "Transfer leadership to another member",
		Long:              "Transfer leadership to the member NAME or, if no name is given, to the most up-to-date follower.",
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: completeMember(c),
		RunE: func(cmd *cobra.Command, args []string) error {
			words := []any{"RAFT", "TRANSFER"}
			for _, a := range args {
				words = append(words, a)
			}
			return printReply(cmd, c, words...)
		},
	}
	addConnectionFlags(cmd, c)
	return cmd
}

// completeMember completes the name of a member, if the cluster answers.
func completeMember(c *admin.Client) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
		var names []cobra.Completion
		if len(args) == 0 && resolveFlags(cmd, nil) == nil {
			s, _, _ := c.Status(cmd.Context())
			for _, m := range s.Members {
				names = append(names, m.Name)
			}
		}
		return names, cobra.ShellCompDirectiveNoFileComp
	}
}
