package main

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/cmd/trivet/internal/display"
	"github.com/trivetdb/trivet/cmd/trivet/internal/doctor"
)

func doctorCommand() *cobra.Command {
	c, f := &admin.Client{}, &display.Format{}
	cmd := &cobra.Command{
		Use: "doctor", Short: "Check the cluster for problems and suggest fixes", Args: noArgs,
		Long: `Check the members, the network between them, disks, clocks, limits, backups,
certificates and versions for current or imminent problems. The thresholds are
the same as in the Prometheus alerts.

Run this command from a machine that can reach every node's Redis and HTTP
ports. Anything that cannot be checked is reported as a warning. The exit status
is 1 if a check fails, and 0 if there are only warnings.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			findings, err := doctor.Examine(cmd.Context(), c)
			if err != nil {
				return err
			}
			if err := doctor.Print(cmd.OutOrStdout(), *f, findings); err != nil {
				return err
			}
			if n := len(slices.DeleteFunc(findings, func(f doctor.Finding) bool { return f.State != doctor.Wrong })); n > 0 {
				return fmt.Errorf("%d of the checks failed; see above", n)
			}
			return nil
		},
	}
	addConnectionFlags(cmd, c)
	addFormatFlag(cmd, f)
	return cmd
}
