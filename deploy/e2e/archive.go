package main

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"
)

// anyPeriod matches the listing of an archive that can restore something.
const anyPeriod = `CLUSTER\n\d`

// inArchiver runs trivet in the archiver's pod.
func (r *release) inArchiver(ctx context.Context, args ...string) (string, error) {
	return r.kubectl(ctx, "", append([]string{"exec", "deploy/" + r.name + "-archive", "--", "/trivet"}, args...)...)
}

// archiveLists waits until the listing of the archive matches a pattern.
func (r *release) archiveLists(ctx context.Context, pattern string) (match []string, err error) {
	wait, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	err = until(wait, "the archive", func() error {
		out, err := r.inArchiver(ctx, "restore", "/archive/")
		if match = regexp.MustCompile(pattern).FindStringSubmatch(out); err == nil && match == nil {
			err = fmt.Errorf("it lists %q", out)
		}
		return err
	})
	return match, err
}

// undoPurge follows "Someone deleted a queue" in docs/backup.md.
func undoPurge(ctx context.Context, s *suite) (note string, err error) {
	r := s.on
	r.set["archive.enabled"] = "true"
	defer func() {
		delete(r.set, "archive.enabled")
		err = errors.Join(err, r.apply(ctx, false))
	}()
	if err := r.apply(ctx, false); err != nil {
		return "", err
	}
	if _, err := r.archiveLists(ctx, anyPeriod); err != nil {
		return "", err
	}
	if _, err := s.writer.call(ctx, "RPUSH", "mail", "first", "second"); err != nil {
		return "", err
	}
	if _, err := r.inArchiver(ctx, "purge", "mail", "--yes"); err != nil {
		return "", err
	}
	event, err := r.archiveLists(ctx, `(before:\w+) +purge .*mail`)
	if err != nil {
		return "", err
	}
	if _, err := r.inArchiver(ctx, "restore", "/archive/", "--at", event[1], "--queue", "mail", "--yes"); err != nil {
		return "", err
	}
	if jobs, err := s.writer.call(ctx, "LRANGE", "mail", "0", "-1"); err != nil || !strings.Contains(jobs, "second") {
		return "", fmt.Errorf("the restored queue has %q (%w)", jobs, err)
	}
	return "restored", nil
}
