//go:build libraries

package libraries

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/random"
)

// TestCuts runs each library behind one address for all nodes, and ends the connections on which its workers wait for jobs:
// by SIGKILL of their node, by CLIENT KILL, or as if the worker's machine were gone. Every accepted job must reach a worker. One
// that reached a worker may still be lost there, by the library's own rules.
func TestCuts(t *testing.T) {
	var shared *killer
	if *together {
		shared = newKiller(t)
	}
	var all sync.WaitGroup
	for _, l := range libraries {
		switch {
		case !slices.Contains(l.modes, through):
		case *together:
			all.Go(func() { t.Run(l.name, func(t *testing.T) { cut(t, l, shared) }) })
		default:
			t.Run(l.name, func(t *testing.T) { cut(t, l, newKiller(t)) })
		}
	}
	all.Wait()
}

func cut(t *testing.T, l library, k *killer) {
	all := l.workers
	l.workers = func(tools toolset, mode string, nodes []string) [][]string {
		commands := all(tools, mode, nodes)
		commands = commands[:min(len(commands), *workers)]
		for i, command := range commands {
			if l.again != nil {
				command = l.again(tools)
			}
			if command[0] != "sh" { // else it is supervised: so often any library's worker ends at an error
				commands[i] = append([]string{"sh", "-c", supervisor, "supervisor"}, command...)
			}
		}
		return commands
	}
	tools := l.install(t, through)
	var s *scenario
	k.calm(func() { // a Queue of bee-queue never works if its very first connection ends
		s = newScenario(t, k.cluster, l, through, tools)
		s.service.favour(&k.next)
		s.env = append(s.env, "SUPERVISED=yes")
		s.begin()
		s.until("each producer has made a job", func(l *ledger) bool {
			return !slices.ContainsFunc(s.producers, func(p *process) bool { return l.at[s.ledgerOf(p.name)] == 0 })
		})
	})
	s.endOften(k)
	k.awaitOthers(s)
	s.cluster.Settled()
	s.finish()
	s.countCuts()
}

func (s *scenario) signalProducers(signal syscall.Signal) {
	for _, p := range s.producers {
		p.cmd.Process.Signal(signal)
	}
}

// endOften ends nodes and connections on which workers wait, each after a job has run.
func (s *scenario) endOften(k *killer) {
	t := s.t
	k.users.Add(1)
	defer k.users.Add(-1)
	killNode := func([]*wire) { k.killNode(s) }
	r := random.New(t)
	resetOne := func(wires []*wire) { reset(r, wires) }
	s.hard = *kills
	ends := slices.Concat(slices.Repeat([]func([]*wire){killNode}, *kills), slices.Repeat([]func([]*wire){k.killClient, resetOne}, *cuts/2))
	r.Shuffle(len(ends), func(i, j int) { ends[i], ends[j] = ends[j], ends[i] })
	for i, end := range ends {
		var waiting []*wire
		s.ledger.follow(t, s.dir)
		before, made := len(s.ledger.runs), len(s.ledger.made)
		s.until(fmt.Sprintf("workers work and wait, after %d of %d ends", i, len(ends)), func(l *ledger) bool {
			waiting = s.service.waiting()
			if len(waiting) == 0 && len(l.made) > made { // nobody would take more jobs
				s.signalProducers(syscall.SIGSTOP)
			} else {
				s.signalProducers(syscall.SIGCONT)
			}
			return len(waiting) > 0 && len(l.runs) > before
		})
		r.Shuffle(len(waiting), func(i, j int) { waiting[i], waiting[j] = waiting[j], waiting[i] })
		end(waiting)
		if (i+1)%50 == 0 {
			t.Logf("%s, %s: %d of %d ends, %d jobs", s.library.name, time.Now().Format(time.TimeOnly), i+1, len(ends), len(s.ledger.made))
		}
	}
}

// countCuts tells where the jobs are lost that did not run, and prints the table. From lists they are taken by pops, from
// sorted sets mostly by scripts.
func (s *scenario) countCuts() {
	l := read(s.t, s.dir)
	missing := l.missing()
	var popped, scripts int
	for i, id := range missing {
		put := s.service.stranded(id)
		if parent, _, ok := strings.Cut(id, "."); ok && s.service.trace(id) == "" { // the job that was to make it
			missing[i], put = parent, s.service.stranded(parent)
		}
		switch put {
		case "":
		case "ZADD":
			scripts++
		default:
			popped++
		}
	}
	s.trace(missing)
	if popped > 0 {
		s.t.Errorf("%d accepted jobs were popped and reached no worker", popped)
	}
	if !s.library.loses && len(missing) > 0 {
		s.t.Errorf("%d accepted jobs never ran", len(missing))
	}
	fmt.Printf("%-13s %5s %5s %6s %5s  %-38s %8s %9s\n", "library", "cuts", "kills", "jobs", "lost", "by pops, by scripts, by workers", "returned", "ran twice")
	fmt.Printf("%-13s %5d %5d %6d %5d  %7d, %10d, %10d       %8d %9d\n", s.library.name, *cuts, *kills, len(l.made), len(missing),
		popped, scripts, len(missing)-popped-scripts, s.returned(), len(l.repeated()))
}

var returns = regexp.MustCompile(`msg="elements have returned to their keys.* elements=(\d+)`)

// returned adds up what the nodes' logs say of popped elements that returned.
func (s *scenario) returned() (sum int) {
	for _, node := range s.cluster.Nodes {
		log, err := os.ReadFile(node.Log)
		if err != nil {
			s.t.Fatal(err)
		}
		for _, found := range returns.FindAllSubmatch(log, -1) {
			n, _ := strconv.Atoi(string(found[1]))
			sum += n
		}
	}
	return sum
}

// TestStranded tells where jobs were last, from what went over two connections.
func TestStranded(t *testing.T) {
	const push, pop = "*3\r\n$5\r\nlpush\r\n$1\r\nq\r\n$4\r\njob1\r\n", "*3\r\n$5\r\nBRPOP\r\n$1\r\nq\r\n$1\r\n0\r\n"
	const got, retry = "*2\r\n$1\r\nq\r\n$4\r\njob1\r\n", "*4\r\n$4\r\nzadd\r\n$5\r\nretry\r\n$1\r\n1\r\n$4\r\njob1\r\n"
	const done = ":1\r\n"
	const note = "*1\r\n$5\r\nMULTI\r\n*4\r\n$4\r\nZADD\r\n$13\r\nunacked_index\r\n$1\r\n1\r\n$4\r\njob1\r\n"
	for _, c := range []struct {
		what   string
		worker []string // requests and replies by turns
		want   string
	}{
		{"nobody popped it", nil, "LPUSH"},
		{"popped and not delivered", []string{pop}, "LPUSH"},
		{"delivered", []string{pop, got}, ""},
		{"to be tried again", []string{pop, got, retry, done}, "ZADD"},
		{"to be tried again, but nobody knows that", []string{pop, got, retry}, ""},
		{"delivered, and noted by Celery", []string{pop, got, note}, ""},
	} {
		at := time.Now()
		worker := &wire{}
		for i, data := range c.worker {
			worker.parts = append(worker.parts, part{at.Add(time.Duration(i + 1)), []kind{request, reply}[i%2], []byte(data)})
		}
		s := &service{wires: []*wire{worker, {parts: []part{{at, request, []byte(push)}, {at, reply, []byte(done)}}}}}
		if got := s.stranded("job1"); got != c.want {
			t.Errorf("%s: %q, not %q", c.what, got, c.want)
		}
	}
}
