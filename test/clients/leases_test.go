//go:build clients

package clients

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

// TestLeases runs the workers of docs/leases.md at a follower. Each does its own job, and one
// that LPUSH has added.
func TestLeases(t *testing.T) {
	text, err := os.ReadFile("../../docs/leases.md")
	if err != nil {
		t.Fatal(err)
	}
	nodes := defaults.With(t)
	nodes.Leveled()
	at := nodes.Others(nodes.Settled())[0]
	for _, c := range []struct {
		lang, connect, to string   // how the example connects, and how to connect to the node
		command           []string // that runs it; nil for one that is compiled
		env               []string
	}{
		{"python", "redis.Redis(", "redis.Redis(port=PORT, ", []string{withRedisPy(t)}, nil},
		{"js", "new Redis()", "new Redis(PORT)", []string{"node"}, withIoredis(t)},
		{"go", ":6379", ":PORT", nil, nil},
	} {
		t.Run(c.lang, func(t *testing.T) {
			code := regexp.MustCompile("(?s)```" + c.lang + "\n(.*?)```").FindSubmatch(text)
			if code == nil || !strings.Contains(string(code[1]), c.connect) {
				t.Fatalf("no such example: %s", code)
			}
			file := filepath.Join(t.TempDir(), "worker."+c.lang)
			program := strings.Replace(string(code[1]), c.connect, strings.Replace(c.to, "PORT", port(at.Redis), 1), 1)
			if err := os.WriteFile(file, []byte(program), 0o600); err != nil {
				t.Fatal(err)
			}
			command := append(c.command, file)
			if c.command == nil {
				command = []string{strings.TrimSuffix(file, ".go")}
				run(t, "", "go", "build", "-o", command[0], file)
			}
			client := at.Client()
			defer client.Close()
			client.LPush(t.Context(), "mail", "to: all")
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			cmd := exec.CommandContext(ctx, command[0], command[1:]...)
			cmd.Env = append(os.Environ(), c.env...)
			out := new(strings.Builder)
			cmd.Stdout, cmd.Stderr, cmd.WaitDelay = out, out, time.Second
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			done := func(ctx context.Context) bool {
				info, err := client.Do(ctx, "QUEUE", "INFO", "mail").Result()
				left, ok := info.(map[any]any)
				return err == nil && ok && left["added"] == left["removed"] && left["taken"] == int64(0)
			}
			nodes.Until("both jobs are done", time.Minute, done)
			cancel()
			cmd.Wait() // it was killed
			if n := strings.Count(out.String(), "sending to: "); n != 2 {
				t.Errorf("%d jobs were done:\n%s", n, out)
			}
		})
	}
}
