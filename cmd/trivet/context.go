package main

import (
	"cmp"
	"errors"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/cmd/trivet/internal/display"
	"github.com/trivetdb/trivet/cmd/trivet/internal/input"
	"github.com/trivetdb/trivet/cmd/trivet/internal/usage"
)

func contextCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "context", Short: "Manage saved connection settings", Args: noArgs, RunE: showHelp,
		Long: `A context is a named set of connection settings, so that you do not have to
repeat the flags. Contexts are stored in trivet/config.yaml under your
configuration directory, such as ~/.config.

Commands use the current context unless you set --context, TRIVET_CONTEXT or
--addr.`,
		Example: `  trivet context add prod --addr a:6379,b:6379 --user ops --password-file ~/.prod
  trivet context use prod
  trivet status
  trivet status --context staging`,
	}
	for _, c := range []*cobra.Command{addContext(), listContexts(), useContext(), removeContext()} {
		c.PersistentPreRunE = func(*cobra.Command, []string) error { return nil } // the current context must not matter
		cmd.AddCommand(c)
	}
	return cmd
}

func addContext() *cobra.Command {
	cmd := &cobra.Command{
		Use: "add NAME", Short: "Add or replace a context; the first one becomes current", Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if !cmd.Flags().Changed("addr") {
				return usage.Errorf("give the addresses of the cluster's nodes with --addr")
			}
			if err := resolveTarget(cmd, func(flag string) int { return commandLineRank(cmd.Flags(), flag) }); err != nil {
				return usage.Wrap(err)
			}
			c, err := readContexts()
			if err != nil {
				return err
			}
			if c.Contexts[args[0]], err = valuesOf(cmd.Flags()); err != nil {
				return err
			}
			c.Current = cmp.Or(c.Current, args[0])
			return c.write()
		},
	}
	addConnectionFlags(cmd, &admin.Client{})
	return cmd
}

// commandLineRank is settings.rank for a new context, which stores flags and ignores variables.
func commandLineRank(flags *pflag.FlagSet, name string) int {
	if flags.Changed(name) {
		return 1
	}
	return 0
}

// valuesOf returns the values of the flags that were given. Files are named from the root, so
// that the context works from everywhere.
func valuesOf(flags *pflag.FlagSet) (map[string]yaml.Node, error) {
	values := map[string]yaml.Node{}
	var errs []error
	flags.Visit(func(f *pflag.Flag) {
		if f.Name == "context" {
			return
		}
		var value any = f.Value.String()
		switch f.Name {
		case "addr":
			value = f.Value.(pflag.SliceValue).GetSlice()
		case "tls":
			value = f.Value.String() == "true"
		case "password-file", "cacert", "cert", "key":
			path, err := filepath.Abs(f.Value.String())
			errs = append(errs, err)
			value = path
		}
		var n yaml.Node
		errs = append(errs, n.Encode(value))
		values[f.Name] = n
	})
	return values, errors.Join(errs...)
}

func listContexts() *cobra.Command {
	f := &display.Format{}
	cmd := &cobra.Command{
		Use: "list", Short: "List the contexts, without their passwords", Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := readContexts()
			if err != nil {
				return err
			}
			type entry struct {
				Name    string   `json:"name"`
				Current bool     `json:"current"`
				Addr    []string `json:"addr"`
				User    string   `json:"user,omitempty"`
				TLS     bool     `json:"tls"`
			}
			all := []entry{}
			shown := display.Table{Header: []string{"NAME", "CURRENT", "ADDRESSES", "USER", "TLS"}}
			for _, name := range slices.Sorted(maps.Keys(c.Contexts)) {
				client := describeContext(c, name)
				all = append(all, entry{name, name == c.Current, client.Addresses, client.User, client.TLS})
				shown.Add(name, display.YesNo(name == c.Current), strings.Join(client.Addresses, ","), client.User, display.YesNo(client.TLS))
			}
			return f.Print(cmd.OutOrStdout(), all, shown)
		},
	}
	addFormatFlag(cmd, f)
	return cmd
}

// describeContext returns a context's settings for the list. It ignores errors, which show when
// the context is used.
func describeContext(c contexts, name string) *admin.Client {
	client, cmd := &admin.Client{}, &cobra.Command{}
	addConnectionFlags(cmd, client)
	from, _ := c.find(name)
	cmd.PersistentFlags().VisitAll(func(f *pflag.Flag) {
		if value, ok := from.values[f.Name]; ok {
			acceptSpellings(f)
			setFrom(f, value)
		}
	})
	t, err := input.ParseTarget(client.Addresses)
	if err != nil {
		t.Addresses = []string{input.Redact(strings.Join(client.Addresses, ","))}
	}
	client.Addresses, client.TLS = t.Addresses, client.TLS || t.TLS
	if client.User == "" && t.Password != "" { // a user alone may be a misplaced password
		client.User = t.User
	}
	return client
}

func useContext() *cobra.Command {
	return changeContext("use NAME", "Set the current context", func(c *contexts, name string) { c.Current = name })
}

func removeContext() *cobra.Command {
	return changeContext("remove NAME", "Remove a context", func(c *contexts, name string) {
		delete(c.Contexts, name)
		if c.Current == name {
			c.Current = ""
		}
	})
}

// changeContext returns a command that changes the file of contexts, and takes the name of one.
func changeContext(use, short string, change func(c *contexts, name string)) *cobra.Command {
	return &cobra.Command{
		Use: use, Short: short, Args: cobra.ExactArgs(1), ValidArgsFunction: completeContext,
		RunE: func(_ *cobra.Command, args []string) error {
			c, err := readContexts()
			if err != nil {
				return err
			}
			if _, err := c.find(args[0]); err != nil {
				return err
			}
			change(&c, args[0])
			return c.write()
		},
	}
}

// completeContext completes the name of a context.
func completeContext(_ *cobra.Command, args []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
	c, _ := readContexts()
	return slices.Sorted(maps.Keys(c.Contexts)), cobra.ShellCompDirectiveNoFileComp
}
