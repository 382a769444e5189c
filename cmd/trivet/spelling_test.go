package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/spf13/cobra"

	"github.com/trivetdb/trivet/cmd/trivet/internal/usage"
)

// resolve runs a command up to the point where it would start its work, and returns the values of
// its flags.
func resolve(t *testing.T, args ...string) (value func(flag string) string, err error) {
	t.Helper()
	root := rootCommand()
	cmd, _, err := root.Find(args)
	if err != nil {
		t.Fatal(err)
	}
	if cmd.Name() == "serve" {
		args = append(args, "--check-config", "--bootstrap-expect", "1", "--name", "a")
	} else {
		cmd.RunE = func(*cobra.Command, []string) error { return nil }
	}
	root.SetArgs(args)
	root.SetOut(io.Discard)
	return func(flag string) string { return cmd.Flag(flag).Value.String() }, root.Execute()
}

// TestSpellings gives each value as a flag, as a variable and in a file.
func TestSpellings(t *testing.T) {
	home := filepath.Dir(writeFile(t, "password", "secret\n"))
	t.Setenv("HOME", home)
	for _, c := range []struct{ flag, text, want string }{
		{"max-memory", "2Gi", "2147483648"},
		{"max-memory", "2G", "2000000000"},
		{"snapshot-bytes", "1.5gb", "1610612736"},
		{"max-client-memory", "512 MiB", "536870912"},
		{"protected-mode", "false", "no"},
		{"protected-mode", "On", "yes"},
		{"tls-auth-clients", "off", "no"},
		{"kubernetes-labels", "no", "false"},
		{"on-follower", "Forward", "forward"},
		{"log-level", "WARNING", "WARNING"},
		{"log-format", "JSON", "JSON"},
		{"heartbeat-timeout", "500 ms", "500ms"},
		{"join", "a:1, b:2 ,", "[a:1,b:2]"},
		{"join", "a.example.org ::1 7947", "[a.example.org:7946,[::1]:7946,127.0.0.1:7947]"},
		{"queue-metrics", `a b, "c, d"`, `[a b,"c, d"]`},
		{"skip-entry", "1, 2", "[1,2]"},
		{"redis", "6380", "127.0.0.1:6380"},
		{"redis", ":6380", ":6380"},
		{"redis", "0.0.0.0", "0.0.0.0:6379"},
		{"redis", "redis://localhost:6380", "localhost:6380"},
		{"http", "http://127.0.0.1:80/", "127.0.0.1:80"},
		{"data", "~/trivet", home + "/trivet"},
		{"password-file", "~/password, ~/old", "[" + home + "/password," + home + "/old]"},
		{"password", " a, yes ~/ ", " a, yes ~/ "},
	} {
		t.Run(c.flag, func(t *testing.T) {
			check := func(source string, args ...string) {
				value, err := resolve(t, append([]string{"serve"}, args...)...)
				if err != nil || value(c.flag) != c.want {
					t.Errorf("%q as a %s: got %q, %v; want %q", c.text, source, value(c.flag), err, c.want)
				}
			}
			key := strings.ReplaceAll(c.flag, "-", "_")
			check("flag", "--"+key+"="+c.text)
			check("setting", "--config", writeFile(t, "trivet.yaml", key+": '"+c.text+"'\n"))
			t.Setenv(environmentName(c.flag), c.text)
			check("variable")
		})
	}
}

func inUTF16(text string) string {
	saved := []byte{0xff, 0xfe}
	for _, unit := range utf16.Encode([]rune(text)) {
		saved = append(saved, byte(unit), byte(unit>>8))
	}
	return string(saved)
}

func TestConfigAccepted(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.Mkdir("~", 0o700); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ text, flag, want string }{
		{"", "password", ""},
		{"password: null", "password", ""},
		{"password: ~", "password", ""},
		{`password: ""`, "password", ""},
		{`password: "null"`, "password", "null"},
		{"password: '#s3cret'", "password", "#s3cret"},
		{"password: s3#cret # a comment", "password", "s3#cret"},
		{"password: 007", "password", "007"},
		{"password: !!str 007", "password", "007"},
		{"---\npassword: s3cret\n---\n# the end\n", "password", "s3cret"},
		{"<<: {password: s3cret}", "password", "s3cret"},
		{"\ufeffpassword: s3cret\r\n", "password", "s3cret"},
		{inUTF16("password: s3cret\r\n"), "password", "s3cret"},
		{"max-memory:\njoin: null", "join", "[]"},
		{"gossip: 8000\njoin: [a.example.org]", "join", "[a.example.org:8000]"},
		{"queue-metrics: [' a, b']", "queue-metrics", `[" a, b"]`},
		{"db-maxmemory: {2: 1.5 GB, 1: 2Mi}", "db-maxmemory", "1=2097152 2=1610612736"},
		{"db-maxmemory-policy: [1=volatile-lrm, 2=allkeys-lrm]", "db-maxmemory-policy", "1=volatile-lrm 2=allkeys-lrm"},
		{"worker-users: [a, b]", "worker-users", "a b"},
		{"queue-limits: {mail: 1000, 'bull:*': 5000/64mb}", "queue-limits", "bull:*=5000/64mb mail=1000"},
		{"data: null", "data", "data"},
		{"data: ~", "data", "~"}, // it exists, and may hold the node's data
	} {
		value, err := resolve(t, "serve", "--config", writeFile(t, "trivet.yaml", c.text))
		if err != nil || value(c.flag) != c.want {
			t.Errorf("%q: got %q, %v; want %q", c.text, value(c.flag), err, c.want)
		}
	}
}

// refusedSafely checks that a command fails with a usage error that has want, and not "s3c".
func refusedSafely(t *testing.T, want string, args ...string) {
	t.Helper()
	out, err := call(t, args...)
	if !usage.Is(err) || !strings.Contains(err.Error(), want) || strings.Contains(out+err.Error(), "s3c") {
		t.Errorf("%q: got %q, %v; want a usage error with %q and no password", args, out, err, want)
	}
}

// TestSwallowedSecrets refuses each way in which YAML loses a password.
func TestSwallowedSecrets(t *testing.T) {
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	for value, want := range map[string]string{
		"": "there is no value", "#s3cret": "as a comment", "|": "there is no value", "!": "there is no value",
		"!s3cret": "as a tag", "!!s3cret": "as a tag", "!s3c ret": "as a tag", "&s3cret": "as an anchor",
		"*s3cret": "as an alias", "[s3cret]": "single quotes", "{s3cret}": "single quotes",
		"@s3cret": "single quotes", "s3c: ret": "single quotes", `"s3c\qret"`: "single quotes",
	} {
		for _, flag := range secretFlags {
			refusedSafely(t, want, "serve", "--check-config", "--config", writeFile(t, "trivet.yaml", "bootstrap-expect: 1\n"+flag+": "+value+"\n"))
		}
		text := "current: p\ncontexts:\n  p:\n    addr: [127.0.0.1:1]\n    password: " + value + "\n"
		file := writeContexts(t, text)
		refusedSafely(t, want, "status")
		if _, err := call(t, "context", "add", "q", "--addr", "a:1"); err == nil {
			t.Errorf("%q: context add succeeds", value)
		}
		if now, err := os.ReadFile(file); err != nil || string(now) != text {
			t.Errorf("%q: the contexts are now %q, %v", value, now, err)
		}
	}
}

func writeContexts(t *testing.T, text string) string {
	t.Helper()
	file := filepath.Join(os.Getenv("XDG_CONFIG_HOME"), "trivet", "config.yaml")
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestConfigRefused(t *testing.T) {
	check := func(text, want string) {
		t.Helper()
		refusedSafely(t, want, "serve", "--check-config", "--bootstrap-expect", "1", "--config", writeFile(t, "trivet.yaml", text))
	}
	for text, want := range map[string]string{
		"name: a\n---\npassword: s3cret\n":          "line 2: a second YAML document",
		"name: a\npassword:s3cret\n":                "a space after the colon",
		"password:s3cret\n":                         "a space after the colon",
		"{password:s3cret}":                         "a space after the colon",
		"name: a\npassword:\u00a0s3cret\n":          "line 2 has a non-breaking space",
		"requirepass: s3cret":                       "did you mean password?",
		"password-file: !s3cret":                    "as a tag",
		"requirepass s3cret\nport 6379\n":           "looks like a redis.conf",
		"# Redis\nport 6379\n\n# Bind\nbind ::1\n":  "looks like a redis.conf",
		"TRIVET_PASSWORD=s3cret\n":                  "name=value",
		"on-follower: forward\non_follower: x\n":    "also set in line 1",
		"max-memory: 1,5gb":                         "decimals or thousands",
		"max-memory: 1.5":                           "number of bytes",
		"peer-auth: false":                          "use required, mixed or off",
		"http: off":                                 "use host:port",
		"redis: redis://:s3cret@localhost:6379":     "not a URL",
		"advertise: redis://:s3cret@localhost:6379": "not a URL",
		"join: redis://:s3c, s3c@localhost":         "not a URL",
		"announce: redis://s3cret@localhost":        "use host:port",
		"otlp-endpoint: grpc://joe:s3cret@host":     "OTLP over HTTP",
	} {
		check(text, want)
	}
	t.Setenv("TRIVET_PASSWORD", "")
	check("password: s3cret", "TRIVET_PASSWORD is empty")
}
