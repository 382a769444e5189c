package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"github.com/trivetdb/trivet/test/bench/backlog"
	"github.com/trivetdb/trivet/test/bench/peer"
	"github.com/trivetdb/trivet/test/bench/report"
)

// measureBacklogs measures the rows that -backlog selects. They are not part of the default run,
// because they need root, hours, and tens of gigabytes.
func measureBacklogs(ctx context.Context, b *bench, o options, dir string) error {
	resolved, err := o.backlog.Resolve(o.short)
	if err != nil {
		return err
	}
	env := &backlog.Env{Options: resolved, Rounds: cmp.Or(o.rounds, 5), Time: b.cell, Say: b.say}
	if o.short {
		env.Rounds = b.rounds
	}
	scenarios, err := env.Scenarios()
	if err != nil {
		return err
	}
	b.say("building")
	b.machine = peer.Machine{Dir: dir, Single: env.SingleNode}
	if b.machine.Trivet, err = buildTrivet(ctx, "../..", filepath.Join(dir, "trivet")); err != nil {
		return err
	}
	b.run = &report.Run{
		Commit: describeCommit(), Began: b.begun.Format(time.RFC3339), Machine: machine(dir),
		Versions: map[string]string{"go": runtime.Version()}, Rounds: env.Rounds, Seconds: env.Time.Seconds(),
	}
	if env.SingleNode {
		b.run.Machine += "; a single node of trivet"
	}
	env.Machine = b.machine
	built := map[string]string{} // several scenarios may compare with a commit
	env.Build = func(ctx context.Context, commit string) (_ string, err error) {
		if built[commit] == "" {
			built[commit], err = buildCommit(ctx, commit, filepath.Join(dir, fmt.Sprint("before", len(built))))
		}
		return built[commit], err
	}
	env.Goal = func(g report.Goal) {
		b.run.Goals = append(b.run.Goals, g)
		b.say("%v", g)
	}
	env.Backlog = func(l report.Backlog) { b.run.Backlogs = append(b.run.Backlogs, l) }
	var steps []step
	for _, s := range scenarios {
		steps = append(steps, step{name: "backlog " + strings.Join(s.Rows, ","), takes: s.Takes, do: func(ctx context.Context) error { return s.Run(ctx, env) }})
	}
	b.all(ctx, steps)
	fmt.Printf("Commit %s; %s\n\n%s\n%s", b.run.Commit, b.run.Machine, b.run.BacklogTable(), b.run.GoalTable())
	if len(b.run.Failures) > 0 {
		return errors.New(strings.Join(b.run.Failures, "\n"))
	}
	return nil
}
