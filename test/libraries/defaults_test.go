//go:build libraries

package libraries

import (
	"strings"
	"testing"

	"github.com/trivetdb/trivet/test/cluster"
)

// TestDefaults runs libraries on three nodes that have only the flags by which they find each other.
// The leader and a follower each have a worker and a producer that know no other node. The leader hands
// over to the third node, which is then killed. No client of the two may see an error, and each job must run once.
//
// The third node has a producer that dies with it, but no worker: that could lose what it holds, as on
// Redis, which TestCuts counts.
func TestDefaults(t *testing.T) {
	for _, l := range []library{huey, celery, bullmq} {
		t.Run(l.name, func(t *testing.T) {
			tools := l.install(t, url)
			c := cluster.Start(t, 3)
			s := newScenario(t, c, l, url, tools)
			doomed := s.home
			for i, n := range c.Others(doomed) {
				worker := l.workers(tools, url, []string{n.Redis})[i]
				s.workers = append(s.workers, s.start("worker-"+n.Name, worker, "NODES="+n.Redis))
				s.producers = append(s.producers, s.produceAt(n))
			}
			dying := s.produceAt(doomed)
			s.awaitRetries("at the start")

			s.transferTo(doomed)
			s.awaitRetries("after the transfer")

			s.transferTo(doomed) // a busy machine may have caused an election
			if !dying.running() {
				t.Fatalf("%s has ended", dying.name)
			}
			dying.cmd.Process.Kill()
			<-dying.done
			doomed.Kill()
			s.hard++
			s.awaitRetries("after the kill")

			s.drain()
			s.count()
		})
	}
}

// produceAt starts a producer that knows one node, and goes on until the scenario drains.
func (s *scenario) produceAt(n *cluster.Node) *process {
	return s.start("producer-"+n.Name, s.library.produce(s.tools), "NODES="+n.Redis, "JOBS=0")
}

// transferTo makes a node the leader, unless it is.
func (s *scenario) transferTo(n *cluster.Node) {
	s.t.Helper()
	s.until(n.Name+" leads", func(*ledger) bool {
		leader := s.cluster.Settled()
		if leader != n {
			cluster.Run(s.t, "transfer-leader", "--addr", leader.Redis, n.Name)
		}
		return leader == n
	})
}

// awaitRetries waits until each worker has run more jobs, and more jobs of each producer have failed and then succeeded.
func (s *scenario) awaitRetries(when string) {
	s.t.Helper()
	const more = 3
	before := read(s.t, s.dir)
	s.until("jobs run and are retried "+when, func(l *ledger) bool {
		if len(l.unsure) > 0 {
			s.t.Fatalf("%s, producers got errors: %.500v", when, l.unsure)
		}
		for _, w := range s.workers {
			if l.workers[w.name] < before.workers[w.name]+more {
				return false
			}
		}
		for _, p := range s.producers {
			if l.retried(p.name) < before.retried(p.name)+more {
				return false
			}
		}
		return true
	})
}

// retried counts a producer's jobs that have failed once and then run.
func (l *ledger) retried(producer string) (n int) {
	for id := range l.fails {
		if strings.HasPrefix(id, producer+"-") && l.runs[id] > 0 {
			n++
		}
	}
	return n
}
