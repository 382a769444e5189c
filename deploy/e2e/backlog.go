package main

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/trivetdb/trivet/deploy/e2e/load"
)

// backlogStep is how many jobs one request to the writers' pod moves. The API server ends
// requests that take long.
const backlogStep = 16 << 10

// installDefault installs a second release with the chart's own values, and sends the clients to it.
func installDefault(ctx context.Context, s *suite) error {
	r := s.release("trivet-backlog")
	delete(r.set, "persistence.size")
	if err := r.apply(ctx, true); err != nil {
		return err
	}
	if err := r.settled(ctx, replicas); err != nil {
		return err
	}
	return s.visit(ctx, r)
}

// backlog fills a list, upgrades the release, replaces the leader's disk, and drains the list.
// No container may restart, as it would if it ran out of memory.
func backlog(ctx context.Context, s *suite) (string, error) {
	jobs := int(s.backlog.Value() / load.JobSize)
	note := fmt.Sprintf("%d jobs", jobs)
	for _, step := range []struct {
		name string
		run  func() error
	}{
		{"fill", func() error { return s.moveJobs(ctx, "push", jobs) }},
		{"upgrade", func() error { _, err := upgrade(ctx, s); return err }},
		{"lost disk", func() error { return s.on.replaceLeaderDisk(ctx) }},
		{"drain", func() error { return s.moveJobs(ctx, "pop", jobs) }},
	} {
		began := time.Now()
		err := step.run()
		if err == nil {
			err = s.on.notRestarted(ctx)
		}
		if err != nil {
			return note, fmt.Errorf("%s: %w", step.name, err)
		}
		took := fmt.Sprintf("%s %.0f s", step.name, time.Since(began).Seconds())
		s.say("backlog: %s", took)
		note += ", " + took
	}
	left, err := s.writer.call(ctx, "LLEN", load.BacklogKey)
	if err == nil && left != "0" {
		err = fmt.Errorf("%s more jobs came back than were pushed", left)
	}
	return note, err
}

// moveJobs has the writers' pod push or pop the first n jobs.
func (s *suite) moveJobs(ctx context.Context, verb string, n int) error {
	for from := 0; from < n; from += backlogStep {
		if from%(32*backlogStep) == 0 {
			s.say("backlog: %s, %d of %d jobs done", verb, from, n)
		}
		body, err := json.Marshal(load.Jobs{From: from, To: min(from+backlogStep, n)})
		if err != nil {
			return err
		}
		if _, err := s.kube.ask(ctx, "POST", s.writer.pod, load.Port, verb, "", body); err != nil {
			return err
		}
	}
	return nil
}

// replaceLeaderDisk deletes the leader's volume and waits until its pod has copied the data. That
// pod then leads again, so that replies come from the new copy.
func (r *release) replaceLeaderDisk(ctx context.Context) error {
	pod, err := r.leader(ctx)
	if err != nil {
		return err
	}
	if err := r.loseDisks(ctx, pod); err != nil {
		return err
	}
	// The copy may take longer than settled waits.
	if err := until(ctx, pod+" to catch up", func() error { return r.unsettled(ctx, replicas) }); err != nil {
		return err
	}
	if now, err := r.leader(ctx); err != nil || now == pod {
		return err
	}
	if err := r.exec(ctx, pod, "transfer-leader", pod); err != nil {
		return err
	}
	return r.settled(ctx, replicas)
}
