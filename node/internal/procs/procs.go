// Package procs runs a process's goroutines on one core while more would only cost CPU time.
//
// A write passes several goroutines, one after the other. With a core to spare, Go's scheduler wakes a second
// thread at each hand-off, which finds nothing to do and sleeps again. That takes a quarter of the CPU time of a
// forwarded write. On one core a hand-off needs no system call, but a goroutine that computes keeps all others waiting.
package procs

import (
	"context"
	"os"
	"runtime"
	"time"

	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/node/internal/tick"
)

const (
	// period is how often the load is looked at.
	period = 50 * time.Millisecond
	// minSleeps is how often threads must go to sleep each second. A process with fewer is idle, or computes for long.
	minSleeps = 1000
	// maxLoad is the most CPU time for one core, as a fraction of it.
	maxLoad = 0.75
	// maxStep is the most CPU time between two sleeps. Beyond it they matter little, and since a sync may keep the core
	// too, that could be saturated below maxLoad.
	maxStep = 300 * time.Microsecond
	// maxLate is how long a goroutine may have had to wait for the core.
	maxLate = 10 * time.Millisecond
	// The load must suit one core for minCalm periods, and twice as many each time that it has soon outgrown it.
	minCalm, maxCalm = 2, 64
)

// A usage is what the process has used since its start.
type usage struct {
	at     time.Time
	cpu    time.Duration
	sleeps int64 // voluntary context switches
}

// A load is what the process did in one period.
type load int

const (
	idle  load = iota
	light      // many short steps
	heavy
)

func loadBetween(from, to usage) load {
	span := to.at.Sub(from.at)
	switch {
	case span > period+maxLate || (to.cpu-from.cpu).Seconds() > maxLoad*span.Seconds():
		return heavy
	case float64(to.sleeps-from.sleeps) < minSleeps*span.Seconds():
		return idle
	case to.cpu-from.cpu > time.Duration(to.sleeps-from.sleeps)*maxStep:
		return heavy
	}
	return light
}

// A policy decides how many cores to use. The zero value uses all.
type policy struct {
	calm    int // light periods in a row
	backoff int // how many are needed beyond minCalm
}

// next takes in the load of a period, and reports whether to use one core in the next.
func (p *policy) next(l load) (single bool) {
	switch {
	case l == light:
		p.calm++
	case l == heavy && p.single() && p.calm < minCalm+p.backoff+2*minCalm:
		p.calm, p.backoff = 0, min(2*p.backoff+minCalm, maxCalm-minCalm)
	case p.single():
		p.calm, p.backoff = 0, 0
	default:
		p.calm = 0
	}
	return p.single()
}

func (p *policy) single() bool { return p.calm >= minCalm+p.backoff }

// Adapt sets GOMAXPROCS until ctx ends. Busy reports whether the process has long work in the background, which gets
// all cores. Adapt does nothing if the environment sets GOMAXPROCS.
func Adapt(ctx context.Context, busy func() bool) {
	if os.Getenv("GOMAXPROCS") != "" || runtime.GOMAXPROCS(0) == 1 {
		return
	}
	defer runtime.SetDefaultGOMAXPROCS()
	var p policy
	for last := used(); task.Sleep(ctx, tick.Until(period)) == nil; {
		now, was := used(), p.single()
		l := loadBetween(last, now)
		if last = now; l == light && busy() {
			l = heavy
		}
		if single := p.next(l); single && !was {
			runtime.GOMAXPROCS(1)
		} else if was && !single {
			runtime.SetDefaultGOMAXPROCS() // which follows the cgroup's limit
		}
	}
}
