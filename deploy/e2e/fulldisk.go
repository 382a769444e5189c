package main

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"time"
)

// onSmallVolumes installs a second release on volumes that can be filled, and sends the
// clients to it.
func onSmallVolumes(ctx context.Context, s *suite) error {
	small := s.release("trivet-small")
	if err := s.makeVolumes(ctx, small); err != nil {
		return err
	}
	if err := small.apply(ctx, true); err != nil {
		return err
	}
	if err := small.settled(ctx, replicas); err != nil {
		return err
	}
	return s.visit(ctx, small)
}

func leaveSmallVolumes(ctx context.Context, s *suite) error {
	small := s.on
	if err := leave(ctx, s); err != nil {
		return err
	}
	return s.removeVolumes(ctx, small)
}

// fullLeader fills the leader's volume: another leads, and clients notice nothing. It
// stays full for longer than a node is given to get on.
func fullLeader(ctx context.Context, s *suite) (string, error) {
	leader, err := s.on.leader(ctx)
	if err != nil {
		return "", err
	}
	if err := s.fill(ctx, leader); err != nil {
		return "", err
	}
	s.say("full-leader: %s has no room", leader)
	time.Sleep(45 * time.Second)
	now, err := s.on.leader(ctx)
	if err == nil && now == leader {
		err = fmt.Errorf("%s still leads, without room", leader)
	}
	return "", errors.Join(err, s.free(ctx, leader), s.on.notRestarted(ctx))
}

// heardTime is how long it takes at most until all nodes know that writes are refused.
const heardTime = 5 * time.Second

// fullAll fills all volumes: writes are refused, reads go on.
func fullAll(ctx context.Context, s *suite) (string, error) {
	if _, err := s.writer.call(ctx, "SET", "kept", "v"); err != nil {
		return "", err
	}
	// The clients take jobs, so otherwise the writes from their address would only be slowed.
	for _, command := range [][]string{{"ACL", "SETUSER", "nobody"}, {"CONFIG", "SET", "worker-users", "nobody"}} {
		if _, err := s.writer.call(ctx, command...); err != nil {
			return "", err
		}
	}
	pods := s.on.podNames()
	if err := s.fill(ctx, pods...); err != nil {
		return "", err
	}
	began := time.Now()
	s.say("full-all: no node has room")
	var faults error
	for time.Since(began) < 15*time.Second {
		if v, err := s.writer.call(ctx, "GET", "kept"); v != "v" || err != nil {
			faults = errors.Join(faults, fmt.Errorf("a read gave %q, %v", v, err))
		}
		if _, err := s.writer.call(ctx, "SET", "new", "v"); !isFull(err) && time.Since(began) > heardTime {
			faults = errors.Join(faults, fmt.Errorf("a write gave %v", err))
		}
		time.Sleep(time.Second)
	}
	faults = errors.Join(faults, s.on.joined(ctx))
	began = time.Now()
	if err := errors.Join(faults, s.free(ctx, pods...)); err != nil {
		return "", err
	}
	err := until(ctx, "writes to go on", func() error {
		_, err := s.writer.call(ctx, "SET", "new", "v")
		return err
	})
	return fmt.Sprintf("writes again after %.0f s", time.Since(began).Seconds()), errors.Join(err, s.on.notRestarted(ctx))
}

// isFull reports whether a write was refused for want of room.
func isFull(err error) bool { return err != nil && strings.Contains(err.Error(), "MISCONF") }

// fill fills the volumes of pods, and writes until their nodes have used what they
// had at hand. They make room by removing old data, so it is done again until they
// stay full.
func (s *suite) fill(ctx context.Context, pods ...string) error {
	big := make([]byte, 384<<10)
	return until(ctx, "the nodes to have no room", func() error {
		for _, pod := range pods {
			if err := s.volume(ctx, fillVolume, pod); err != nil {
				return err
			}
		}
		for i := range 40 {
			_, _ = rand.Read(big)
			_, err := s.writer.call(ctx, "SET", fmt.Sprint("big", i%8), base64.StdEncoding.EncodeToString(big))
			if isFull(err) {
				break
			} else if err != nil {
				return err
			}
		}
		return s.on.full(ctx, pods)
	})
}

// full tells which of these pods have room.
func (r *release) full(ctx context.Context, pods []string) error {
	status, err := r.status(ctx, pods[0])
	full := map[string]bool{}
	for _, m := range status.Members {
		full[m.Name] = m.DiskFull
	}
	for _, pod := range pods {
		if !full[pod] {
			err = errors.Join(err, fmt.Errorf("%s has room", pod))
		}
	}
	return err
}

// free takes away what filled the volumes, and waits until the nodes have room.
func (s *suite) free(ctx context.Context, pods ...string) error {
	for _, pod := range pods {
		if err := s.volume(ctx, freeVolume, pod); err != nil {
			return err
		}
	}
	return until(ctx, "the nodes to have room", func() error {
		status, err := s.on.status(ctx, pods[0])
		for _, m := range status.Members {
			if m.DiskFull {
				err = errors.Join(err, fmt.Errorf("%s has none", m.Name))
			}
		}
		return err
	})
}

// notRestarted returns an error where a container of the release has been restarted.
func (r *release) notRestarted(ctx context.Context) error {
	pods, err := r.pods(ctx, r.name)
	for _, p := range pods {
		for _, c := range p.Status.ContainerStatuses {
			if c.RestartCount > 0 {
				err = errors.Join(err, fmt.Errorf("%s was restarted", p.Name))
			}
		}
	}
	return err
}
