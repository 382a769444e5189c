package main

import (
	"context"
	"fmt"
	"strings"
)

// offlineJobs make a list that a restore does not keep in memory, so that the other pods have to copy cold data.
const offlineJobs = 200_000

// restoreOffline follows "Restore" in docs/kubernetes.md with a backup. The restored pod then loses its disk, and
// must get the data from the others, although the values still ask for a restore.
func restoreOffline(ctx context.Context, s *suite) (string, error) {
	old := s.on
	old.set["backup.enabled"] = "true"
	if err := old.apply(ctx, false); err != nil {
		return "", err
	}
	if err := s.moveJobs(ctx, "push", offlineJobs); err != nil {
		return "", err
	}
	if err := s.rest(ctx); err != nil {
		return "", err
	}
	file, err := old.backup(ctx, "e2e-offline")
	if err != nil {
		return "", err
	}
	note, err := s.restoreAs(ctx, "trivet-offline", map[string]string{
		"restore.offline": "true", "restore.source": file, "restore.existingClaim": old.name + "-backup",
	})
	if err != nil {
		return "", err
	}
	if err := s.on.apply(ctx, true); err != nil {
		return "", fmt.Errorf("upgrade: %w", err)
	}
	if err := s.on.loseDisks(ctx, s.on.name+"-0"); err != nil {
		return "", err
	}
	if err := s.on.settled(ctx, replicas); err != nil {
		return "", err
	}
	return note, s.moveJobs(ctx, "pop", offlineJobs)
}

// restoreMoment follows the same section with an archive, whose archiver is replaced while clients write.
func restoreMoment(ctx context.Context, s *suite) (string, error) {
	old := s.on
	old.set["archive.enabled"] = "true"
	if err := old.apply(ctx, false); err != nil {
		return "", err
	}
	if err := s.replaceArchiver(ctx); err != nil {
		return "", err
	}
	if err := s.moveJobs(ctx, "push", offlineJobs); err != nil {
		return "", err
	}
	if err := s.rest(ctx); err != nil {
		return "", err
	}
	if _, err := s.writer.call(ctx, "FLUSHALL"); err != nil {
		return "", err
	}
	flush, err := old.archiveLists(ctx, `(?i)(before:\w+) +flush`)
	if err != nil {
		return "", err
	}
	note, err := s.restoreAs(ctx, "trivet-moment", map[string]string{
		"restore.offline": "true", "restore.source": "/", "restore.existingClaim": old.name + "-archive", "restore.at": flush[1],
	})
	if err != nil {
		return "", err
	}
	return note, s.moveJobs(ctx, "pop", offlineJobs)
}

// replaceArchiver restarts the archiver's Deployment, and fails if that leaves a gap.
func (s *suite) replaceArchiver(ctx context.Context) error {
	deployment := "deploy/" + s.on.name + "-archive"
	before, err := s.gapsSoFar(ctx, "before-the-restart")
	if err != nil {
		return err
	}
	if _, err := s.on.kubectl(ctx, "", "rollout", "restart", deployment); err != nil {
		return err
	}
	if _, err := s.on.kubectl(ctx, "", "rollout", "status", deployment, "--timeout=2m"); err != nil {
		return err
	}
	after, err := s.gapsSoFar(ctx, "after-the-restart")
	if err == nil && after > before {
		err = fmt.Errorf("the new archiver has left %d gaps", after-before)
	}
	return err
}

// gapsSoFar counts the gaps of the archive once that has the present, which it tells by the purge of a new queue.
func (s *suite) gapsSoFar(ctx context.Context, queue string) (int, error) {
	if _, err := s.on.archiveLists(ctx, anyPeriod); err != nil {
		return 0, err
	}
	if _, err := s.writer.call(ctx, "RPUSH", queue, "job"); err != nil {
		return 0, err
	}
	if _, err := s.on.inArchiver(ctx, "purge", queue, "--yes"); err != nil {
		return 0, err
	}
	listing, err := s.on.archiveLists(ctx, `(?s).*`+queue+`.*`)
	if err != nil {
		return 0, err
	}
	return strings.Count(listing[0], " gap"), nil
}
