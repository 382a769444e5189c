package main

import (
	"cmp"
	"errors"

	"github.com/spf13/cobra"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/cmd/trivet/internal/display"
)

func checkCommand() *cobra.Command {
	c, f := &admin.Client{}, &display.Format{}
	cmd := &cobra.Command{
		Use:   "check",
		Short: "Test writes and reads through each address",
		Long: `Write a key through each address in --addr, then read every key back through
each address with linearizable reads. Writes follow redirects to the leader. The
keys start with trivet:check: and expire after a minute. A write fails if the
cluster is full and refuses producers.`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			results, err := c.Check(cmd.Context())
			if results == nil {
				return err
			}
			shown := display.Table{Header: []string{"ADDRESS", "WRITE", "READS", "WRITTEN BY"}}
			for _, r := range results {
				shown.Add(r.Address, r.Write, r.Reads, cmp.Or(r.WrittenBy, "-"))
			}
			return errors.Join(err, f.Print(cmd.OutOrStdout(), results, shown))
		},
	}
	addConnectionFlags(cmd, c)
	addFormatFlag(cmd, f)
	return cmd
}
