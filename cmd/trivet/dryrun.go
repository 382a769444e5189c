package main

import (
	"github.com/spf13/cobra"

	"github.com/trivetdb/trivet/cmd/trivet/internal/change"
)

// addDryRunFlag gives a command --dry-run. The function that it returns is for use once the flags are parsed.
func addDryRunFlag(cmd *cobra.Command) func() change.Options {
	dryRun := cmd.Flags().Bool("dry-run", false, "print what would change and what would be lost, and change nothing (default false)")
	return func() change.Options {
		return change.Options{DryRun: *dryRun, Out: cmd.OutOrStdout(), Err: cmd.ErrOrStderr()}
	}
}
