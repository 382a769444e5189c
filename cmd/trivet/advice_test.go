package main

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/test/cluster"
)

// TestUsageAdvice makes mistakes whose errors must say what to do instead.
func TestUsageAdvice(t *testing.T) {
	for args, want := range map[string]string{
		"backup all.backup":        "name the destination with --output",
		"backup s3://b/x":          "name the destination with --output",
		"backup a:6379":            "give addresses with --addr",
		"status a:6379":            "give addresses with --addr",
		"status --tls yes":         "write --tls=yes",
		"serve trivet.yaml":        "with --config",
		"status --port 1":          "did you mean --addr?",
		"serve --port 1":           "did you mean --redis?",
		"status -a pw":             "did you mean --password?",
		"status -addr a":           "unknown flag: -addr; did you mean --addr?",
		"peek":                     "\nUsage: trivet peek QUEUE",
		"restore":                  "\nUsage: trivet restore FILE",
		"backup --output gs://b/x": "only s3://",
		"restore gs://b/x":         "only s3://",
		"import a:6379":            "write redis://a:6379",
	} {
		refusedSafely(t, want, strings.Fields(args)...)
	}
}

// TestAdviceFromNode makes the mistakes that take a running node to notice.
func TestAdviceFromNode(t *testing.T) {
	t.Parallel()
	c := cluster.New(t, "--password", "s3cret")
	n := c.Add("--bootstrap-expect", "1")
	n.Start()
	client := admin.Dialer{Password: "s3cret"}.Open(n.Redis)
	defer client.Close()
	c.Until("a leader", cluster.Patience, func(ctx context.Context) bool { return client.Set(ctx, "k", "v", 0).Err() == nil })
	c.Until("the newest level", cluster.Patience, func(ctx context.Context) bool {
		s, _, err := (&admin.Client{Addresses: []string{n.Redis}, Password: "s3cret"}).Status(ctx)
		return err == nil && s.Node.Level == s.Node.NewestLevel
	})
	url := "--addr=redis://:s3cret@" + n.Redis
	if out := mustCall(t, "status", "--json", url); !json.Valid([]byte(out)) {
		t.Errorf("status --json prints %s", out)
	}
	dir := t.TempDir()
	backup := row(t, mustCall(t, "backup", url, "--output", dir), "output")[1]
	bundle := strings.TrimSpace(mustCall(t, "support", url, "--output", dir))
	if filepath.Dir(backup) != dir || filepath.Dir(bundle) != dir {
		t.Errorf("%s and %s are not both in %s", backup, bundle, dir)
	}
	mustCall(t, "backup", url, "--output", backup) // replaces it
	notes, rdb := writeFile(t, "notes.txt", "notes"), writeFile(t, "dump.rdb", "REDIS0011\xff")
	for _, c := range []struct {
		want string
		args []string
	}{
		{"give it with --password", []string{"status", "--addr", n.Redis}},
		{"give it with --password", []string{"backup", "--output", dir, "--addr", n.Redis}},
		{"This is an HTTP port", []string{"status", "--addr", n.HTTP}},
		{"This is an HTTP port", []string{"backup", "--output", dir, "--addr", n.HTTP}},
		{"exists and is not a backup", []string{"backup", "--output", notes, url}},
		{"not a regular file", []string{"backup", "--output", filepath.Join(n.Dir, "trivet.sock"), url}},
		{"choose another --output", []string{"support", "--output", notes, url}},
		{"add --force", []string{"restore", backup, url}},
		{`"trivet import"`, []string{"restore", rdb, url}},
		{"gunzip", []string{"restore", bundle, url}},
		{"gunzip", []string{"import", bundle, url}},
		{`"trivet restore"`, []string{"import", backup, url}},
		{"needs a password: set REDISCLI_AUTH", []string{"import", "redis://" + n.Redis, url}},
	} {
		if _, err := call(t, c.args...); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q: got %v, want %q", c.args, err, c.want)
		}
	}
	if text, err := os.ReadFile(notes); err != nil || string(text) != "notes" {
		t.Errorf("notes.txt holds %q, %v", text, err)
	}
}
