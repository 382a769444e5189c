package goal

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"github.com/trivetdb/trivet/test/bench/peer"
	"github.com/trivetdb/trivet/test/bench/report"
)

// A library is a queue library itself, at the version and with the program that its directory
// in test/libraries has. Both commands are for a shell there; $DIR is for what is installed.
type library struct{ name, install, run string }

var (
	bullmq = library{"BullMQ", `cp package*.json bench.js "$DIR" && cd "$DIR" && npm install --no-save --ignore-scripts --no-audit`, `node "$DIR/bench.js"`}
	asynq  = library{"asynq", `go build -o "$DIR" ./bench`, `"$DIR/bench"`}
	celery = library{"Celery", `python3 -m venv "$DIR" && "$DIR/bin/pip" install -r requirements.txt`, `"$DIR/bin/python" bench.py`}
)

// A libraryRun is the result of a library's program at one server.
type libraryRun struct {
	added, done float64 // jobs a second
	leader      float64 // microseconds of CPU time per job
}

// libraryRuns has the rounds at trivet and at a redis-server with replicas.
type libraryRuns [2][]libraryRun

// rounds runs the program at both servers by turns.
func (l library) rounds(ctx context.Context, e *Env, dir string, jobs int, more string) (runs libraryRuns, err error) {
	var servers [2]*peer.Server
	for i, k := range []peer.Kind{peer.Trivet, peer.Replicated} {
		if servers[i], err = k.Start(ctx, e.Machine); err != nil {
			return runs, err
		}
		defer servers[i].Close()
	}
	for range e.scale(3, 1) {
		for i, s := range servers {
			run, err := l.once(ctx, dir, s, jobs, more)
			if err != nil {
				return runs, err
			}
			e.Say("%s at %s: %.0f added and %.0f done a second, %.0f µs each", l.name, s.Kind.Name, run.added, run.done, run.leader)
			runs[i] = append(runs[i], run)
		}
	}
	return runs, nil
}

func (l library) once(ctx context.Context, dir string, s *peer.Server, jobs int, more string) (libraryRun, error) {
	before, err := s.Processes[s.Lead].CPU()
	if err != nil {
		return libraryRun{}, err
	}
	out, err := l.shell(ctx, dir, fmt.Sprintf("exec %s %s %d %s", l.run, s.Addrs[s.Lead], jobs, more))
	if err != nil {
		return libraryRun{}, err
	}
	var adding, doing float64
	if _, err := fmt.Sscan(out, &adding, &doing); err != nil {
		return libraryRun{}, fmt.Errorf("%s printed %q: %w", l.name, out, err)
	}
	after, err := s.Processes[s.Lead].CPU()
	n := float64(jobs)
	return libraryRun{n / adding, n / doing, 1e6 * (after - before) / n}, err
}

// goal compares one figure of the runs.
func (runs libraryRuns) goal(g report.Goal, unit string, figure func(libraryRun) float64) report.Goal {
	var figures [2][]float64
	for i := range runs {
		for _, run := range runs[i] {
			figures[i] = append(figures[i], figure(run))
		}
	}
	g.Against = peer.Replicated.Name
	return ratio(g, unit, figures[0], figures[1])
}

func (runs libraryRuns) added(name string) report.Goal {
	return runs.goal(report.Goal{Name: name, Bound: 0.8, AtLeast: true}, "a second", func(r libraryRun) float64 { return r.added })
}

func (runs libraryRuns) done(name string) report.Goal {
	return runs.goal(report.Goal{Name: name, Bound: 0.8, AtLeast: true}, "a second", func(r libraryRun) float64 { return r.done })
}

// installed returns a new directory with what the program needs.
func (l library) installed(ctx context.Context, e *Env) (dir string, err error) {
	if dir, err = os.MkdirTemp(e.Machine.Dir, l.name); err == nil {
		_, err = l.shell(ctx, dir, l.install)
	}
	return dir, err
}

func (l library) measure(ctx context.Context, e *Env) ([]report.Goal, error) {
	dir, err := l.installed(ctx, e)
	if err != nil {
		return nil, err
	}
	runs, err := l.rounds(ctx, e, dir, e.scale(5000, 50), "")
	if err != nil {
		return nil, err
	}
	goals := []report.Goal{runs.added(l.name + ", jobs added one at a time"), runs.done(l.name + ", jobs done 50 at a time")}
	if l != bullmq {
		return goals, nil
	}
	if runs, err = l.rounds(ctx, e, dir, e.scale(20_000, 1000), "50"); err != nil {
		return nil, err
	}
	return []report.Goal{
		goals[0], runs.added("BullMQ, jobs added 50 at a time"), runs.done("BullMQ, jobs done 50 at a time"),
		runs.goal(report.Goal{Name: "BullMQ, CPU of the leader per job, added and done", Bound: 1.2}, "µs", func(r libraryRun) float64 { return r.leader }),
	}, nil
}

// shell runs a command and returns what it prints.
func (l library) shell(ctx context.Context, dir, command string) (string, error) {
	var faults strings.Builder
	cmd := exec.CommandContext(ctx, "sh", "-c", command)
	cmd.Dir, cmd.Env, cmd.Stderr = "../libraries/"+strings.ToLower(l.name), append(os.Environ(), "DIR="+dir), &faults
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s", command, err, &faults)
	}
	return string(out), nil
}
