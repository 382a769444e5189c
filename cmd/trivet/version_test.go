package main

import (
	"os/exec"
	"runtime/debug"
	"testing"

	"github.com/trivetdb/trivet/test/cluster"
)

// installed returns the build that "go install" makes of a version of the module.
func installed(version string) build {
	return buildOf(&debug.BuildInfo{Main: debug.Module{Version: version}})
}

func TestVersion(t *testing.T) {
	want := "trivet " + readBuild().String() + "\n"
	for _, args := range []string{"version", "--version"} {
		if got := mustCall(t, args); got != want {
			t.Errorf("trivet %s: %q", args, got)
		}
	}
	for _, c := range []struct {
		b    build
		want string
	}{
		{build{version: "dev"}, "dev"},
		{installed("(devel)"), "dev"},
		{installed("v1.2.3"), "1.2.3"},
		{installed("v0.0.0-20260131120000-0123456789ab"), "dev-0123456789ab (commit 0123456789ab, 2026-01-31T12:00:00Z)"},
		{installed("v1.2.4-0.20260131120000-0123456789ab"), "dev-0123456789ab (commit 0123456789ab, 2026-01-31T12:00:00Z)"},
		{build{version: "1.2.3", date: "today"}, "1.2.3 (today)"},
		{build{version: "1.2.3", commit: "abc", date: "today"}, "1.2.3 (commit abc, today)"},
		{build{version: "dev-abc", commit: "abc", changed: true}, "dev-abc (commit abc with changes)"},
	} {
		if got := c.b.String(); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

// TestVersionSet builds the program as an image is built.
func TestVersionSet(t *testing.T) {
	t.Parallel()
	bin := cluster.Build(t, "-ldflags", "-X main.version=1.2.3 -X main.commit=0123456 -X main.date=2026-01-31T12:00:00Z")
	out, err := exec.Command(bin, "version").CombinedOutput()
	if want := "trivet 1.2.3 (commit 0123456, 2026-01-31T12:00:00Z)\n"; err != nil || string(out) != want {
		t.Errorf("got %q, %v, want %q", out, err, want)
	}
}
