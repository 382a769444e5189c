package main

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/trivetdb/trivet/cmd/trivet/internal/display"
)

func configCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "config",
		Short: "Print a configuration file with all settings and defaults",
		Long: `Print a configuration file for "trivet serve --config FILE". Every setting is
included, commented out, with its description and default value.`,
		Example: `  trivet config > /etc/trivet/trivet.yaml
  trivet serve --config /etc/trivet/trivet.yaml`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return writeConfig(cmd.OutOrStdout()) },
	}
}

// writeConfig writes the flags of serve as comments in YAML.
func writeConfig(out io.Writer) error {
	var b strings.Builder
	b.WriteString(`# Node configuration, for: trivet serve --config FILE
#
# Flags override environment variables (TRIVET_ON_FOLLOWER for on-follower), and
# variables override this file. CONFIG SET overrides them all, also after a
# restart, until you set the value "default". The values below are the defaults.
# Uncomment a line to change it. Put passwords in single quotes.
`)
	for _, g := range flagGroups(serveCommand()) {
		if g.heading == "Flags" {
			continue // --config
		}
		fmt.Fprintf(&b, "\n### %s\n", g.heading)
		g.flags.SortFlags = false
		g.flags.VisitAll(func(f *pflag.Flag) {
			fmt.Fprintf(&b, "\n# %s\n#%s: %s\n", strings.ReplaceAll(display.Wrap(f.Usage, 78), "\n", "\n# "), f.Name, cmp.Or(f.DefValue, "''"))
		})
	}
	_, err := io.WriteString(out, b.String())
	return err
}
