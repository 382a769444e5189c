package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/agnivade/levenshtein"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/trivetdb/trivet/cmd/trivet/internal/input"
	"github.com/trivetdb/trivet/cmd/trivet/internal/usage"
)

// noArgs is cobra.NoArgs with a usage error that suggests a subcommand or a flag.
func noArgs(cmd *cobra.Command, args []string) error {
	switch {
	case len(args) == 0:
		return nil
	case cmd.HasSubCommands():
		return usage.Errorf("%w%s", cobra.NoArgs(cmd, args), suggest(cmd, args[0], ""))
	case slices.ContainsFunc(secretFlags, cmd.Flags().Changed):
		return usage.Errorf("unexpected argument, which is not shown because it may be part of a secret: put a secret with spaces in quotes%s", misplaced(cmd.Flags(), args[0]))
	}
	return usage.Errorf("unexpected argument %q%s", args[0], misplaced(cmd.Flags(), args[0]))
}

// misplaced names the flag that an argument was probably meant for, or returns "".
func misplaced(flags *pflag.FlagSet, arg string) string {
	advice := ""
	if _, ok := input.Bool(arg); ok {
		flags.Visit(func(f *pflag.Flag) {
			if f.Value.Type() == "bool" {
				advice = fmt.Sprintf("; write --%s=%s", f.Name, arg)
			}
		})
	}
	switch {
	case advice != "":
		return advice
	case flags.Lookup("addr") != nil && input.LooksLikeAddress(arg) && !strings.HasPrefix(arg, "s3://"):
		return "; give addresses with --addr, separated by commas"
	case flags.Lookup("output") != nil:
		return "; name the destination with --output"
	case flags.Lookup("config") != nil:
		return "; name a configuration file with --config"
	case flags.Lookup("addr") != nil:
		return "; name a node with --addr"
	}
	return ""
}

// withUsage makes usage errors of those of check, and adds the command's usage line.
func withUsage(check cobra.PositionalArgs) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if err := check(cmd, args); err != nil {
			return usage.Errorf("%w\nUsage: %s", err, cmd.UseLine())
		}
		return nil
	}
}

// flagError turns an error of pflag into a usage error that suggests similar flags.
func flagError(cmd *cobra.Command, err error) error {
	var unknown *pflag.NotExistError
	if !errors.As(err, &unknown) {
		return usage.Wrap(withoutValue(input.RedactError(err)))
	}
	name, dashes := unknown.GetSpecifiedName(), "--"
	if letters := unknown.GetSpecifiedShortnames(); letters != "" {
		// The letters after the first are a long name with one dash, or a value, as in -aPASSWORD.
		dashes = "-"
		if long, _, _ := strings.Cut(letters, "="); cmd.Flags().Lookup(long) != nil {
			name = long
		}
	}
	return usage.Errorf("unknown flag: %s%s%s", dashes, name, suggestFlag(cmd.Flags(), name, "--"))
}

// withoutValue cuts an error off at its first equals sign. The value of a misspelled flag may be
// a secret.
func withoutValue(err error) error {
	if before, _, found := strings.Cut(err.Error(), "="); found {
		return errors.New(before + "=...")
	}
	return err
}

// synonyms maps the options of redis-cli and redis-server to the flags that may replace them.
var synonyms = map[string][]string{
	"host": {"addr", "redis"}, "port": {"addr", "redis"}, "p": {"addr", "redis"}, "bind": {"redis"}, "tls-port": {"redis-tls"},
	"url": {"addr"}, "uri": {"addr"}, "u": {"addr"}, "s": {"addr"}, "address": {"addr"},
	"a": {"password"}, "auth": {"password"}, "pass": {"password"}, "requirepass": {"password"},
	"n": {"db"}, "dir": {"data"}, "aclfile": {"users-file"},
}

// maxTypos is the largest edit distance at which a name is suggested.
const maxTypos = 2

// suggestFlag is suggest for flags, by the rule that cobra has for commands.
func suggestFlag(among *pflag.FlagSet, name, prefix string) string {
	for _, synonym := range synonyms[name] {
		if among.Lookup(synonym) != nil {
			return "; did you mean " + prefix + synonym + "?"
		}
	}
	var similar []string
	name = strings.ToLower(name)
	among.VisitAll(func(f *pflag.Flag) {
		if !f.Hidden && (levenshtein.ComputeDistance(name, f.Name) <= maxTypos || strings.HasPrefix(f.Name, name)) {
			similar = append(similar, f.Name)
		}
	})
	return didYouMean(similar, prefix)
}

// suggest returns "; did you mean ...?" with the subcommands that resemble name, or "".
func suggest(among *cobra.Command, name, prefix string) string {
	among.SuggestionsMinimumDistance = maxTypos
	return didYouMean(among.SuggestionsFor(name), prefix)
}

func didYouMean(similar []string, prefix string) string {
	if len(similar) == 0 {
		return ""
	}
	return "; did you mean " + prefix + strings.Join(similar, " or "+prefix) + "?"
}
