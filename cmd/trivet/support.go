package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/cmd/trivet/internal/support"
)

func supportCommand() *cobra.Command {
	c := &admin.Client{}
	output := ""
	cmd := &cobra.Command{
		Use: "support", Short: "Collect diagnostics for a bug report", Args: noArgs,
		Long: `Create an archive for a bug report. It contains each node's status, INFO, CONFIG
and metrics, and the output of "trivet doctor". It includes node names and
addresses, but no passwords, values, or names of users, keys or queues. Texts
that could contain one, such as queue-limits, are replaced by "(withheld)".

Attach the nodes' logs separately. Logs may contain user names and client
addresses.`,
		Example: `  trivet support
  kubectl exec trivet-0 -- /trivet support --output - > support.tar.gz`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			name := time.Now().UTC().Format("trivet-support-20060102T150405Z")
			bundle, err := support.Collect(cmd.Context(), c, readBuild().String())
			if err != nil {
				return err
			}
			if output == "-" {
				return bundle.WriteArchive(cmd.OutOrStdout(), name)
			}
			if info, err := os.Stat(output); output == "" || err == nil && info.IsDir() {
				output = filepath.Join(output, name+".tar.gz")
			}
			to, err := os.OpenFile(output, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
			if errors.Is(err, fs.ErrExist) {
				return fmt.Errorf("%s already exists; remove it, or choose another --output", output)
			}
			if err != nil {
				return err
			}
			if err := errors.Join(bundle.WriteArchive(to, name), to.Close()); err != nil {
				return err
			}
			_, err = fmt.Fprintln(cmd.OutOrStdout(), output)
			return err
		},
	}
	addConnectionFlags(cmd, c)
	cmd.Flags().StringVar(&output, "output", "", "file or directory to write to, or - for standard output (default: a timestamped name)")
	return cmd
}
