package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/cmd/trivet/internal/backupstore"
)

func backupCommand() *cobra.Command {
	c := &admin.Client{}
	output, keep := "", 0
	cmd := &cobra.Command{
		Use: "backup", Short: "Take a point-in-time backup of a running cluster",
		Long: `Take a consistent point-in-time backup while the cluster keeps serving clients.
If --output is a directory or ends with /, the backup gets a timestamped name
there, such as trivet-20261122T204100Z.backup. A file appears under its final
name only when it is complete. It replaces an older backup, but no other file.`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			to, err := backupstore.NewDestination(output, keep, cmd.OutOrStdout())
			if err != nil {
				return err
			}
			info, err := saveBackup(cmd.Context(), c, to)
			if err != nil {
				return err
			}
			summary := cmd.OutOrStdout()
			if output == "-" {
				summary = cmd.ErrOrStderr()
			}
			fmt.Fprintf(summary, "output  %s\nindex   %d\nkeys    %d\nbytes   %d\nsha256  %s\n",
				to.Name(), info.Index, info.Keys, info.Bytes, info.SHA256)
			return to.Prune(cmd.Context())
		},
	}
	addConnectionFlags(cmd, c)
	cmd.Flags().StringVar(&output, "output", "./", "where to write the backup: a file, a directory/, - for standard output, s3://bucket/key or s3://bucket/prefix/")
	cmd.Flags().IntVar(&keep, "keep", 0, "number of backups to keep; older ones are deleted after a successful backup; requires an --output that is a directory or ends with /; 0 keeps all (default 0)")
	return cmd
}

// saveBackup connects before it creates anything at the destination.
func saveBackup(ctx context.Context, c *admin.Client, to backupstore.Destination) (info admin.BackupInfo, err error) {
	download, err := c.Backup(ctx)
	if err != nil {
		return info, err
	}
	defer download.Close()
	estimate := func() int64 {
		s, _, _ := c.Status(ctx) // the user may only be allowed to take backups
		return s.Node.DataBytes
	}
	err = to.Save(ctx, estimate, func(w io.Writer) (err error) {
		info, err = download.CopyTo(w)
		return err
	})
	return info, err
}

func restoreCommand() *cobra.Command {
	c := &admin.Client{}
	force := false
	cmd := &cobra.Command{
		Use: "restore FILE | - | s3://bucket/key", Short: "Restore a backup into a running cluster",
		Long: `Restore a backup's keys, users, settings and functions to every node of a
running cluster. If the cluster already has keys, the restore is refused unless
you pass --force, which replaces all of them. Nothing changes until the whole
backup has been received and verified.`,
		Args: exactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			in, err := backupstore.Open(cmd.Context(), args[0], cmd.InOrStdin())
			if err != nil {
				return err
			}
			defer in.Close()
			index, keys, err := c.Restore(cmd.Context(), in, force)
			if err != nil && strings.Contains(err.Error(), "with FORCE") {
				return errors.New("there are keys already: restore into an empty cluster, or add --force to replace all of its data")
			}
			if err != nil {
				return err
			}
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "restored %s keys from a backup taken at index %s\n", keys, index)
			return err
		},
	}
	addConnectionFlags(cmd, c)
	cmd.Flags().BoolVar(&force, "force", false, "replace all existing data in the cluster (default false)")
	return cmd
}
