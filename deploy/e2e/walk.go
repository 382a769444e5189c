package main

import (
	"bufio"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"
)

// A step is a section of a page with its commands.
type step struct {
	title  string
	script string   // the blocks of code, as they are printed
	prints []string // what their output must contain
}

var (
	headings = regexp.MustCompile(`(?m)^## (.+)$`)
	prints   = regexp.MustCompile(`# prints "(.+)"`)
)

// steps returns the sections of a page of documentation that have commands. Code is indented
// by four spaces; a comment `# prints "text"` says what the section's output contains.
func steps(page string) (all []step) {
	at := headings.FindAllStringSubmatchIndex(page, -1)
	for i, m := range at {
		end := len(page)
		if i+1 < len(at) {
			end = at[i+1][0]
		}
		s := step{title: page[m[2]:m[3]]}
		for line := range strings.Lines(page[m[1]:end]) {
			if code, ok := strings.CutPrefix(line, "    "); ok {
				s.script += code
			} else if strings.TrimSpace(line) == "" {
				s.script += "\n"
			}
		}
		for _, found := range prints.FindAllStringSubmatch(s.script, -1) {
			s.prints = append(s.prints, found[1])
		}
		if strings.TrimSpace(s.script) != "" {
			all = append(all, s)
		}
	}
	return all
}

// walk runs the commands of a page in one shell, as a reader would, and says how long each
// section took. replace has pairs of words, the first of which cannot be reached here.
func (s *suite) walk(ctx context.Context, page string, replace ...string) (string, error) {
	text, err := os.ReadFile(filepath.Join(s.repo, "docs", page))
	if err != nil {
		return "", err
	}
	const mark = "\x1edone"
	all := steps(string(text))
	script := "set -eo pipefail\n"
	for _, step := range all {
		script += strings.NewReplacer(replace...).Replace(step.script) + "\necho; echo '" + mark + "'\n"
	}
	out, ended, err := runScript(ctx, script)
	if err != nil {
		return "", err
	}
	defer out.Close()
	var times []string
	var output strings.Builder
	var fault error
	began := time.Now()
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if lines.Text() != mark {
			output.WriteString(lines.Text() + "\n")
			continue
		}
		step := all[len(times)]
		took := fmt.Sprintf("%s %.0f s", step.title, time.Since(began).Seconds())
		s.say("%s: %s", page, took)
		for _, want := range step.prints {
			if !strings.Contains(output.String(), want) {
				fault = errors.Join(fault, fmt.Errorf("%s: %s does not print %q, but:\n%s", page, step.title, want, output.String()))
			}
		}
		times = append(times, took)
		output.Reset()
		began = time.Now()
	}
	if err := <-ended; err != nil {
		fault = errors.Join(fault, fmt.Errorf("%s, after %q: %w\n%s", page, times, err, output.String()))
	}
	return strings.Join(times, ", "), fault
}

// runScript runs a script in a directory of its own. Out is what it prints, until it and all
// that it started in the background have ended; ended then has its error.
func runScript(ctx context.Context, script string) (out *os.File, ended <-chan error, err error) {
	dir, err := os.MkdirTemp("", "trivet-e2e-")
	if err != nil {
		return nil, nil, err
	}
	out, in, err := os.Pipe()
	if err != nil {
		return nil, nil, errors.Join(err, os.RemoveAll(dir))
	}
	defer in.Close()
	cmd := exec.CommandContext(ctx, "bash", "-c", script)
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, in, in
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := cmd.Start(); err != nil {
		return nil, nil, errors.Join(err, out.Close(), os.RemoveAll(dir))
	}
	end := make(chan error, 1)
	go func() {
		err := cmd.Wait()
		syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		end <- errors.Join(err, os.RemoveAll(dir))
	}()
	return out, end, nil
}

// prepareFirstSteps loads stand-ins for the Python and Node.js images that
// docs/kubernetes-start.md pulls. It leaves out trivet's image, which the page must load itself.
func prepareFirstSteps(ctx context.Context, s *suite) error {
	languages, err := s.made(ctx, "languages")
	if err != nil {
		return err
	}
	for _, name := range []string{"docker.io/library/python:3.15-slim", "docker.io/library/node:26-slim"} {
		if err := s.kit.pack(ctx, name, languages); err != nil {
			return err
		}
	}
	return nil
}

// loadDefaultImage builds and loads the image that the chart uses by default.
func (s *suite) loadDefaultImage(ctx context.Context) error {
	dir, err := os.MkdirTemp("", "trivet-e2e-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if out, err := exec.CommandContext(ctx, filepath.Join(s.repo, "deploy", "image.sh"), dir, "amd64").CombinedOutput(); err != nil {
		return fmt.Errorf("deploy/image.sh: %w\n%s", err, out)
	}
	images, err := filepath.Glob(filepath.Join(dir, "*.tar"))
	if err != nil {
		return err
	}
	_, err = s.kit.run(ctx, "load-image", images...)
	return err
}

// made returns a directory that the script of this name makes in deploy/e2e. It is kept until
// the script changes.
func (s *suite) made(ctx context.Context, name string) (string, error) {
	script := filepath.Join(s.repo, "deploy", "e2e", name)
	text, err := os.ReadFile(script)
	if err != nil {
		return "", err
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(cache, "trivet-e2e", fmt.Sprintf("%s-%x", name, sha256.Sum256(text))[:len(name)+13])
	if _, err := os.Stat(dir); !errors.Is(err, os.ErrNotExist) {
		return dir, err
	}
	s.say("%s makes %s, once", script, dir)
	unfinished := dir + ".new"
	if err := errors.Join(os.RemoveAll(unfinished), os.MkdirAll(unfinished, 0o755)); err != nil {
		return "", err
	}
	if out, err := exec.CommandContext(ctx, script, unfinished).CombinedOutput(); err != nil {
		return "", fmt.Errorf("%s: %w\n%s", script, err, out)
	}
	return dir, os.Rename(unfinished, dir)
}

// firstSteps follows docs/kubernetes-start.md, with the kit in place of kind. The page installs
// the chart from the clone, so it first checks that helm can also pull the chart of a release.
func firstSteps(ctx context.Context, s *suite) (string, error) {
	if err := pullChart(ctx, s.repo); err != nil {
		return "", err
	}
	repo, err := filepath.Abs(s.repo)
	if err != nil {
		return "", err
	}
	loadImage, err := filepath.Abs(filepath.Join(s.kit.dir, "load-image"))
	if err != nil {
		return "", err
	}
	return s.walk(ctx, "kubernetes-start.md",
		"deploy/image.sh", repo+"/deploy/image.sh",
		"./helm/trivet", repo+"/helm/trivet",
		"/tmp/trivet-image", `"$PWD"/image`,
		"kind load image-archive", loadImage)
}

// pullChart has helm read the chart from an OCI registry, packaged as for a release.
func pullChart(ctx context.Context, repo string) error {
	address, end, err := serveChart(ctx, repo)
	if err != nil {
		return err
	}
	defer end()
	if out, err := exec.CommandContext(ctx, "helm", "show", "chart", "oci://"+address+"/charts/trivet", "--plain-http").CombinedOutput(); err != nil {
		return fmt.Errorf("helm show chart: %w\n%s", err, out)
	}
	return nil
}
