package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/cmd/trivet/internal/bench"
	"github.com/trivetdb/trivet/test/cluster"
)

// TestInspect inspects a cluster in all ways, loads it, and stops a node of it.
func TestInspect(t *testing.T) {
	t.Parallel()
	c := cluster.Steady(t, 3, "--on-follower", "forward", "--queue-metrics", "planted-key")
	leader := c.Settled()
	var log []byte
	c.Until("the leader says that it is ready", cluster.Patience, func(context.Context) bool {
		log, _ = os.ReadFile(leader.Log)
		return bytes.Contains(log, []byte("msg=ready after="))
	})
	contains(t, string(log), `msg="trivet `+readBuild().version, "msg=listening redis="+leader.Redis)
	t.Run("top", func(t *testing.T) { testTop(t, c, leader) })
	t.Run("bench", func(t *testing.T) { testBench(t, c) })
	t.Run("support", func(t *testing.T) { testSupport(t, leader) })
	t.Run("doctor", func(t *testing.T) { testDoctor(t, c, leader) })
}

func testTop(t *testing.T, c *cluster.Cluster, leader *cluster.Node) {
	var loads []admin.Load
	if err := json.Unmarshal([]byte(whenAllAnswer(t, c, "top", "--once", "-o", "json", "--addr", leader.Redis)), &loads); err != nil {
		t.Fatal(err)
	}
	leaders := 0
	for _, l := range loads {
		if l.Clients < 1 || l.Memory < 1<<20 || l.Error != "" {
			t.Errorf("got %+v", l)
		}
		if l.Role == "leader" {
			leaders++
		}
	}
	if len(loads) != 3 || leaders != 1 {
		t.Errorf("got %+v", loads)
	}
	ctx, cancel := context.WithTimeout(t.Context(), cluster.Patience)
	defer cancel()
	var out bytes.Buffer
	screen := writerFunc(func(p []byte) (int, error) {
		if out.Write(p); strings.Count(out.String(), "NODE ") >= 2 {
			cancel()
		}
		return len(p), nil
	})
	if err := run(ctx, []string{"top", "--interval", "50ms", "--addr", leader.Redis}, screen); err != nil {
		t.Error(err)
	}
	if frames := strings.Count(out.String(), "NODE "); frames < 2 || strings.Contains(out.String(), "\x1b") {
		t.Errorf("%d frames:\n%q", frames, out.String())
	}
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

func testBench(t *testing.T, c *cluster.Cluster) {
	client := c.Leader().Client()
	defer client.Close()
	args := []string{"bench", "-o", "json", "--clients", "4", "--addr", c.Nodes[0].Redis + "," + c.Nodes[1].Redis}
	var results []bench.Result
	if err := json.Unmarshal([]byte(mustCall(t, append(args, "--duration", "300ms")...)), &results); err != nil {
		t.Fatal(err)
	}
	if len(results) != 4 {
		t.Errorf("got %+v", results)
	}
	for _, r := range results {
		if r.Count == 0 || r.Rate <= 0 || r.P50 <= 0 || r.P99 < r.P50 || r.Max < r.P999 {
			t.Errorf("got %+v", r)
		}
	}
	if n := client.DBSize(t.Context()).Val(); n != 0 {
		t.Errorf("%d keys are left", n)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	go func() {
		for ctx.Err() == nil && client.DBSize(ctx).Val() < 10 {
			time.Sleep(5 * time.Millisecond)
		}
		cancel()
	}()
	if err := run(ctx, append(args, "--duration", "1m"), io.Discard); err == nil || !strings.Contains(err.Error(), "stopped before the end") {
		t.Errorf("got %v", err)
	}
	if n := client.DBSize(t.Context()).Val(); n != 0 {
		t.Errorf("%d keys are left after Ctrl-C", n)
	}
}

// testSupport plants secrets and data, and looks for them in the archive.
func testSupport(t *testing.T, leader *cluster.Node) {
	client := leader.Client()
	defer client.Close()
	for _, command := range [][]any{
		{"ACL", "SETUSER", "planted-user", "on", ">planted-password", "~*", "+@all"},
		{"SET", "planted-key", "planted-value"}, {"GET", "planted-key"}, {"RPUSH", "planted-queue", "planted-value"},
		{"CLIENT", "SETNAME", "planted-name"}, {"SUBSCRIBE", "planted-channel"},
	} {
		if err := client.Do(t.Context(), command...).Err(); err != nil {
			t.Fatal(command, err)
		}
	}
	client.Do(t.Context(), "EVAL", "return redis.error_reply('PLANTED-KEY word')", "0")
	client.Do(t.Context(), "PLANTED-COMMAND", "planted-value")
	users := client.Do(t.Context(), "ACL", "LIST").String()
	_, hash, ok := strings.Cut(users, "#")
	if !ok {
		t.Fatalf("no hash in %s", users)
	}
	hash = hash[:64]

	file := filepath.Join(t.TempDir(), "support.tar.gz")
	mustCall(t, "support", "--user", "planted-user", "--password", "planted-password", "--addr", leader.Redis, "--output", file)
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("%v, %v", info, err)
	}
	files := unpack(t, file)
	if len(files) != 2+3*4 {
		t.Errorf("%d files", len(files))
	}
	for name, text := range files {
		for _, secret := range []string{"planted", hash} {
			if strings.Contains(strings.ToLower(text), secret) {
				t.Errorf("%s has %s", name, secret)
			}
		}
	}
	contains(t, files[leader.Name+"/metrics.txt"], "trivet_is_leader 1")
	contains(t, files[leader.Name+"/info.txt"], "cmdstat_set:", "raft_role:leader")
	contains(t, files[leader.Name+"/config.txt"], "maxclients ")
	contains(t, files[leader.Name+"/status.json"], `"members"`)
	contains(t, files["doctor.txt"], "log sync")
	if _, err := call(t, "support", "--addr", leader.Redis, "--output", file); err == nil {
		t.Error("it overwrites a file")
	}
}

// unpack returns the files of an archive, without its directory.
func unpack(t *testing.T, file string) map[string]string {
	t.Helper()
	f, err := os.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	unzipped, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{}
	for r := tar.NewReader(unzipped); ; {
		head, err := r.Next()
		if errors.Is(err, io.EOF) {
			return files
		}
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(r)
		if err != nil {
			t.Fatal(err)
		}
		_, name, _ := strings.Cut(head.Name, "/")
		files[name] = string(text)
	}
}

func testDoctor(t *testing.T, c *cluster.Cluster, leader *cluster.Node) {
	c.Leveled()
	var table string
	c.Until("the doctor finds nothing wrong", cluster.Patience, func(context.Context) bool {
		var err error // on a busy machine a node may answer late for a while
		if table, err = call(t, "doctor", "--addr", leader.Redis); err != nil {
			t.Logf("%v\n%s", err, table)
		}
		return err == nil
	})
	for _, n := range c.Nodes {
		for _, check := range []string{"network", "disk", "log sync", "clock", "memory", "open files"} {
			contains(t, table, n.Name+"       "+check)
		}
	}
	gone := c.Others(leader)[0]
	gone.Stop()
	c.Until("the doctor sees that it is gone", cluster.Patience, func(context.Context) bool {
		out, errs, status := cluster.Run(t, "doctor", "--addr", leader.Redis)
		return status == 1 && strings.Contains(errs, "checks failed; see above") && strings.Contains(out, "does not reach 1 of 3") &&
			strings.Contains(out, gone.Name+" does not answer: start it")
	})
}
