// Command bench measures trivet and the servers that a user would pick instead,
// on this machine, one after the other in the same run.
//
//	cd test/bench && go run . -out DIR
//
// README.md says what is measured, and how.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/trivetdb/trivet/test/bench/backlog"
	"github.com/trivetdb/trivet/test/bench/goal"
	"github.com/trivetdb/trivet/test/bench/load"
	"github.com/trivetdb/trivet/test/bench/peer"
	"github.com/trivetdb/trivet/test/bench/report"
)

type options struct {
	out, tmp, only, render, record string
	compare, short                 bool
	rounds                         int
	cell                           time.Duration
	backlog                        backlog.Options
}

func main() {
	var o options
	flag.StringVar(&o.out, "out", "", "directory for results.json and results.txt (default: none is written)")
	flag.StringVar(&o.tmp, "tmp", os.TempDir(), "directory on a real disk, for data that is removed at the end")
	flag.StringVar(&o.only, "only", "", "measure only what this regular expression matches: cell/SERVER/WORK, growth/NAME, parts/WORK, wide/OPERATION, goal/NAME")
	flag.BoolVar(&o.short, "short", false, "measure briefly, to see that all works; the figures mean nothing")
	flag.IntVar(&o.rounds, "rounds", 0, "how often each cell is measured (default: 3; 1 with -short; 6 with -compare; 5 with -backlog)")
	flag.DurationVar(&o.cell, "time", 0, "for how long a cell is measured in a round (default: 5s; 0.2s with -short)")
	flag.StringVar(&o.render, "render", "", "write the tables and plots of this results.json into docs, and measure nothing; arguments are the results of repeated runs")
	flag.StringVar(&o.record, "record", "", "write the requests of the queue libraries into this directory, for test/replay, and measure nothing")
	flag.BoolVar(&o.compare, "compare", false, "compare two commits, which are the arguments, by benchstat")
	o.backlog.Register(flag.CommandLine)
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second signal ends the program at once
	if err := start(ctx, o); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func start(ctx context.Context, o options) error {
	if o.render != "" {
		return report.Render(o.render, "../../docs", flag.Args()...)
	}
	only, err := regexp.Compile(o.only)
	if err != nil {
		return fmt.Errorf("-only: %w", err)
	}
	tmp, err := os.MkdirTemp(o.tmp, "trivet-bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(tmp)
	if o.record != "" {
		return goal.Record(ctx, &goal.Env{Machine: peer.Machine{Dir: tmp}}, o.record)
	}
	b := &bench{only: only, short: o.short, rounds: o.rounds, cell: o.cell, out: o.out, begun: time.Now()}
	b.defaults(o)
	if o.backlog.Rows != "" {
		return measureBacklogs(ctx, b, o, tmp)
	}
	if m := missing(); len(m) > 0 {
		b.say("programs are missing, and what needs them will fail: apt-get install %s", strings.Join(m, " "))
	}
	b.say("building")
	if b.machine, err = build(ctx, tmp, slices.ContainsFunc(cells(), func(w load.Work) bool { return b.wants("nats", w) })); err != nil {
		return err
	}
	b.env = goal.Env{Machine: b.machine, RabbitMQ: o.backlog.RabbitMQ, Short: b.short, Rounds: b.rounds, Round: b.cell, Say: b.say}
	if commit := o.backlog.Before; commit != "" {
		program, err := buildCommit(ctx, commit, filepath.Join(tmp, "before"))
		if err != nil {
			return err
		}
		b.env.Before = peer.Built(strings.ReplaceAll(commit, "/", "-"), program)
	}
	if o.compare {
		return compare(ctx, b, flag.Args())
	}
	return measureAll(ctx, b)
}

// defaults sets what was not chosen.
func (b *bench) defaults(o options) {
	rounds, cell := 3, report.ShortestRound
	switch {
	case o.short:
		rounds, cell = 1, 200*time.Millisecond
	case o.compare:
		rounds = 6
	}
	if b.rounds == 0 {
		b.rounds = rounds
	}
	if b.cell == 0 {
		b.cell = cell
	}
}

// measureAll does the whole run, writes its results as they come, and prints its
// tables, also where something failed.
func measureAll(ctx context.Context, b *bench) error {
	b.run = &report.Run{
		Commit: describeCommit(), Began: b.begun.Format(time.RFC3339),
		Machine: machine(b.machine.Dir), Versions: versions(b.machine), Rounds: b.rounds, Seconds: b.cell.Seconds(),
	}
	for _, k := range peer.Kinds {
		b.run.Peers = append(b.run.Peers, report.Peer{Name: k.Name, What: k.What})
	}
	steps := slices.Concat(b.roundSteps(peer.Kinds), b.growthSteps(), b.partsSteps(), b.wideSteps(), b.goalSteps())
	if len(steps) == 0 {
		return fmt.Errorf("-only %v matches nothing; names are such as cell/trivet/%v, goal/%s, growth/%s",
			b.only, cells()[0], goal.Kinds[0].Name, growth(b.short)[0].name)
	}
	b.all(ctx, steps)
	r := b.results()
	fmt.Printf("%s\n%s\n%s\n%s", r.CellTable(), r.GrowthTable(), r.PartsTable(), r.GoalTable())
	var faults []error
	for _, f := range r.Failures {
		faults = append(faults, errors.New(f))
	}
	return errors.Join(append(faults, r.Check())...)
}

// results returns what was measured until now.
func (b *bench) results() *report.Run {
	r := *b.run
	r.Goals = append(r.Ratios(), r.Goals...)
	r.Minutes = time.Since(b.begun).Minutes()
	return &r
}

// save writes the results into the directory that was asked for, if one was.
func (b *bench) save() error {
	if b.out == "" {
		return nil
	}
	if err := os.MkdirAll(b.out, 0o755); err != nil {
		return err
	}
	r := b.results()
	return errors.Join(r.Write(filepath.Join(b.out, "results.json")), os.WriteFile(filepath.Join(b.out, "results.txt"), []byte(r.Lines()), 0o644))
}
