package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// firstVersion is the version before, for as long as there is no tag.
const firstVersion = "f45931dc"

// versionBefore returns the commit to upgrade from: the last tag's before this one.
func (s *suite) versionBefore(ctx context.Context) string {
	cmd := exec.CommandContext(ctx, "git", "describe", "--tags", "--abbrev=0", "HEAD^")
	cmd.Dir = s.repo
	if out, err := cmd.Output(); err == nil {
		return strings.TrimSpace(string(out))
	}
	return firstVersion
}

// installOld builds the version before, installs it with its own chart as a second
// release, and sends the clients to it.
func installOld(ctx context.Context, s *suite) error {
	dir, err := os.MkdirTemp("", "trivet-e2e-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	version := s.versionBefore(ctx)
	s.say("versions: build %s", version)
	cmd := exec.CommandContext(ctx, "sh", "-c", `git archive --output="$2/source.tar" "$1" && tar -xf "$2/source.tar" -C "$2"`, "sh", version, dir)
	cmd.Dir = s.repo
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("the sources of %s, which take a clone with its history: %w\n%s", version, err, out)
	}
	old := s.release("trivet-old")
	old.chart, old.set["image.tag"] = filepath.Join(dir, "helm", "trivet"), version
	image, _, _ := cutLast(s.image, ":")
	if err := s.build(ctx, dir, version, image+":"+version); err != nil {
		return err
	}
	if err := old.apply(ctx, true); err != nil {
		return err
	}
	if err := old.settled(ctx, replicas); err != nil {
		return err
	}
	old.chart = s.chart()
	return s.visit(ctx, old)
}

// versions upgrades as docs/upgrading.md says, with the level held back; goes back to
// the version before, upgrades again, and lets the level go.
func versions(ctx context.Context, s *suite) (string, error) {
	r := s.on
	before, err := r.level(ctx)
	if err != nil {
		return "", err
	}
	after, err := s.back.level(ctx) // runs the present version alone
	if err != nil {
		return "", err
	}
	_, tag, _ := cutLast(s.image, ":")
	held := fmt.Sprintf("image.tag=%s,server.maxLevel=%d", tag, before)
	steps := []struct {
		about string
		args  []string
	}{
		{"upgrade", []string{"upgrade", r.name, r.chart, "--reset-then-reuse-values", "--set", held}},
		{"roll back", []string{"rollback", r.name}},
		{"upgrade again", []string{"upgrade", r.name, r.chart, "--reset-then-reuse-values", "--set", held}},
		{"let the level go",
			[]string{"upgrade", r.name, r.chart, "--reset-then-reuse-values", "--set", "server.maxLevel="}},
	}
	for _, step := range steps {
		if level, err := r.level(ctx); err != nil || level != before {
			return "", fmt.Errorf("the level is %d, not %d (%v)", level, before, err)
		}
		s.say("versions: %s", step.about)
		if _, err := r.helm(ctx, append(step.args, "--wait", "--timeout", "5m")...); err != nil {
			return "", err
		}
		if err := r.settled(ctx, replicas); err != nil {
			return "", err
		}
	}
	return fmt.Sprintf("level %d, then %d", before, after), until(ctx, "the level to be raised", func() error {
		level, err := r.level(ctx)
		if err == nil && level != after {
			err = fmt.Errorf("it is %d, not %d", level, after)
		}
		return err
	})
}

// level returns the cluster's level, which all members have.
func (r *release) level(ctx context.Context) (uint64, error) {
	status, err := r.status(ctx, r.name+"-0")
	if err != nil {
		return 0, err
	}
	for _, m := range status.Members {
		if m.Level != status.Members[0].Level {
			return 0, fmt.Errorf("%s is at level %d, %s at %d", m.Name, m.Level, status.Members[0].Name, status.Members[0].Level)
		}
	}
	return status.Members[0].Level, nil
}
