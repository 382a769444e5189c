//go:build libraries && linux

package libraries

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"
)

var soakFor = flag.Duration("soak", 12*time.Minute, "how long TestSoak's clients run at least; a backlog grows and drains once an hour")

const (
	soakBacklog = 2 * chartMemory
	soakPause   = 30 // milliseconds between two jobs of a producer
	soakRate    = 75 // about how many jobs all producers make in a second
)

// soakLibraries leave nothing behind of a job that is done.
var soakLibraries = []library{
	{name: huey.name, install: huey.install, produce: soakScript, loses: true,
		workers: func(tools toolset, _ string, _ []string) [][]string {
			return [][]string{{tools.bin("huey_consumer"), "soak.huey", "--quiet", "-d", "0.05", "-w", "4"}}
		}},
	{name: celery.name, install: celery.install, produce: soakScript, loses: true,
		workers: func(tools toolset, _ string, _ []string) (all [][]string) {
			for _, name := range []string{"one", "two", "three", "four"} { // each makes one request at a time
				all = append(all, []string{tools.bin("celery"), "-A", "soak", "worker", "-n", name + "@localhost", "-c", "1"})
			}
			return all
		}},
	{name: bullmq.name, install: bullmq.install,
		produce: func(tools toolset) []string { return []string{"node", tools.file("soak.js"), "produce"} },
		workers: func(tools toolset, _ string, _ []string) [][]string {
			return [][]string{{"node", tools.file("soak.js"), "work"}}
		}},
}

func soakScript(tools toolset) []string {
	return []string{tools.bin("python"), "-c", "import soak; soak.main()"}
}

// TestSoak runs huey, Celery and BullMQ together on nodes of the chart's size, with an archive and a fault every
// few minutes. The workers stop until the backlog is twice a node's memory, and then drain it. Every accepted
// job must run, the archive must have the backlog, and the nodes must give back what they took.
//
// Clients connect through a Service. But the workers of huey and Celery lose the job that they hold if their
// connection dies, so they use the one node that is never killed. That node also shows leaks over the whole run.
func TestSoak(t *testing.T) {
	cycles := max(1, int(*soakFor/time.Hour))
	cycle := *soakFor / time.Duration(cycles)
	s := &soak{lab: newLab(t, min(3*time.Minute, cycle/12))}
	size := soakBacklog / (soakRate * int((cycle / 3).Seconds()))
	for _, l := range soakLibraries {
		s.add(l, size)
	}

	s.startClients()
	time.Sleep(cycle / 12)
	s.stopClients()
	before := s.idle(nil)

	began := time.Now()
	var peak moment
	s.startClients()
	for i := range cycles {
		s.during("steady work", after(cycle/12))
		s.stopWorkers()
		s.during("the backlog grows", func() bool { return s.metric(s.home, "trivet_data_bytes") >= soakBacklog })
		peak = s.mark()
		for _, app := range s.apps {
			app.work()
		}
		s.during("the backlog drains", func() bool { return s.waiting() < 30*soakRate })
		s.during("steady work", after(time.Until(began.Add(time.Duration(i+1)*cycle))))
	}
	s.stopClients()
	took := time.Since(began)
	now := s.idle(before)
	s.SameState()

	fmt.Printf("%v, jobs of %d bytes, faults: %v\n", took.Round(time.Second), size, s.faults)
	fmt.Printf("%-8s %8s %8s %5s %9s %7s\n", "library", "jobs", "retried", "lost", "ran twice", "errors")
	for _, app := range s.apps {
		s.count(app)
	}
	for i, n := range s.Nodes {
		fmt.Printf("%s: before %v; after %v; peak memory %d MiB\n", n.Name, before[i], now[i], s.cgroups[i].Peak()>>20)
	}
	s.checkArchive(peak)
}

// A soak is a lab with its applications.
type soak struct {
	*lab
	apps []*scenario
}

func (s *soak) add(l library, size int) {
	app := newScenario(s.t, s.Cluster, l, through, l.install(s.t, through))
	app.service.keepNoTraces()
	app.env = append(app.env, "SIZE="+strconv.Itoa(size), "PAUSE="+strconv.Itoa(soakPause), "JOBS=0")
	if l.loses {
		app.env = append(app.env, "NODES="+s.home.Redis)
	}
	s.apps = append(s.apps, app)
}

func (s *soak) startClients() {
	for _, app := range s.apps {
		os.Remove(filepath.Join(app.dir, "stop"))
		app.work()
		app.produce()
	}
}

// stopClients ends the producers, and the workers once they have run all jobs.
func (s *soak) stopClients() {
	for _, app := range s.apps {
		if err := os.WriteFile(filepath.Join(app.dir, "stop"), nil, 0o600); err != nil {
			s.t.Fatal(err)
		}
		if status := app.producers[len(app.producers)-1].ends(patience); status != 0 {
			s.t.Fatalf("the producer of %s ended with status %d", app.library.name, status)
		}
	}
	for late := after(5 * time.Minute); s.waiting() > 0 && !late(); {
		time.Sleep(time.Second)
	}
	s.stopWorkers()
}

// stopWorkers lets each worker finish the jobs that it has begun.
func (s *soak) stopWorkers() {
	for _, app := range s.apps {
		signal := syscall.SIGTERM
		if app.library.name == huey.name {
			signal = syscall.SIGINT
		}
		for _, w := range app.workers {
			if w.cmd.Process.Signal(signal); w.ends(patience) != 0 {
				s.t.Fatalf("a worker of %s did not stop cleanly", app.library.name)
			}
		}
		app.workers = nil
	}
}

// waiting returns how many accepted jobs have not run.
func (s *soak) waiting() (jobs int) {
	for _, app := range s.apps {
		app.ledger.follow(s.t, app.dir)
		jobs += len(app.ledger.missing())
	}
	return jobs
}

func after(d time.Duration) func() bool {
	end := time.Now().Add(d)
	return func() bool { return !time.Now().Before(end) }
}

// during makes faults until a phase is over, and watches that nothing else ends.
func (s *soak) during(phase string, over func() bool) {
	s.t.Logf("%s: %s, with %d jobs waiting", time.Now().Format(time.TimeOnly), phase, s.waiting())
	for late := after(time.Hour); !over(); time.Sleep(2 * time.Second) {
		if late() {
			s.t.Fatalf("after an hour still: %s", phase)
		}
		for _, app := range s.apps {
			for _, p := range slices.Concat(app.workers, app.producers[len(app.producers)-1:]) {
				if !p.running() {
					s.t.Fatalf("%s of %s exited with status %d", p.name, app.library.name, p.cmd.ProcessState.ExitCode())
				}
			}
		}
		s.checkAlive()
		s.disturb()
	}
}

func (s *soak) count(app *scenario) {
	l := read(s.t, app.dir)
	missing, repeated := l.missing(), l.repeated()
	fmt.Printf("%-8s %8d %8d %5d %9d %7d\n", app.library.name, len(l.made), len(l.fails), len(missing), len(repeated), len(l.unsure))
	if len(missing) > 0 || len(l.wrong) > 0 || len(l.fails) == 0 {
		s.t.Errorf("%s: %d retries; never ran: %.500q; wrong: %.500q", app.library.name, len(l.fails), missing, l.wrong)
	}
	faults := 0
	for _, n := range s.faults {
		faults += n
	}
	if held := 10; len(repeated) > held*faults {
		s.t.Errorf("%s: %d jobs ran twice in %d faults: %.500q", app.library.name, len(repeated), faults, repeated)
	}
}

// mark returns a moment at which no client writes, once the archive has it.
func (s *soak) mark() (m moment) {
	for _, app := range s.apps {
		app.signalProducers(syscall.SIGSTOP)
		defer app.signalProducers(syscall.SIGCONT)
	}
	s.Until("the archive has a quiet moment", patience, func(context.Context) bool {
		m.content = contentOf(s.t, s.home)
		m.at = time.Now().Truncate(time.Second).Add(2 * time.Second)
		return s.awaitArchived(m.at.Add(time.Second)) && contentOf(s.t, s.home) == m.content
	})
	return m
}
