package main

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/trivetdb/trivet/cmd/trivet/internal/usage"
	"github.com/trivetdb/trivet/node"
	"github.com/trivetdb/trivet/test/cluster"
)

func TestMain(m *testing.M) {
	os.Setenv("XDG_CONFIG_HOME", "/nowhere") // the contexts of whoever runs the tests do not matter
	cluster.Parallel(8)
	os.Exit(cluster.Main(m, func(testing.TB) {}))
}

// call runs the program within the test.
func call(t *testing.T, args ...string) (string, error) {
	t.Helper()
	var out bytes.Buffer
	err := run(t.Context(), args, &out)
	return out.String(), err
}

// mustCall fails the test unless the program succeeds.
func mustCall(t *testing.T, args ...string) string {
	t.Helper()
	out, err := call(t, args...)
	if err != nil {
		t.Fatalf("trivet %s: %v", strings.Join(args, " "), err)
	}
	return out
}

// failsWith calls the program until it fails with an error that holds want. One that is given a
// short --timeout may run into it before a slow node has answered, and then says something else.
func failsWith(t *testing.T, want string, args ...string) {
	t.Helper()
	for end := time.Now().Add(cluster.Patience); ; time.Sleep(20 * time.Millisecond) {
		_, err := call(t, args...)
		if err != nil && strings.Contains(err.Error(), want) {
			return
		}
		if err == nil || time.Now().After(end) {
			t.Errorf("trivet %s: got %v, want %q", strings.Join(args, " "), err, want)
			return
		}
	}
}

// contains fails the test unless text holds all of the parts.
func contains(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, p := range parts {
		if !strings.Contains(text, p) {
			t.Errorf("no %q in:\n%s", p, text)
		}
	}
}

// TestUsage makes mistakes in how the program is called.
func TestUsage(t *testing.T) {
	for _, c := range []struct{ args, want string }{
		{"frobnicate", `unknown command "frobnicate"`},
		{"stauts", `unknown command "stauts" for "trivet"; did you mean status?`},
		{"members lsit", "; did you mean list?"},
		{"serve --on-folower forward", "unknown flag: --on-folower; did you mean --on-follower?"},
		{"status --format xml", "use table, json or yaml"},
		{"--nope", "unknown flag: --nope"},
		{"serve --nope", "unknown flag: --nope"},
		{"serve extra", `unexpected argument "extra"`},
		{"serve --max-clients many", `"many"`},
		{"serve --log-level loud --bootstrap-expect 1", `log-level "loud"`},
		{"serve --bootstrap-expect 1 --queue-metrics 256/jobs", `queue-metrics "256/jobs"`},
		{"demo --on-follower maybe", `on-follower "maybe"`},
		{"members frobnicate", `unknown command "frobnicate"`},
		{"members remove", "accepts 1 arg(s), received 0"},
		{"members promote a b", "accepts 1 arg(s), received 2"},
		{"transfer-leader a b", "accepts at most 1 arg(s), received 2"},
		{"status --wide=5", "invalid argument"},
		{"backup --output /nowhere/backups/", "/nowhere/backups: no such file or directory; create the directory first"},
		{"import", "accepts 1 arg(s), received 0"},
		{"import http://h", "use redis://"},
	} {
		_, err := call(t, strings.Fields(c.args)...)
		if !usage.Is(err) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("trivet %s: got %v, want a usage error with %s", c.args, err, c.want)
		}
	}
	if _, errs, status := cluster.Run(t, "frobnicate"); status != 2 || !strings.HasPrefix(errs, "trivet: unknown command") {
		t.Errorf("exit status %d, %s", status, errs)
	}
}

func TestHelp(t *testing.T) {
	contains(t, mustCall(t), "serve", "demo", "status", "members", "transfer-leader", "import", "version", "completion", "\nInspect a cluster:\n")
	contains(t, mustCall(t, "members"), "list", "remove", "promote", "\nConnection:\n")
	help := mustCall(t, "serve", "--help")
	contains(t, help, "\nExamples:\n", "\nSecurity between nodes:\n", " --config ", " --log-level ")
	for _, f := range (&node.Config{}).Flags() {
		contains(t, help, " --"+f.Name+" ", "\n"+f.Group+":\n")
	}
	check := func(c *cobra.Command) {
		text := mustCall(t, append(strings.Fields(c.CommandPath())[1:], "--help")...)
		for line := range strings.Lines(text) {
			if utf8.RuneCountInString(strings.TrimSpace(line)) > 80 {
				t.Errorf("%s: more than 80 columns: %s", c.CommandPath(), line)
			}
		}
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if slices.Contains([]string{"", "[]", "0s", "false"}, f.DefValue) && f.Name != "help" && f.Name != "no-descriptions" {
				contains(t, f.Usage, "(default")
			}
		})
	}
	for _, c := range rootCommand().Commands() {
		check(c)
		for _, below := range c.Commands() {
			check(below)
		}
	}
}

// TestCompletion completes what shells ask for.
func TestCompletion(t *testing.T) {
	for _, shell := range []string{"bash", "zsh", "fish"} {
		contains(t, mustCall(t, "completion", shell), "trivet", "__complete")
	}
	for words, want := range map[string]string{
		"stat":                      "status\t",
		"serve --on-":               "--on-follower\t",
		"serve --on-follower ":      "auto\nredirect\nforward\n",
		"serve --log-format ":       "text\njson\n",
		"status -o ":                "table\njson\nyaml\n",
		"status --context ":         ":4",
		"members promote --addr : ": ":4", // nobody answers
	} {
		contains(t, mustCall(t, append([]string{"__complete"}, strings.Split(words, " ")...)...), want)
	}
}

// TestManual writes the man pages.
func TestManual(t *testing.T) {
	dir := t.TempDir()
	mustCall(t, "docs", "man", dir)
	text, err := os.ReadFile(filepath.Join(dir, "trivet-serve.1"))
	if err != nil {
		t.Fatal(err)
	}
	contains(t, string(text), ".TH \"TRIVET-SERVE\" \"1\"", "on-follower", "SYNOPSIS")
}

// TestDocs fails where docs/commands.md is not what the command table says, or
// docs/cli-reference.md not what --help does.
func TestDocs(t *testing.T) {
	got, err := os.ReadFile(filepath.Join("..", "..", "docs", "commands.md"))
	if err != nil {
		t.Fatal(err)
	}
	if string(got) != mustCall(t, "docs") {
		t.Error("docs/commands.md is out of date: go generate ./cmd/trivet")
	}
	got, err = os.ReadFile(filepath.Join("..", "..", "docs", "cli-reference.md"))
	if err != nil || string(got) != mustCall(t, "docs", "cli") {
		t.Errorf("docs/cli-reference.md is out of date: go generate ./cmd/trivet (%v)", err)
	}
}

// TestNobody talks to nodes that are not there.
func TestNobody(t *testing.T) {
	_, err := call(t, "status", "--addr", "127.0.0.1:1,127.0.0.1:2")
	if err == nil {
		t.Fatal("no error")
	}
	contains(t, err.Error(), "no node answers; name one with --addr", "127.0.0.1:1: ", "127.0.0.1:2: ")
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := run(ctx, []string{"transfer-leader"}, &bytes.Buffer{}); err == nil {
		t.Error("no error")
	}
}
