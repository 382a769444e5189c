package main

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/cmd/trivet/internal/backupstore"
	"github.com/trivetdb/trivet/cmd/trivet/internal/display"
	"github.com/trivetdb/trivet/cmd/trivet/internal/usage"
	"github.com/trivetdb/trivet/node/backup"
	"github.com/trivetdb/trivet/node/server"
)

func backupCommand() *cobra.Command {
	c := &admin.Client{}
	var archiving archiveFlags
	output, keep, format, reader, force := "", 0, "", "", false
	cmd := &cobra.Command{
		Use: "backup", Short: "Take a point-in-time backup of a running cluster",
		Long: `Take a consistent point-in-time backup while the cluster keeps serving clients.
If --output is a directory or ends with /, the backup gets a timestamped name
there, such as trivet-20261122T204100Z.backup. A file appears under its final
name only when it is complete. It replaces an older backup, but no other file.

With --format rdb it writes a file that Redis or Valkey opens. If that cannot
hold all data, such as delayed jobs, it lists them and fails, unless you add
--force. "trivet import" reads such a file, "trivet restore" does not.

With --follow it runs until it is stopped, and keeps an archive in the directory
--output, from which any second can be restored.`,
		Example: "  trivet backup --output /backups/ --keep 14\n  trivet backup --follow --output s3://bucket/archive/\n  trivet backup --verify s3://bucket/archive/",
		Args: func(cmd *cobra.Command, args []string) error {
			if archiving.verify && len(args) == 1 && !cmd.Flags().Changed("output") {
				return cmd.Flags().Set("output", args[0])
			}
			return noArgs(cmd, args)
		},
		RunE: func(cmd *cobra.Command, _ []string) error {
			if cmd.Flags().Changed("force") && !strings.EqualFold(format, "rdb") {
				return usage.Errorf("--force requires --format rdb")
			}
			if done, err := archiving.run(cmd, c, output); done {
				return err
			}
			to, err := backupstore.NewDestination(output, keep, cmd.OutOrStdout())
			if err != nil {
				return err
			}
			var request []string
			switch {
			case strings.EqualFold(format, "rdb") && strings.HasSuffix(to.Name(), ".backup"):
				return usage.Errorf("an RDB file needs a name that is not a backup's, such as --output dump.rdb")
			case strings.EqualFold(format, "rdb"):
				request = []string{"RDB", reader}
			case format != "trivet" && cmd.Flags().Changed("format"): // TRIVET_FORMAT is for the commands that list something
				return usage.Errorf("format %q: use trivet or rdb", format)
			}
			info, err := saveBackup(cmd.Context(), c, request, to, force)
			if err != nil {
				return err
			}
			summary := cmd.OutOrStdout()
			if output == "-" {
				summary = cmd.ErrOrStderr()
			}
			fmt.Fprintf(summary, "output  %s\nindex   %d\nkeys    %d\nbytes   %d\nsha256  %s\n",
				to.Name(), info.Index, info.Keys, info.Bytes, info.SHA256)
			if info.Lost != "" {
				fmt.Fprintln(cmd.ErrOrStderr(), "The file lacks", display.Escape(info.Lost))
			}
			if request == nil {
				s, _, _ := c.Status(cmd.Context()) // the user may only be allowed to take backups
				warnOfSmallDisk(s, info.Bytes, cmd.ErrOrStderr())
			}
			return to.Prune(cmd.Context(), cmd.ErrOrStderr())
		},
	}
	addConnectionFlags(cmd, c)
	archiving.add(cmd)
	cmd.Flags().StringVar(&output, "output", "./", "where to write the backup: a file, a directory/, - for standard output, s3://bucket/key or s3://bucket/prefix/")
	cmd.Flags().StringVar(&format, "format", "trivet", "file format: trivet or rdb")
	cmd.Flags().StringVar(&reader, "for", "redis-7.2", "oldest server that must open an RDB file: redis-7.2, redis-7.4, redis-8.8 or valkey-9")
	cmd.Flags().BoolVar(&force, "force", false, "write an RDB file although it lacks what Redis cannot hold (default false)")
	cmd.Flags().IntVar(&keep, "keep", 0, "number of backups to keep; older ones are deleted after a successful backup, except the last that has data; requires an --output that is a directory or ends with /; 0 keeps all (default 0)")
	return cmd
}

// emptyNode is the most disk space that a node without data takes, for its log and its reserve.
const emptyNode = 300 << 20

// warnOfSmallDisk says if the cluster's own volumes could not restore a backup of so many bytes.
func warnOfSmallDisk(s server.ClusterStatus, bytes int64, to io.Writer) {
	need := max(backup.FoundingSpace(bytes), bytes+emptyNode)
	for _, m := range s.Members {
		if m.Disk > 0 && int64(m.Disk) < need {
			fmt.Fprintf(to, "Warning: this backup may not fit into this cluster's volumes again. A restore needs volumes of %d MB, "+
				"and that of %s has %d MB.\n", need>>20, display.Escape(m.Name), m.Disk>>20)
			return
		}
	}
}

// saveBackup connects before it creates anything at the destination. It keeps an incomplete file only if forced.
func saveBackup(ctx context.Context, c *admin.Client, format []string, to backupstore.Destination, force bool) (info admin.BackupInfo, err error) {
	download, err := c.Backup(ctx, format...)
	if err != nil {
		return info, err
	}
	defer download.Close()
	estimate := func() int64 {
		s, _, _ := c.Status(ctx) // the user may only be allowed to take backups
		return s.Node.DataBytes
	}
	ready := download.KeepAlive() // the store may be unavailable at first
	defer ready()
	err = to.Save(ctx, estimate, func(w io.Writer) (err error) {
		ready()
		info, err = download.CopyTo(w)
		if err == nil && info.Lost != "" && !force {
			return fmt.Errorf("an RDB file cannot hold all data. It would lack %s\nTake a backup in trivet's format, or add --force to leave that out", display.Escape(info.Lost))
		}
		return err
	})
	return info, err
}
