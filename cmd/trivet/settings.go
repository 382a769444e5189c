package main

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"

	"github.com/trivetdb/trivet/cmd/trivet/internal/input"
	"github.com/trivetdb/trivet/cmd/trivet/internal/usage"
	"github.com/trivetdb/trivet/node/textfile"
)

// Settings are values of flags from a file, by the flags' names. The zero value has none.
type settings struct {
	file   string
	values map[string]yaml.Node
	ofNode bool // its secrets protect a node, so they must not be guessable
}

// secretFlags are the flags whose loss leaves a node open, and whose values no error may show.
var secretFlags = []string{"password", "peer-secret"}

// readSettings reads a YAML file whose keys are names of flags.
func readSettings(file string) (settings, error) {
	var values map[string]yaml.Node
	if err := input.ReadYAML(file, &values); err != nil {
		return settings{}, err
	}
	s, err := newSettings(file, values, nodeFlagName)
	s.ofNode = true
	return s, err
}

// newSettings files values under the names of their flags.
func newSettings(file string, values map[string]yaml.Node, flagName func(key string) string) (settings, error) {
	s := settings{file: file, values: map[string]yaml.Node{}}
	var errs []error
	for _, key := range slices.Sorted(maps.Keys(values)) {
		name, value := flagName(key), values[key]
		if other, ok := s.values[name]; ok {
			errs = append(errs, fmt.Errorf("%s:%d: %s is also set in line %d; remove one", file, value.Line, name, other.Line))
		}
		s.values[name] = value
	}
	return s, errors.Join(errs...)
}

// fill sets each flag that was not given on the command line: from its variable,
// TRIVET_ON_FOLLOWER for --on-follower, or else from a file. All faults are reported.
func fill(flags *pflag.FlagSet, from settings) error {
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(from.values)) {
		line := from.values[name].Line
		if before, _, found := strings.Cut(name, ":"); found { // {password:x} is one key
			errs = append(errs, fmt.Errorf("%s:%d: %s: put a space after the colon", from.file, line, before))
		} else if end := strings.IndexAny(name, " \t="); end > 0 { // the rest may be a password with a colon
			errs = append(errs, fmt.Errorf("%s:%d: %s: put a colon and a space after the name", from.file, line, name[:end]))
		} else if flags.Lookup(name) == nil || slices.Contains([]string{"help", "config", "check-config", "restore", "restore-at", "restore-users"}, name) {
			errs = append(errs, fmt.Errorf("%s:%d: there is no setting %q%s", from.file, line, name, suggestFlag(flags, name, "")))
		}
	}
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Changed || f.Name == "help" {
			return
		}
		variable := environmentName(f.Name)
		if text, ok := os.LookupEnv(variable); ok {
			if text == "" && from.hasSecret(f.Name) {
				errs = append(errs, fmt.Errorf("%s is empty, which would turn off the %s in %s; remove one of them", variable, f.Name, from.file))
			}
			if err := f.Value.Set(text); err != nil {
				errs = append(errs, fmt.Errorf("%s=%q: %w", variable, text, err))
			}
			return
		}
		if value, ok := from.values[f.Name]; ok {
			var err error
			if from.ofNode && slices.Contains(secretFlags, f.Name) {
				err = input.CheckLiteral(value, variable)
			}
			if err == nil {
				err = setFrom(f, value)
			}
			if err != nil {
				errs = append(errs, fmt.Errorf("%s:%d: %s: %w", from.file, value.Line, f.Name, err))
			}
		}
	})
	return errors.Join(errs...)
}

// hasSecret reports whether the file sets the named flag to a secret, or to files of secrets.
func (s settings) hasSecret(name string) bool {
	value := s.values[name]
	return slices.Contains(secretFlags, strings.TrimSuffix(name, "-file")) &&
		value.Tag != "!!null" && (value.Value != "" || len(value.Content) > 0)
}

// checkValue returns an error if YAML has swallowed the value of a flag.
func checkValue(flag string, value yaml.Node) error {
	if slices.Contains(secretFlags, flag) {
		return input.CheckSecret(value)
	}
	return input.CheckValue(value)
}

// unset reports whether a value is empty or null. "data: null" names a directory if that exists,
// so that a node whose data is there still finds it.
func unset(flag string, value yaml.Node) bool {
	if flag == "data" && value.Tag == "!!null" {
		_, err := os.Stat(value.Value)
		return err != nil
	}
	return value.Kind == yaml.ScalarNode && (value.Value == "" || value.Tag == "!!null")
}

// setFrom sets a flag to a value of a file.
func setFrom(f *pflag.Flag, value yaml.Node) error {
	if err := checkValue(f.Name, value); err != nil {
		return err
	}
	list, many := f.Value.(pflag.SliceValue)
	_, words := f.Annotations[takesWords]
	switch {
	case unset(f.Name, value):
		return nil
	case value.Kind == yaml.ScalarNode:
		return f.Value.Set(value.Value)
	case value.Kind == yaml.SequenceNode && many:
		var all []string
		if err := value.Decode(&all); err != nil {
			return err
		}
		return list.Replace(all)
	case many:
		return errors.New("use a list")
	case words:
		return setWords(f, value)
	}
	return errors.New("use one value")
}

// takesWords is the annotation of a flag whose value is words, so that a file may have a list or a map instead.
const takesWords = "words"

// setWords sets such a flag to the items of a list, or to NAME=VALUE for each pair of a map.
func setWords(f *pflag.Flag, value yaml.Node) error {
	var words []string
	if value.Kind == yaml.SequenceNode {
		if err := value.Decode(&words); err != nil {
			return err
		}
		return f.Value.Set(strings.Join(words, " "))
	}
	var pairs map[string]string
	if err := value.Decode(&pairs); err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(pairs)) {
		words = append(words, name+"="+strings.ReplaceAll(pairs[name], " ", ""))
	}
	return f.Value.Set(strings.Join(words, " "))
}

func environmentName(flag string) string {
	return "TRIVET_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// given reports whether a flag was given, or its variable.
func given(flags *pflag.FlagSet, name string) bool {
	_, variable := os.LookupEnv(environmentName(name))
	return variable || flags.Changed(name)
}

// resolveFlags sets the flags of all commands but serve, before they run. Those that talk to a
// cluster may take them from a context.
func resolveFlags(cmd *cobra.Command, _ []string) error {
	flags := cmd.Flags()
	if flags.Lookup("context") == nil {
		return usage.Wrap(fill(flags, settings{}))
	}
	from, err := contextOf(flags)
	if err := errors.Join(err, fill(flags, from)); err != nil {
		return usage.Wrap(err)
	}
	if err := resolveTarget(cmd, func(flag string) int { return from.rank(flags, flag) }); err != nil {
		return usage.Wrap(err)
	}
	return usage.Wrap(readPassword(flags))
}

// rank returns the precedence of a flag's source: 3 for the command line, 2 for its variable, 1 for
// the file, and 0 for the default.
func (s settings) rank(flags *pflag.FlagSet, name string) int {
	value, inFile := s.values[name]
	switch {
	case flags.Changed(name):
		return 3
	case os.Getenv(environmentName(name)) != "":
		return 2
	case inFile && !unset(name, value):
		return 1
	}
	return 0
}

// readPassword sets the password from the file that a flag names: its first password, since a node
// takes the same file. A password that was given itself takes precedence, unless the file is on
// the command line and the password in a variable.
func readPassword(flags *pflag.FlagSet) error {
	file, password := flags.Lookup("password-file"), flags.Lookup("password")
	if file.Value.String() == "" || password.Changed || password.Value.String() != "" && !file.Changed {
		return nil
	}
	first, err := firstPassword(file.Value.String())
	if err != nil {
		return err
	}
	return password.Value.Set(first)
}

func firstPassword(files string) (string, error) {
	name, _, _ := strings.Cut(files, ",") // nodes take several
	passwords, err := textfile.Passwords(strings.TrimSpace(name))
	if err != nil {
		return "", fmt.Errorf("password-file: %w", err)
	}
	if len(passwords) == 0 {
		return "", fmt.Errorf("password-file: no password in %s; blank lines and lines that start with \"# \" do not count", name)
	}
	return strings.TrimSpace(passwords[0]), nil
}
