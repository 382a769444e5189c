package main

import (
	"fmt"
	"strings"
	"testing"
)

// checkTarget compares the connection flags of a command with want.
func checkTarget(t *testing.T, want string, args ...string) {
	t.Helper()
	value, err := resolve(t, args...)
	got := fmt.Sprintf("%s %s:%s tls=%s", value("addr"), value("user"), value("password"), value("tls"))
	if err != nil || got != want {
		t.Errorf("%q: got %q, %v; want %q", args, got, err, want)
	}
}

// TestTarget gives each address as a flag, as a variable and in a context.
func TestTarget(t *testing.T) {
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	t.Setenv("HOME", "/home/joe")
	for addr, want := range map[string]string{
		"a:1, b:2":                               "[a:1,b:2] : tls=false",
		"a,6380,::1":                             "[a:6379,127.0.0.1:6380,[::1]:6379] : tls=false",
		"~/my data/trivet.sock,unix:///a@b":      "[/home/joe/my data/trivet.sock,/a@b] : tls=false",
		"redis://a":                              "[a:6379] : tls=false",
		"redis://:s3cret@a:1/0, b:2":             "[a:1,b:2] :s3cret tls=false",
		"rediss://joe:s3c%40,r,et@[::1]:1":       "[[::1]:1] joe:s3c@,r,et tls=true",
		"redis://:s3c@a,redis://:s3c@b":          "[a:6379,b:6379] :s3c tls=false",
		"redis://a?password=s3c&dial_timeout=1s": "[a:6379] :s3c tls=false",
		"joe:s3cret@a:1":                         "[a:1] joe:s3cret tls=false",
	} {
		t.Run("", func(t *testing.T) {
			checkTarget(t, want, "status", "--addr", addr)
			for _, save := range []func(){
				func() { writeContexts(t, "\ufeffcurrent: p\r\ncontexts:\r\n  p: {addr: '"+addr+"'}\r\n") },
				func() { writeContexts(t, "contexts:\n"); mustCall(t, "context", "add", "p", "--addr", addr) },
			} {
				save()
				checkTarget(t, want, "status")
				if list := mustCall(t, "context", "list") + mustCall(t, "context", "list", "-o", "json"); strings.Contains(list, "s3c") {
					t.Errorf("the list shows the password: %s", list)
				}
			}
			t.Setenv("TRIVET_ADDR", addr)
			checkTarget(t, want, "status")
		})
	}
}

func TestTargetPrecedence(t *testing.T) {
	const url = "rediss://joe:url@a:1/2"
	checkTarget(t, "[a:1] ann:flag tls=true", "status", "--addr", url, "--user", "ann", "--password", "flag", "--tls=no")
	checkTarget(t, "[a:1] joe:file tls=true", "status", "--addr", url, "--password-file", writeFile(t, "password", "file\n"))
	checkTarget(t, "[a:1] : tls=true", "status", "--addr", "redis://a:1", "--tls=yes")
	t.Setenv("TRIVET_PASSWORD", "variable")
	checkTarget(t, "[a:1] joe:url tls=true", "status", "--addr", url)
	checkTarget(t, "[a:1] joe:variable tls=false", "status", "--addr", "redis://joe@a:1")
	if value, err := resolve(t, "purge", "q", "--addr", url); err != nil || value("db") != "2" {
		t.Errorf("purge uses database %s: %v", value("db"), err)
	}
	if value, err := resolve(t, "queues", "--addr", url); err != nil || value("db") != "0" {
		t.Errorf("queues lists only database %s: %v", value("db"), err)
	}
}

// TestURLsAreRedacted makes mistakes with URLs that hold a password.
func TestURLsAreRedacted(t *testing.T) {
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	for args, want := range map[string]string{
		"status --addr redis://:s3c/ret@a":             "%2F for /",
		"status --addr redis://:1#s3cret@a":            "%23 for #",
		`status --addr redis://:s3c="ret@a`:            "invalid argument",
		"status --addr http://:s3cret@a":               "use redis://",
		"status --addr redis://s3cret@a":               "a user and no password",
		"status --addr redis://:s3c@a,rediss://:s3c@b": "the URLs differ",
		"status redis://:s3cret@a":                     "--addr",
		"status -as3cret":                              "unknown flag: -a; did you mean --password?",
		"status --context redis://:s3cret@a":           "no context is called",
		"redis://:s3cret@a":                            "unknown command",
		"context add p --addr redis://:s3cret@a/2":     "remove the database 2",
		"restore x --addr redis://:s3cret@a/2":         "remove the database 2",
		"restore redis://:s3cret@a":                    "trivet import",
		"backup --output https://joe:s3cret@a/b":       "only s3://",
		"import redis://:1/s3cret@a":                   "%2F for /",
		"import joe:s3cret@a:6379":                     "write redis://joe:xxxxx@a:6379",
	} {
		refusedSafely(t, want, strings.Fields(args)...)
	}
	writeContexts(t, "contexts:\n  p: {addr: ['redis://:s3c/ret@a']}\n  q: {addr: 'redis://s3cret@a'}\n")
	if list := mustCall(t, "context", "list"); strings.Contains(list, "s3c") {
		t.Errorf("the list shows the password: %s", list)
	}
	writeContexts(t, "contexts:\n  p: s3cret\n")
	refusedSafely(t, "line 2", "status")
}
