package main

import (
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/trivetdb/trivet/cmd/trivet/internal/usage"
	"github.com/trivetdb/trivet/node/backup"
)

func droppedCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "dropped", Short: "Export or delete a node's backup of writes that the cluster has lost",
		Long: `If the cluster has lost writes that a node knows were committed, that node keeps
its data as a backup in its data directory. "trivet status" names the file, and
fails until it is gone. Read it with "trivet restore".

These commands work on that file, so run them on the node's machine. They take
the place of cat and rm in a container without a shell.`,
		Args: noArgs, RunE: showHelp,
	}
	cmd.AddCommand(&cobra.Command{
		Use: "export FILE", Short: "Write the backup to standard output",
		Example: "  kubectl exec trivet-0 -- trivet dropped export FILE > dropped.backup",
		Args:    cobra.MatchAll(cobra.ExactArgs(1), namesDropped),
		RunE: func(cmd *cobra.Command, args []string) error {
			f, err := os.Open(args[0])
			if err != nil {
				return err
			}
			defer f.Close()
			_, err = io.Copy(cmd.OutOrStdout(), f)
			return err
		},
	}, &cobra.Command{
		Use: "delete FILE", Short: "Delete the backup, so that trivet status no longer reports it",
		Args: cobra.MatchAll(cobra.ExactArgs(1), namesDropped),
		RunE: func(_ *cobra.Command, args []string) error { return os.Remove(args[0]) },
	})
	return cmd
}

func namesDropped(_ *cobra.Command, args []string) error {
	if !backup.IsDropped(args[0]) {
		return usage.Errorf("%q is not a backup of dropped writes; use the path that trivet status shows, which ends in dropped-TIME.backup", args[0])
	}
	return nil
}
