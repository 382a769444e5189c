package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/trivetdb/trivet/cmd/trivet/internal/display"
)

// headingKey is the annotation of a flag that names its heading in the help.
const headingKey = "heading"

// addFlags adds flags that the help lists under a heading of their own.
func addFlags(to *pflag.FlagSet, heading string, flags *pflag.FlagSet) {
	flags.VisitAll(func(f *pflag.Flag) {
		f.Annotations = map[string][]string{headingKey: {heading}}
		to.AddFlag(f)
	})
}

// showHelp runs a command that has only subcommands.
func showHelp(cmd *cobra.Command, _ []string) error { return cmd.Help() }

// printHelp prints all that --help says of a command.
func printHelp(cmd *cobra.Command, _ []string) {
	about := cmp.Or(cmd.Long, cmd.Short)
	fmt.Fprintf(cmd.OutOrStdout(), "%s\n\n%s", display.WrapParagraphs(about, display.Width()), cmd.UsageString())
}

// printUsage prints what follows the description in the help of a command. Unlike cobra's it
// lists flags in groups and fits the terminal.
func printUsage(cmd *cobra.Command) error {
	out := cmd.OutOrStderr()
	line := cmd.UseLine()
	if cmd.HasAvailableSubCommands() {
		line = cmd.CommandPath() + " COMMAND [flags]"
	}
	fmt.Fprintf(out, "Usage:\n  %s\n", line)
	if cmd.HasExample() {
		fmt.Fprintf(out, "\nExamples:\n%s\n", cmd.Example)
	}
	if cmd.HasAvailableSubCommands() {
		groups := cmd.Groups()
		if len(groups) == 0 {
			groups = []*cobra.Group{{Title: "Commands:"}}
		}
		for _, g := range groups {
			fmt.Fprintf(out, "\n%s\n", g.Title)
			for _, c := range cmd.Commands() {
				if c.GroupID == g.ID && (c.IsAvailableCommand() || c.Name() == "help") {
					fmt.Fprintf(out, "  %-*s  %s\n", c.NamePadding(), c.Name(), c.Short)
				}
			}
		}
	}
	for _, g := range flagGroups(cmd) {
		// pflag shows this for each switch.
		flags := strings.ReplaceAll(g.flags.FlagUsagesWrapped(display.Width()), "[=true|false]", "             ")
		fmt.Fprintf(out, "\n%s:\n%s", g.heading, flags)
	}
	if cmd.HasAvailableSubCommands() {
		fmt.Fprintf(out, "\nRun \"%s COMMAND --help\" for more about a command.\n", cmd.CommandPath())
	}
	return nil
}

type flagGroup struct {
	heading string
	flags   *pflag.FlagSet
}

// flagGroups returns the flags of a command by their headings, its own first.
func flagGroups(cmd *cobra.Command) []flagGroup {
	groups := []flagGroup{{"Flags", &pflag.FlagSet{}}}
	add := func(f *pflag.Flag) {
		heading := cmp.Or(strings.Join(f.Annotations[headingKey], ""), groups[0].heading)
		i := slices.IndexFunc(groups, func(g flagGroup) bool { return g.heading == heading })
		if i < 0 {
			i, groups = len(groups), append(groups, flagGroup{heading, &pflag.FlagSet{}})
		}
		groups[i].flags.AddFlag(plainFlag(f))
	}
	cmd.LocalFlags().VisitAll(add)
	cmd.InheritedFlags().VisitAll(add)
	return groups
}

// completeChoices makes shells complete a flag with a fixed set of values.
func completeChoices(cmd *cobra.Command, flag string, values ...string) {
	if err := cmd.RegisterFlagCompletionFunc(flag, cobra.FixedCompletions(values, cobra.ShellCompDirectiveNoFileComp)); err != nil {
		panic(err) // no such flag
	}
}
