package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// read returns the text of the files below some paths of the repository.
func read(t *testing.T, paths ...string) string {
	t.Helper()
	var all strings.Builder
	for _, path := range paths {
		err := filepath.WalkDir(filepath.Join("..", "..", path), func(name string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() {
				return err
			}
			text, err := os.ReadFile(name)
			all.Write(text)
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return all.String()
}

// TestVariables fails where the docs, the chart or an example names a variable that is no
// flag.
func TestVariables(t *testing.T) {
	known := []string{"TRIVET_FAILPOINT"} // of builds for tests
	var note func(all []*cobra.Command)
	note = func(all []*cobra.Command) {
		for _, c := range all {
			add := func(f *pflag.Flag) { known = append(known, environmentName(f.Name)) }
			c.Flags().VisitAll(add)
			c.PersistentFlags().VisitAll(add)
			note(c.Commands())
		}
	}
	note(rootCommand().Commands())
	text := read(t, "README.md", "docs", "helm", "deploy/compose.yaml", "deploy/Dockerfile", "deploy/systemd")
	named := regexp.MustCompile(`TRIVET_[A-Z_]*[A-Z]`).FindAllString(text, -1)
	if len(named) < 50 {
		t.Errorf("only %d variables found", len(named))
	}
	for _, name := range named {
		if !slices.Contains(known, name) {
			t.Errorf("%s is the variable of no flag", name)
		}
	}
}

// TestChartDefaults fails where a value of the chart has another default than the flag that
// it becomes. An empty one becomes none.
func TestChartDefaults(t *testing.T) {
	meant := []string{"TRIVET_ON_FOLLOWER", "TRIVET_LOG_FORMAT"} // what is better in Kubernetes
	_, values, _ := strings.Cut(read(t, "helm/trivet/values.yaml"), "\nserver:\n")
	flags := map[string]string{}
	serveCommand().Flags().VisitAll(func(f *pflag.Flag) { flags[environmentName(f.Name)] = f.DefValue })
	checked := 0
	for _, m := range regexp.MustCompile(`name: (TRIVET_\w+), value: {{ \.Values\.server\.(\w+)`).FindAllStringSubmatch(read(t, "helm/trivet/templates"), -1) {
		value := regexp.MustCompile(`(?m)^  ` + m[2] + `: (.*)$`).FindStringSubmatch(values)
		if value == nil {
			t.Errorf("server.%s: no such value", m[2])
			continue
		}
		if got := strings.Trim(value[1], `"`); got != flags[m[1]] && !slices.Contains(meant, m[1]) {
			t.Errorf("server.%s is %s, and the default of the flag %s", m[2], got, flags[m[1]])
		}
		checked++
	}
	if checked < 3 {
		t.Errorf("only %d values checked", checked)
	}
}
