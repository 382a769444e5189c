//go:build browser

// Package console drives the console in a real browser: each view and each action, at two sizes
// and in both colours. The cluster's views run against three real nodes, which are killed, frozen and
// removed. The pages of jobs and keys have nodes of their own.
//
// It needs Debian's chromium, nodejs and npm, and the index that npm reads; what is missing is
// a failure. Run
//
//	go test -tags browser ./test/console
//
// With -args -pictures it renews the pictures of docs/console.
package console

import (
	"context"
	"encoding/json"
	"flag"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/test/cluster"
)

var pictures = flag.Bool("pictures", false, "renew the pictures of docs/console, after two minutes of load")

const password = "secret"

func TestConsole(t *testing.T) {
	browser := find(t, "chromium")
	find(t, "node")
	env := append(os.Environ(), "BROWSER="+browser, "MODULES="+install(t), "PASSWORD="+password)
	if *pictures {
		dir, err := filepath.Abs("../../docs/console")
		if err != nil {
			t.Fatal(err)
		}
		env = append(env, "PICTURES="+dir)
	}

	t.Run("cluster", func(t *testing.T) {
		t.Parallel()
		c := cluster.Steady(t, 3, "--on-follower", "forward")
		prepare(t, c, env)
		work(t, c)
		awaitPlots()
		drive(t, c, "console.mjs", env)
	})
	t.Run("jobs", func(t *testing.T) {
		t.Parallel()
		c := cluster.Start(t, 1)
		prepare(t, c, env)
		awaitPlots()
		drive(t, c, "jobs.mjs", env)
	})
	for name, nodes := range map[string]int{"keys": 1, "queues": 1, "incidents": 3} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := cluster.Start(t, nodes, "--on-follower", "forward")
			prepare(t, c, env)
			drive(t, c, name+".mjs", env)
		})
	}
}

func awaitPlots() {
	if *pictures {
		time.Sleep(130 * time.Second)
	}
}

// prepare gives a cluster a password, and fills it with queues.
func prepare(t *testing.T, c *cluster.Cluster, env []string) {
	t.Helper()
	client := c.Nodes[0].Client()
	defer client.Close()
	if err := client.Do(t.Context(), "ACL", "SETUSER", "default", ">"+password).Err(); err != nil {
		t.Fatal(err)
	}
	drive(t, c, "seed.mjs", env)
}

// drive runs a script against a cluster.
func drive(t *testing.T, c *cluster.Cluster, script string, env []string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	control := httptest.NewServer(controls(c))
	defer control.Close()
	addresses := map[string]map[string]string{}
	for _, n := range c.Nodes {
		addresses[n.Name] = map[string]string{"http": n.HTTP, "redis": n.Redis}
	}
	nodes, err := json.Marshal(addresses)
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(ctx, "node", script)
	cmd.Env = slices.Concat(env, []string{"NODES=" + string(nodes), "CONTROL=" + control.URL})
	out, err := cmd.CombinedOutput()
	t.Logf("%s", out)
	if err != nil {
		t.Fatalf("%s: %v", script, err)
	}
}

// find returns the path of a program.
func find(t *testing.T, name string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		t.Fatalf("this test needs %s; on Debian: apt-get install chromium nodejs npm", name)
	}
	return path
}

// install gets the packages, and returns the directory that has them.
func install(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	for _, name := range []string{"package.json", "package-lock.json"} {
		text, err := os.ReadFile(name)
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, name), text, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if out, err := exec.Command("npm", "ci", "--prefix", dir, "--no-audit", "--no-fund", "--ignore-scripts").CombinedOutput(); err != nil {
		t.Fatalf("npm ci: %v\n%s", err, out)
	}
	return dir
}

// work has producers and a worker use queues until the test ends.
func work(t *testing.T, c *cluster.Cluster) {
	ctx, cancel := context.WithCancel(context.Background())
	client := redis.NewClient(&redis.Options{Addr: c.Nodes[2].Redis, Password: password, ClientName: "worker"})
	done := make(chan struct{})
	t.Cleanup(func() {
		cancel()
		<-done
		client.Close()
	})
	go func() {
		defer close(done)
		for n := 0; ctx.Err() == nil; n++ {
			client.RPush(ctx, "mail", `{"to": "joe@example.org"}`, `{"to": "ann@example.org"}`)
			client.LPop(ctx, "mail")
			if n%5 > 0 {
				client.LPop(ctx, "mail")
			}
			time.Sleep(10 * time.Millisecond)
		}
	}()
}
