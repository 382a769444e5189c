package main

import (
	"bytes"
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/node"
	"github.com/trivetdb/trivet/test/cluster"
)

// writeFile writes a file in a directory of the test, and returns its path.
func writeFile(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// TestConfigFaults has many faults in a file: each is named, with its line.
func TestConfigFaults(t *testing.T) {
	t.Parallel()
	file := writeFile(t, "trivet.yaml", `redis: nowhere
on-folower: forward
max-clients: many
join: ["a:b:c", "b:7946"]
name: [x, y]
kubernetes-labels: perhaps
log-level: loud
heartbeat-timeout: soon
`)
	_, errs, status := cluster.Run(t, "serve", "--config", file)
	if status != 2 {
		t.Errorf("exit status %d", status)
	}
	contains(t, errs, `redis "nowhere"`, file+`:2: there is no setting "on-folower"; did you mean on-follower?`, `max-clients "many"`, `join "a:b:c"`,
		file+":5: name: use one value", file+":6: kubernetes-labels: ", `log-level "loud"`, file+":8: heartbeat-timeout: ")
	for text, want := range map[string]string{"a: b: c": "yaml: ", "name: a\nname: b": "already defined",
		"max-memory: 1gb\nmaxmemory: 2gb": "max-memory is also set in line 1", "db-maxmemory-policy: 2=allkeys-lru": "volatile-lrm or allkeys-lrm",
		"db-maxmemory: 2=8mb,3=1gb": "spaces separate databases", "databases: 300": "between 16 and 256",
		"db-maxmemory: 1=1gb 1=2gb": "named twice", "tls-port: 6380": "redis-tls"} {
		_, errs, status := cluster.Run(t, "serve", "--config", writeFile(t, "trivet.yaml", text))
		if status != 2 || !strings.Contains(errs, want) {
			t.Errorf("%q: exit status %d: %s", text, status, errs)
		}
	}
	mustCall(t, "serve", "--check-config", "--config", writeFile(t, "trivet.yaml", "bootstrap-expect: 1"))
	_, errs, status = cluster.Run(t, "serve", "--bootstrap-expect", "1", "--config", "none.yaml")
	if status != 2 || !strings.Contains(errs, "none.yaml") {
		t.Errorf("exit status %d: %s", status, errs)
	}
}

// TestConfigExample takes the file that trivet prints with all its lines: they are the
// defaults, and none is missing.
func TestConfigExample(t *testing.T) {
	example := mustCall(t, "config")
	var lines strings.Builder
	for line := range strings.Lines(example) {
		if setting, ok := strings.CutPrefix(line, "#"); ok && !strings.HasPrefix(setting, " ") && !strings.HasPrefix(setting, "#") {
			lines.WriteString(setting)
		}
	}
	from, err := readSettings(writeFile(t, "trivet.yaml", lines.String()))
	if err != nil {
		t.Fatal(err)
	}
	cmd := serveCommand()
	if err := fill(cmd.Flags(), from); err != nil {
		t.Error(err)
	}
	for _, f := range (&node.Config{}).Flags() {
		if _, ok := from.values[f.Name]; !ok {
			t.Errorf("%s is missing", f.Name)
		}
		if flag := cmd.Flags().Lookup(f.Name); flag.Value.String() != flag.DefValue {
			t.Errorf("%s is %q there, and %q by default", f.Name, flag.Value, flag.DefValue)
		}
	}
}

// TestServeFromFile runs a node whose settings come from a file, a variable and a flag, in
// the order of their strength, and finds it by a context.
func TestServeFromFile(t *testing.T) {
	n := cluster.New(t).Add() // for its addresses
	file := writeFile(t, "trivet.yaml", `
name: from-file
data: `+n.Dir+`
redis: `+n.Redis+`
classic: `+n.Classic+`
peer: `+n.Peer+`
gossip: `+n.Gossip+`
http: `+n.HTTP+`
join:
  - `+n.Gossip+`
bootstrap-expect: 1
max-clients: 17
max-client-memory: 201mb
maxmemory: 1gb
timeout: 3600
slowlog_max_len: 5
password: secret
log-level: error
`)
	t.Setenv("TRIVET_CONFIG", file)
	t.Setenv("TRIVET_MAX_CLIENTS", "18")
	t.Setenv("TRIVET_TIMEOUT", "30s") // is for other commands
	t.Setenv("TRIVET_MAX_CLIENT_MEMORY", "202mb")
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- run(ctx, []string{"serve", "--maxmemory-clients", "203mb"}, io.Discard) }()
	defer func() {
		stop()
		if err := <-ended; err != nil {
			t.Errorf("serve: %v", err)
		}
	}()
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	mustCall(t, "context", "add", "here", "--addr", n.Redis, "--password-file", writeFile(t, "password", "\ufeff# production\r\nsecret \r\n"))
	var out bytes.Buffer
	for end := time.Now().Add(time.Minute); run(t.Context(), []string{"status"}, &out) != nil && time.Now().Before(end); {
		time.Sleep(100 * time.Millisecond)
	}
	contains(t, out.String(), "from-file  leader")
	c := admin.Dialer{Password: "secret"}.Open(n.Redis)
	defer c.Close()
	for name, want := range map[string]string{"maxclients": "18", "maxmemory-clients": "212860928", "timeout": "3600", "slowlog-max-len": "5"} {
		if got := c.ConfigGet(t.Context(), name).Val()[name]; got != want {
			t.Errorf("%s is %s, not %s", name, got, want)
		}
	}
	testContexts(t, n.Redis)
}

// testContexts has the context "here" of a node with a password, which is the current one.
func testContexts(t *testing.T, addr string) {
	mustCall(t, "context", "add", "wrong", "--addr", addr, "--password", "not this", "--user", "default")
	mustCall(t, "status") // the first one is still in use
	file := filepath.Join(os.Getenv("XDG_CONFIG_HOME"), "trivet", "config.yaml")
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("%v, %v", info, err)
	}
	list := mustCall(t, "context", "list", "-o", "json")
	if contains(t, list, `"name": "wrong"`, `"current": true`, addr); strings.Contains(list, "not this") {
		t.Errorf("the list has the password: %s", list)
	}
	if _, err := call(t, "status", "--context", "wrong"); err == nil || !strings.Contains(err.Error(), "WRONGPASS") {
		t.Errorf("with a wrong password: %v", err)
	}
	mustCall(t, "status", "--context", "wrong", "--password", "secret") // a flag is stronger
	if _, err := call(t, "status", "--addr", addr); err == nil || !strings.Contains(err.Error(), "NOAUTH") {
		t.Errorf("an address gets the password of the current context: %v", err)
	}
	mustCall(t, "context", "use", "wrong")
	if _, err := call(t, "status"); err == nil {
		t.Error("the other context is not in use")
	}
	t.Setenv("TRIVET_CONTEXT", "here")
	mustCall(t, "status")
	if _, err := call(t, "status", "--addr", addr); err == nil || !strings.Contains(err.Error(), "NOAUTH") {
		t.Errorf("an address gets the password of the context in a variable: %v", err)
	}
	contains(t, mustCall(t, "__complete", "context", "use", ""), "here\nwrong\n")
	mustCall(t, "context", "remove", "here")
	if _, err := call(t, "status"); err == nil || !strings.Contains(err.Error(), `no context is called "here": use wrong`) {
		t.Errorf("a context that is gone: %v", err)
	}
}

func TestSecretsThatAreVariables(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"password: ${QUEUE_PASSWORD}":          "set TRIVET_PASSWORD",
		`password: "${QUEUE_PASSWORD}"`:        "set TRIVET_PASSWORD",
		"password: $QUEUE_PASSWORD":            "set TRIVET_PASSWORD",
		"peer-secret: ${QUEUE_PASSWORD_PEERS}": "set TRIVET_PEER_SECRET",
		"password: '${QUEUE_PASSWORD}'":        "",
		"password: $ecret":                     "",
	} {
		_, errs, status := cluster.Run(t, "serve", "--check-config", "--config", writeFile(t, "trivet.yaml", "bootstrap-expect: 1\n"+line+"\n"))
		if (status == 0) != (want == "") || !strings.Contains(errs, want) || strings.Contains(errs, "QUEUE_") {
			t.Errorf("%s: status %d, %s", line, status, errs)
		}
	}
}

func TestConfigErrorsShowNoPassword(t *testing.T) {
	t.Parallel()
	lines := []string{"password s3cr3t: x", "password=s3cr3t: x", "standby-of: joe:s3cr3t@h:1", "join: :s3cr3t@h:1", "otlp-endpoint: ftp://joe:s3cr3t@h"}
	_, errs, status := cluster.Run(t, "serve", "--check-config", "--config", writeFile(t, "trivet.yaml", strings.Join(lines, "\n")))
	if status != 2 || strings.Count(errs, "\n") != 1+len(lines) || strings.Contains(errs, "s3cr3t") {
		t.Errorf("status %d, %s", status, errs)
	}
}
