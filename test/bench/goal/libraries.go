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

// phases are what a library's program does, and prints the seconds of.
var phases = [2]string{"added one after the other", "done 50 at a time"}

// measure runs the library at trivet and at a redis-server with replicas, by turns.
func (l library) measure(ctx context.Context, e *Env) (goals []report.Goal, err error) {
	dir, err := os.MkdirTemp(e.Machine.Dir, l.name)
	if err != nil {
		return nil, err
	}
	if _, err := l.shell(ctx, dir, l.install); err != nil {
		return nil, err
	}
	var servers [2]*peer.Server
	for i, k := range []peer.Kind{peer.Trivet, peer.Replicated} {
		if servers[i], err = k.Start(ctx, e.Machine); err != nil {
			return nil, err
		}
		defer servers[i].Close()
	}
	jobs := e.scale(5000, 50)
	var cells [len(phases)][len(servers)]report.Cell
	for round := range e.scale(3, 1) {
		for i, s := range servers {
			out, err := l.shell(ctx, dir, fmt.Sprintf("exec %s %s %d", l.run, s.Addrs[s.Lead], jobs))
			if err != nil {
				return nil, err
			}
			var seconds [len(phases)]float64
			if _, err := fmt.Sscan(out, &seconds[0], &seconds[1]); err != nil {
				return nil, fmt.Errorf("%s printed %q: %w", l.name, out, err)
			}
			e.Say("%s at %s: %.1f s", l.name, s.Kind.Name, seconds)
			for phase, took := range seconds {
				sample := report.Sample{Round: round}
				sample.Rate = float64(jobs) / took
				cells[phase][i].Peer, cells[phase][i].Samples = s.Kind.Name, append(cells[phase][i].Samples, sample)
			}
		}
	}
	for phase, what := range phases {
		goals = append(goals, report.Ratio(fmt.Sprintf("%s, %d jobs %s", l.name, jobs, what), 0.9, &cells[phase][0], &cells[phase][1]))
	}
	return goals, nil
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
