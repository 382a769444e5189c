package main

import (
	"github.com/spf13/cobra"

	"github.com/trivetdb/trivet/cmd/trivet/internal/usage"
	"github.com/trivetdb/trivet/fsm/acl"
)

// addUsersFlags adds the choice of whether to take the users of a source, such as "the backup".
func addUsersFlags(cmd *cobra.Command, source string) (choice func() (acl.Import, error)) {
	take := cmd.Flags().Bool("users", false, "replace the cluster's users with those of "+source+"; a configured password stays (default false)")
	skip := cmd.Flags().Bool("skip-users", false, "keep the cluster's users even if it needs no password and "+source+" does (default false)")
	return func() (acl.Import, error) {
		switch {
		case *take && *skip:
			return 0, usage.Errorf("use either --users or --skip-users")
		case *take:
			return acl.ImportAll, nil
		case *skip:
			return acl.ImportNone, nil
		}
		return acl.ImportUnasked, nil
	}
}
