//go:build unix

package reference

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCheck(t *testing.T) {
	for version, want := range map[string]string{
		"Redis server v=8.8.1":  "",
		"Redis server v=7.0.15": `is "Redis server v=7.0.15"`,
		"Redis server v=8.80.0": `is "Redis server v=8.80.0"`,
		"Valkey server v=8.8.0": `is "Valkey server v=8.8.0"`,
	} {
		program := filepath.Join(t.TempDir(), "redis-server")
		if err := os.WriteFile(program, []byte("#!/bin/sh\necho '"+version+" sha=0:0 bits=64'\n"), 0o755); err != nil {
			t.Fatal(err)
		}
		if _, err := check(program); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", version, err, want)
		}
	}
	if _, err := check(filepath.Join(t.TempDir(), "missing")); err == nil {
		t.Error("a missing program is accepted")
	}
}
