package main

import (
	"context"
	"fmt"
	"time"

	"github.com/trivetdb/trivet/test/bench/goal"
	"github.com/trivetdb/trivet/test/bench/parts"
	"github.com/trivetdb/trivet/test/bench/peer"
	"github.com/trivetdb/trivet/test/bench/report"
	"github.com/trivetdb/trivet/test/bench/wide"
)

// growthSteps measure each series at a trivet of its own.
func (b *bench) growthSteps() (steps []step) {
	for _, s := range growth(b.short) {
		if !b.only.MatchString("growth/" + s.name) {
			continue
		}
		steps = append(steps, step{
			name:  "growth of " + s.name,
			takes: 20*time.Second + time.Duration(len(s.works))*(b.cell+time.Second),
			do:    func(ctx context.Context) error { return b.grow(ctx, s) },
		})
	}
	return steps
}

func (b *bench) grow(ctx context.Context, s series) error {
	server, err := peer.Trivet.Start(ctx, b.machine)
	if err != nil {
		return err
	}
	defer server.Close()
	for _, w := range s.works {
		sample, err := b.watched(ctx, server, w, b.cell)
		if err != nil {
			return fmt.Errorf("%v: %w", w, err)
		}
		sample.Round = 1
		b.run.Growth = append(b.run.Growth, &report.Cell{Peer: peer.Trivet.Name, Series: s.name, Work: w, Samples: []report.Sample{sample}})
		b.say("%v: %s", w, show(sample))
	}
	return nil
}

// partsSteps measure what a request costs, by part.
func (b *bench) partsSteps() (steps []step) {
	for _, w := range parts.Works {
		if !b.only.MatchString("parts/" + w.Name) {
			continue
		}
		d := b.cell
		steps = append(steps, step{name: "parts of " + w.Name, takes: 5*time.Second + d, do: func(ctx context.Context) error {
			p, err := parts.Measure(ctx, b.machine, w, d)
			if err == nil {
				b.run.Parts = append(b.run.Parts, p)
			}
			return err
		}})
	}
	return steps
}

// wideSteps compare one node with one Redis, operation by operation.
func (b *bench) wideSteps() (steps []step) {
	var rows []report.Goal
	servers := &wide.Servers{Machine: b.machine}
	for _, op := range wide.Operations() {
		if !b.only.MatchString("wide/" + op.Name) {
			continue
		}
		steps = append(steps, step{name: "wide " + op.Name, takes: time.Duration(b.rounds) * (time.Second + 3*b.cell), do: func(ctx context.Context) error {
			row, err := servers.Compare(ctx, op, b.rounds, b.cell)
			if err != nil {
				return err
			}
			b.say("%v", row)
			rows = append(rows, row)
			return nil
		}})
	}
	if len(steps) == 0 {
		return nil
	}
	return append(steps, step{name: "wide, the median", do: func(context.Context) error {
		servers.Close()
		if len(rows) > 0 {
			b.run.Goals = append(append(b.run.Goals, rows...), wide.Summary(rows))
		}
		return nil
	}})
}

// goalSteps measure the goals that no cell shows.
func (b *bench) goalSteps() (steps []step) {
	for _, k := range goal.Kinds {
		if !b.only.MatchString("goal/" + k.Name) {
			continue
		}
		takes := k.Takes
		if b.short {
			takes = 5 * time.Second
		}
		steps = append(steps, step{name: "goal " + k.Name, takes: takes, do: func(ctx context.Context) error {
			goals, err := k.Do(ctx, &b.env)
			for _, g := range goals {
				b.say("%s: %.2f %s; %s", g.Name, g.Measured, g.Unit, g.Note)
			}
			b.run.Goals = append(b.run.Goals, goals...)
			return err
		}})
	}
	return steps
}
