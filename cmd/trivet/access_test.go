package main

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/random"
)

func send(t *testing.T, n *cluster.Node, commands ...[]any) {
	t.Helper()
	client := n.Client()
	defer client.Close()
	for _, command := range commands {
		if err := client.Do(t.Context(), command...).Err(); err != nil {
			t.Fatal(command, err)
		}
	}
}

func canLogIn(t *testing.T, n *cluster.Node, user string) bool {
	client := n.Client()
	defer client.Close()
	return client.Do(t.Context(), "AUTH", user, "pw").Err() == nil
}

func TestUsersComeOnlyIfAsked(t *testing.T) {
	t.Parallel()
	source, target := cluster.Steady(t, 1).Settled(), cluster.Steady(t, 1).Settled()
	send(t, source, []any{"ACL", "SETUSER", "theirs", "on", ">pw"}, []any{"RPUSH", "jobs", "one"})
	file := filepath.Join(t.TempDir(), "all.backup")
	mustCall(t, "backup", "--addr", source.Redis, "--output", file)
	for _, command := range [][]string{
		{"restore", file, "--force", "--addr", target.Redis},
		{"import", "--follow", "--replace", "redis://" + source.Redis, "--addr", target.Redis},
	} {
		send(t, target, []any{"ACL", "DELUSER", "theirs"}, []any{"ACL", "SETUSER", "ours", "on", ">pw"})
		failsWith(t, "--skip-users", append(command, "--dry-run")...)
		failsWith(t, "--skip-users", command...)
		out := mustCall(t, append(command, "--skip-users")...)
		if command[0] == "restore" {
			contains(t, out, "theirs", "--users")
		}
		if canLogIn(t, target, "theirs") || !canLogIn(t, target, "ours") {
			t.Errorf("%s --skip-users has changed the users", command[0])
		}
		mustCall(t, append(command, "--users")...)
		if !canLogIn(t, target, "theirs") || canLogIn(t, target, "ours") {
			t.Errorf("%s --users has not replaced the users", command[0])
		}
	}
}

// TestSupportHasNoNames puts a marker wherever a name can go.
func TestSupportHasNoNames(t *testing.T) {
	t.Parallel()
	marker := fmt.Sprintf("name%016x", random.New(t).Uint64())
	c := cluster.Steady(t, 1, "--queue-metrics", marker, "--queue-limits", "flag"+marker+"=1")
	n := c.Settled()
	mustCall(t, "limit", "bull:"+marker, "--jobs", "1", "--addr", n.Redis)
	send(t, n,
		[]any{"ACL", "SETUSER", marker, "on", ">pw", "~*", "+@all", "-config"},
		[]any{"HSET", "bull:" + marker + ":meta", "version", "bullmq:5"}, []any{"LPUSH", "bull:" + marker + ":wait", marker},
		[]any{"CONFIG", "SET", "work-limit", "20m user:" + marker + "=10g"}, []any{"CONFIG", "SET", "undelivered-pops", "return key:" + marker},
		[]any{"CONFIG", "SET", "sentinel-name", marker}, []any{"CONFIG", "SET", "sentinel-saved", marker})
	c.Until("the status names the full queue", cluster.Patience, func(ctx context.Context) bool {
		s, _ := n.Status(ctx)
		return len(s.Node.FullQueues) > 0
	})
	for _, user := range []string{"default", marker} {
		file := filepath.Join(t.TempDir(), "support.tar.gz")
		mustCall(t, "support", "--user", user, "--password", "pw", "--addr", n.Redis, "--output", file)
		files := unpack(t, file)
		for name, text := range files {
			if i := strings.Index(text, marker); i >= 0 {
				t.Errorf("%s has a name: %s", name, text[max(i-60, 0):i+len(marker)])
			}
		}
		contains(t, files[n.Name+"/status.json"], `"name": "`+n.Name+`"`)
	}
}

// TestFilesArePrivate walks everything that a node and the tools have written into directories that anybody may read.
func TestFilesArePrivate(t *testing.T) {
	t.Parallel()
	c := cluster.New(t)
	n := c.Add("--bootstrap-expect", "1")
	out := t.TempDir()
	if err := os.MkdirAll(n.Dir, 0o755); err != nil {
		t.Fatal(err)
	}
	n.Start()
	c.Settled()
	send(t, n, []any{"RPUSH", "jobs", "one"}, []any{"SAVE"})
	checkPrivate(t, n.Dir, "state.bin")

	// Earlier releases have left these to the umask.
	n.Stop()
	for _, dir := range []string{"snapshots", "wal"} {
		err := filepath.WalkDir(filepath.Join(n.Dir, dir), func(path string, _ fs.DirEntry, _ error) error { return os.Chmod(path, 0o777) })
		if err != nil {
			t.Fatal(err)
		}
	}
	n.Start()
	c.Settled()
	checkPrivate(t, n.Dir, "state.bin")

	old := filepath.Join(out, "old.backup")
	if err := os.WriteFile(old, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	archived := make(chan error)
	archive := t.TempDir()
	go func() {
		archived <- run(ctx, []string{"backup", "--follow", "--addr", n.Redis, "--output", archive + "/"}, io.Discard)
	}()
	c.Until("the archive has a moment", cluster.Patience, func(context.Context) bool {
		_, err := call(t, "restore", archive+"/", "--at", "latest", "--output", filepath.Join(out, "moment.backup"))
		return err == nil
	})
	stop()
	<-archived
	for _, command := range [][]string{
		{"backup", "--output", old}, {"backup", "--format", "rdb", "--output", filepath.Join(out, "dump.rdb")}, {"support", "--output", out},
	} {
		mustCall(t, append(command, "--addr", n.Redis)...)
	}
	checkPrivate(t, out, "moment.backup")
	checkPrivate(t, archive, "")
}

// checkPrivate fails for whatever is open to others below a directory, and unless a file has a name with a suffix.
func checkPrivate(t *testing.T, dir, suffix string) {
	t.Helper()
	found := false
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || path == dir {
			return err
		}
		found = found || strings.HasSuffix(path, suffix)
		if info, err := e.Info(); err == nil && info.Mode().Perm()&0o077 != 0 {
			t.Errorf("%s has mode %v", path, info.Mode())
		}
		return nil
	})
	if err != nil || !found {
		t.Errorf("no file *%s in %s: %v", suffix, dir, err)
	}
}
