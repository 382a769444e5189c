// Package reference finds the Redis that tests compare trivet with, and starts every Redis, Valkey,
// Sentinel and Redis Cluster that tests use. See [Setup].
package reference

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
)

// Version is the release series whose replies trivet gives. .ci/steps.sh installs it.
const Version = "8.8"

// Server returns the path of the reference: REDIS_SERVER, or else the redis-server in PATH. It
// fails the test if that is missing or has another version.
func Server(t testing.TB) string {
	t.Helper()
	path, err := server()
	if err != nil {
		t.Fatalf("%v; set REDIS_SERVER to the path of Redis %s, which `micromamba create -p DIR -c conda-forge redis-server=%[2]s` installs in DIR/bin", err, Version)
	}
	return path
}

// Valkey returns the path of the Valkey 9.1 in VALKEY_SERVER. It fails the test if there is none.
func Valkey(t testing.TB) string {
	t.Helper()
	path := os.Getenv("VALKEY_SERVER")
	if out, _ := exec.Command(path, "--version").Output(); !strings.HasPrefix(string(out), "Valkey server v=9.1.") {
		t.Fatal("set VALKEY_SERVER to the path of Valkey 9.1, which `micromamba create -p DIR -c conda-forge valkey-server=9.1` installs in DIR/bin")
	}
	return path
}

var server = sync.OnceValues(func() (string, error) {
	return check(cmp.Or(os.Getenv("REDIS_SERVER"), Any))
})

// check returns the path of a program if it is the reference.
func check(program string) (string, error) {
	path, err := exec.LookPath(program)
	if err != nil {
		return "", err
	}
	out, err := exec.Command(path, "--version").Output()
	if err != nil {
		return "", fmt.Errorf("%s --version: %w", path, err)
	}
	if version, _, _ := strings.Cut(strings.TrimSpace(string(out)), " sha="); !strings.HasPrefix(version, "Redis server v="+Version+".") {
		return "", fmt.Errorf("%s is %q", path, version)
	}
	return path, nil
}
