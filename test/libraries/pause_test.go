//go:build libraries

package libraries

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/trivetdb/trivet/node/queues"
	"github.com/trivetdb/trivet/test/cluster"
)

// TestActionsPause pauses the libraries whose jobs are read-only, while their workers run. TestActionsRelease pauses the others.
func TestActionsPause(t *testing.T) {
	for _, l := range []library{bull, beeQueue, saq, streaq} {
		t.Run(l.name, func(t *testing.T) {
			s := newScenario(t, startCluster(t, url), l, url, l.install(t, url))
			s.work()
			s.produce("JOBS=1", "STEADY=yes")
			s.until("jobs run", func(l *ledger) bool { return len(l.runs) > 20 })

			s.onAllQueues("pause")
			last, since := read(t, s.dir), time.Now()
			s.until("jobs are made, and none has run for 3 s", func(l *ledger) bool {
				if len(l.runs) > len(last.runs) {
					last, since = l, time.Now()
				}
				return time.Since(since) > 3*time.Second && len(l.missing()) > 0
			})
			s.onAllQueues("resume")
			s.drain()
			s.count()
		})
	}
}

// onAllQueues runs a command on each queue of a known library.
func (s *scenario) onAllQueues(command string) {
	s.t.Helper()
	var all []queues.Queue
	listing, _, _ := cluster.Run(s.t, "queues", "--addr", s.home.Redis, "--format", "json")
	if err := json.Unmarshal([]byte(listing), &all); err != nil {
		s.t.Fatal(err)
	}
	for _, q := range all {
		if q.Library == "list" || q.Library == "stream" {
			continue
		}
		if _, problem, status := cluster.Run(s.t, command, q.Name, "--addr", s.home.Redis, "--yes"); status != 0 {
			s.t.Fatal(problem)
		}
	}
}
