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
type library struct {
	name, install, run string
	jobs               int // that show how fast it is
}

const pipInstall, pythonRun = `python3 -m venv "$DIR" && "$DIR/bin/pip" install -r requirements.txt`, `"$DIR/bin/python" bench.py`

var (
	bullmq = library{"BullMQ", `cp package*.json bench.js "$DIR" && cd "$DIR" && npm install --no-save --ignore-scripts --no-audit`, `node "$DIR/bench.js"`, 10_000}
	asynq  = library{"asynq", `go build -o "$DIR" ./bench`, `"$DIR/bench"`, 3000}
	celery = library{"Celery", pipInstall, pythonRun, 1500}
	huey   = library{"huey", pipInstall, pythonRun, 4000}
	rq     = library{"RQ", pipInstall, pythonRun, 1000}
)

// A libraryRun is the result of a library's program at one server.
type libraryRun struct {
	added, done float64 // jobs a second
	leader      float64 // microseconds of CPU time per job
}

// libraryRuns has the rounds at a follower and at the leader of the recommended setup, and at a redis-server with replicas.
type libraryRuns [3][]libraryRun

// jobsOfRound returns how many jobs keep Redis busy for a round, both while they are added and while they are done.
func (l library) jobsOfRound(ctx context.Context, e *Env, dir, more string) (int, error) {
	s, err := peer.Replicated.Start(ctx, e.Machine)
	if err != nil {
		return 0, err
	}
	defer s.Close()
	const spare = 1.25 // a short trial is slower than a round
	trial, err := l.once(ctx, dir, s, s.Lead, e.scale(l.jobs, 100), more)
	return int(spare * max(trial.added, trial.done) * e.Round.Seconds()), err
}

// rounds runs the program at each of them by turns.
func (l library) rounds(ctx context.Context, e *Env, dir, more string) (runs libraryRuns, err error) {
	jobs, err := l.jobsOfRound(ctx, e, dir, more)
	if err != nil {
		return runs, err
	}
	ours, err := peer.Recommended.Start(ctx, e.Machine)
	if err != nil {
		return runs, err
	}
	defer ours.Close()
	theirs, err := peer.Replicated.Start(ctx, e.Machine)
	if err != nil {
		return runs, err
	}
	defer theirs.Close()
	nodes := []int{ours.Follower(), ours.Lead, theirs.Lead}
	for range e.Rounds {
		for i, s := range []*peer.Server{ours, ours, theirs} {
			run, err := l.once(ctx, dir, s, nodes[i], jobs, more)
			if err != nil {
				return runs, err
			}
			runs[i] = append(runs[i], run)
		}
	}
	return runs, nil
}

// once runs the program at one node of a server.
func (l library) once(ctx context.Context, dir string, s *peer.Server, node, jobs int, more string) (libraryRun, error) {
	before, err := s.Processes[s.Lead].CPU()
	if err != nil {
		return libraryRun{}, err
	}
	out, err := l.shell(ctx, dir, fmt.Sprintf("exec %s %s %d %s", l.run, s.Addrs[node], jobs, more))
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

// goals compares one rate of the runs.
func (runs libraryRuns) goals(name string, rate func(libraryRun) float64) (goals []report.Goal) {
	var rates [len(runs)][]float64
	for i := range runs {
		for _, run := range runs[i] {
			rates[i] = append(rates[i], rate(run))
		}
	}
	for i, where := range []string{", at a follower", ", at the leader"} {
		goals = append(goals, ratio(report.Goal{Name: name + where, Against: peer.Replicated.Name, Bound: 0.8, AtLeast: true}, "a second", rates[i], rates[2]))
	}
	return goals
}

func jobsAdded(r libraryRun) float64 { return r.added }
func jobsDone(r libraryRun) float64  { return r.done }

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
	runs, err := l.rounds(ctx, e, dir, "")
	if err != nil {
		return nil, err
	}
	goals := runs.goals(l.name+", jobs added one at a time", jobsAdded)
	if l == bullmq {
		if runs, err = l.rounds(ctx, e, dir, "50"); err != nil {
			return nil, err
		}
		goals = append(goals, runs.goals("BullMQ, jobs added 50 at a time", jobsAdded)...)
	}
	return append(goals, runs.goals(l.name+", jobs done", jobsDone)...), nil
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
