package main

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"

	"github.com/trivetdb/trivet/cmd/trivet/internal/input"
)

// contexts is the user's file of named clusters. Each context maps the names of connection flags
// to their values.
type contexts struct {
	file     string
	Current  string                          `yaml:"current,omitempty"`
	Contexts map[string]map[string]yaml.Node `yaml:"contexts"`
}

// readContexts reads the user's file. A missing file has no contexts.
func readContexts() (c contexts, err error) {
	c.Contexts = map[string]map[string]yaml.Node{}
	dir, err := os.UserConfigDir()
	if err != nil {
		return c, nil // a container without a home
	}
	c.file = filepath.Join(dir, "trivet", "config.yaml")
	if err := input.ReadYAML(c.file, &c); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return c, fmt.Errorf("contexts: %w", err)
	}
	if c.Contexts == nil { // the file has "contexts:" and nothing below it
		c.Contexts = map[string]map[string]yaml.Node{}
	}
	return c, nil
}

// write replaces the file atomically. Only its owner can read it, because it may hold passwords.
func (c contexts) write() error {
	if c.file == "" {
		return errors.New("no directory for contexts: set HOME or XDG_CONFIG_HOME")
	}
	// A password that YAML took for a comment would be lost for good.
	for _, values := range c.Contexts {
		for key, value := range values {
			if err := checkValue(canonicalName(key), value); err != nil {
				return fmt.Errorf("%s:%d: %s: %w", c.file, value.Line, key, err)
			}
		}
	}
	text, err := yaml.Marshal(c)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(c.file), 0o700); err != nil {
		return err
	}
	next, err := os.CreateTemp(filepath.Dir(c.file), ".config-*") // with mode 0600
	if err != nil {
		return err
	}
	_, err = next.Write(text)
	if err := errors.Join(err, next.Close()); err != nil {
		return errors.Join(err, os.Remove(next.Name()))
	}
	return os.Rename(next.Name(), c.file)
}

// find returns the values of a context.
func (c contexts) find(name string) (settings, error) {
	values, ok := c.Contexts[name]
	if !ok {
		known := "there are none; add one with: trivet context add NAME --addr HOST:PORT"
		if len(c.Contexts) > 0 {
			known = "use " + strings.Join(slices.Sorted(maps.Keys(c.Contexts)), ", ")
		}
		return settings{}, fmt.Errorf("no context is called %q: %s", name, known)
	}
	return newSettings(c.file, values, canonicalName)
}

// contextOf returns the settings of the named context, or else of the current one. An explicit
// address turns off the implicit context, so that its password is not sent to another server.
func contextOf(flags *pflag.FlagSet) (settings, error) {
	name, _ := flags.GetString("context")
	if name == "" && !flags.Changed("addr") {
		name = os.Getenv(environmentName("context"))
	}
	if name == "" && given(flags, "addr") {
		return settings{}, nil
	}
	c, err := readContexts()
	if err != nil {
		return settings{}, err
	}
	name = cmp.Or(name, c.Current)
	if name == "" {
		return settings{}, nil
	}
	from, err := c.find(name)
	if given(flags, "password") || given(flags, "password-file") {
		from.values = maps.Clone(from.values)
		delete(from.values, "password")
		delete(from.values, "password-file")
	}
	return from, err
}
