package backlog

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/trivetdb/trivet/test/bench/peer"
	"github.com/trivetdb/trivet/test/bench/report"
)

// A library is a queue that a real job library fills and drains, through a driver in its
// directory in test/libraries.
//
// The commands are for a shell in that directory, with $ADDRESS set to the server and $DIR to a
// directory to install into. The add command takes the range of job numbers as arguments. A worker
// checks each job's payload, and prints a line with its number, or with an error.
type library struct {
	name, driver       string // driver is the directory
	install, add, work string
	sweep              string   // optional: checks the jobs that the workers leave; these must exit after $SHARE jobs each
	workers            int64    // processes
	inFlight           int64    // the most jobs that all workers hold at a time
	length             []string // the command that counts the waiting jobs

	env *Env
	dir string
}

var (
	bullmq = library{
		name: "BullMQ", driver: "bullmq",
		install: `cp package*.json bulk.js "$DIR" && cd "$DIR" && npm install --no-save --ignore-scripts --no-audit`,
		add:     `node "$DIR/bulk.js" add`, work: `node "$DIR/bulk.js" work`,
		workers: 1, inFlight: 200, length: []string{"LLEN", "bull:backlog:wait"},
	}
	rq = library{
		name: "RQ", driver: "rq",
		install: `cp bulk.py "$DIR" && python3 -m venv "$DIR" && "$DIR/bin/pip" install -r requirements.txt`,
		add:     `"$DIR/bin/python" "$DIR/bulk.py" add`, work: `"$DIR/bin/python" "$DIR/bulk.py" work $SHARE`,
		sweep:   `"$DIR/bin/python" "$DIR/bulk.py" sweep`,
		workers: 12, inFlight: 12, length: []string{"LLEN", "rq:queue:backlog"},
	}
	// rq1 is fast enough to run all jobs on two cores. It sends fewer commands for a job, and works on PyPy 3.9.
	// With a higher priority, the workers are not preempted by the nodes after each request.
	rq1 = library{
		name: "RQ 1", driver: "rq",
		install: `cp bulk*.py "$DIR" && pypy3 -m venv "$DIR" && "$DIR/bin/python" -m pip install -r requirements-rq1.txt`,
		add:     rq.add, work: `nice -n -15 "$DIR/bin/python" "$DIR/bulk_greenlets.py" 100 $SHARE`,
		workers: 1, inFlight: 100, length: rq.length,
	}
	sidekiq = library{
		name: "Sidekiq", driver: "sidekiq",
		install: `sidekiq --version`,
		add:     `ruby bulk.rb add`, work: `sidekiq -r ./bulk.rb -c 24`,
		workers: 1, inFlight: 24 + 17, length: []string{"ZCARD", "retry"}, // threads and pollers
	}
)

// measure compares memory at half and all of the jobs. At a tenth, most would still be resident.
func (l library) measure(ctx context.Context, e *Env) (err error) {
	l.env = e
	if l.dir, err = os.MkdirTemp(e.Machine.Dir, l.driver); err != nil {
		return err
	}
	defer os.RemoveAll(l.dir)
	if err := l.shell(ctx, "", l.install, nil); err != nil {
		return err
	}
	return withCluster(ctx, e.Machine, peer.Trivet, e.LibraryMemory, func(ctx context.Context, c *cluster) error {
		t := newTrial(e, "trivet with "+l.name, c, l)
		var footprints [2]footprint
		for stage, jobs := range []int64{e.Jobs / 2, e.Jobs} {
			if err := t.fill(ctx, jobs); err != nil {
				return err
			}
			if footprints[stage], err = readFootprint(ctx, c, jobs); err != nil {
				return err
			}
		}
		e.Goal(memoryGoal(l.name, 250, footprints[0], footprints[1]))
		begin := time.Now()
		if err := l.pop(ctx, c.addr(), 0, e.RunJobs); err != nil {
			return err
		}
		t.result.Drain = float64(e.RunJobs) / time.Since(begin).Seconds()
		note := fmt.Sprintf("of %d; %s", e.Jobs, t.summary())
		if l.sweep != "" && e.RunJobs < e.Jobs {
			e.Say("%s: workers ran %d jobs %s", l.name, e.RunJobs, note)
			if err := l.consume(ctx, c.addr(), e.RunJobs, e.Jobs, true, "exec "+l.sweep); err != nil {
				return err
			}
			note += "; the other jobs were loaded and called in batches, without a worker"
		}
		e.Goal(report.Goal{
			Name: fmt.Sprintf("%s on nodes of %v, jobs that ran", l.name, c.limit), Bound: goalJobs, AtLeast: true, Unit: "jobs", Measured: float64(e.RunJobs),
			Note: note,
		})
		return t.reportFigures()
	})
}

func (l library) shell(ctx context.Context, addr, command string, stdout io.Writer) error {
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, "sh", "-c", command)
	cmd.Dir, cmd.Env = filepath.Join("../libraries", l.driver), append(os.Environ(), "DIR="+l.dir, "ADDRESS="+addr)
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = stdout, &stderr, time.Second
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("%s: %w\n%.4000s", command, err, &stderr)
	}
	return nil
}

func (l library) push(ctx context.Context, addr string, from, to int64) error {
	return l.shell(ctx, addr, fmt.Sprintf("exec %s %d %d", l.add, from, to), nil)
}

func (l library) holds(ctx context.Context, addr string, from, to int64) error {
	return expectLength(ctx, addr, to-from, l.length...)
}

// pop runs workers until the jobs have run. They may take a few more, so it can be called only once.
func (l library) pop(ctx context.Context, addr string, from, to int64) error {
	var commands []string
	for i := range l.workers {
		if share := (to - from + i) / l.workers; share > 0 {
			commands = append(commands, fmt.Sprintf("SHARE=%d; exec %s", share, l.work))
		}
	}
	return l.consume(ctx, addr, from, to, to == l.env.Jobs, commands...)
}

// consume runs the commands concurrently, and checks that they run the jobs from..to. Last says that there are no others.
func (l library) consume(ctx context.Context, addr string, from, to int64, last bool, commands ...string) error {
	// With one pipe for all workers, the lines arrive in the order in which the jobs ran.
	r, w, err := os.Pipe()
	if err != nil {
		return err
	}
	defer w.Close()
	ctx, cancel := context.WithCancelCause(ctx)
	var workers sync.WaitGroup
	defer workers.Wait()
	defer cancel(nil)
	context.AfterFunc(ctx, func() { r.Close() })
	for _, command := range commands {
		workers.Go(func() {
			if err := l.shell(ctx, addr, command, w); err != nil {
				cancel(err)
			}
		})
	}
	runs := ledger{next: from, inFlight: l.inFlight, ahead: map[int64]bool{}}
	lines, said, before := bufio.NewScanner(r), time.Now(), from
	for runs.next < to {
		r.SetReadDeadline(time.Now().Add(2 * time.Minute))
		if !lines.Scan() {
			return fmt.Errorf("job %d has not run: %w", runs.next, errors.Join(context.Cause(ctx), lines.Err()))
		}
		if err := runs.add(lines.Text()); err != nil {
			return err
		}
		if took := time.Since(said); took > 30*time.Second {
			l.env.Say("%s: %d jobs have run, at %s jobs/s", l.name, runs.next, report.Count(float64(runs.next-before)/took.Seconds()))
			said, before = time.Now(), runs.next
		}
	}
	if l.sweep != "" {
		workers.Wait()
	}
	if !last {
		return nil
	}
	return l.awaitCleanup(ctx, addr)
}

// awaitCleanup waits until only the library's own few keys are left.
func (l library) awaitCleanup(ctx context.Context, addr string) error {
	const ownKeys = 30
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	return poll(ctx, 100*time.Millisecond, func() error {
		reply, err := do(ctx, addr, "DBSIZE")
		if keys, _ := reply.(int64); keys > ownKeys {
			return fmt.Errorf("%d keys are left after all jobs have run", keys)
		}
		return errors.Join(err, l.holds(ctx, addr, 0, 0))
	})
}

// A ledger checks that jobs run once each, and in order as far as concurrent workers allow.
type ledger struct {
	next     int64          // the first job that has not run
	ahead    map[int64]bool // later jobs that have
	inFlight int64
}

func (l *ledger) add(line string) error {
	n, err := strconv.ParseInt(line, 10, 64)
	switch ran := l.next + int64(len(l.ahead)); {
	case err != nil:
		return fmt.Errorf("a worker printed %q", line)
	case n < l.next || l.ahead[n]:
		return fmt.Errorf("job %d ran twice", n)
	case n >= ran+l.inFlight: // every earlier job has either run or is held by a worker
		return fmt.Errorf("job %d ran out of order, after only %d jobs", n, ran)
	}
	for l.ahead[n] = true; l.ahead[l.next]; l.next++ {
		delete(l.ahead, l.next)
	}
	return nil
}
