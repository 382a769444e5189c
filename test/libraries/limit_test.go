//go:build libraries && linux

package libraries

import (
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/trivetdb/trivet/test/cluster"
)

// TestQueueLimit sets a limit far below a backlog. Producers get its error, and workers run all jobs with their retries and chains.
func TestQueueLimit(t *testing.T) {
	full := shortage{refusal: "would exceed its limit"}
	for _, l := range libraries {
		if l.name == taskiqPubSub.name { // it keeps no backlog
			continue
		}
		t.Run(l.name, func(t *testing.T) {
			tools, c := l.install(t, url), cluster.Start(t, 3, "--on-follower", "forward")
			c.Leveled()
			s := newScenario(t, c, l, url, tools)
			s.produce("JOBS=200", "PAUSE=0", "NO_RESULTS=yes", "STOP="+s.dir)
			if status := s.producers[0].ends(patience); status != 0 {
				t.Fatalf("the first producer ended with status %d", status)
			}
			client := s.home.Client()
			defer client.Close()
			if err := client.ConfigSet(t.Context(), "queue-limits", "*=4/1mb").Err(); err != nil {
				t.Fatal(err)
			}
			accepted := func(l *ledger) bool {
				return slices.ContainsFunc(l.made, func(job string) bool { return strings.HasPrefix(job, "producer2-") })
			}
			s.produce("JOBS=1", "STEADY=yes", "NO_RESULTS=yes", "NODES="+fromOtherHost(t, s.home.Redis))
			s.until("a producer is refused", func(l *ledger) bool { return len(l.unsure) > 3 })
			s.work()
			s.until("it is accepted again", accepted)
			s.producers[1].cmd.Process.Signal(syscall.SIGKILL)
			s.producers[1].ends(patience)
			s.producers = s.producers[:1]
			s.until("all that was accepted has run", func(l *ledger) bool {
				if s.logged(refusedAggregation.MatchString) != "" { // as the group's next task would; see docs/queues.md
					client.SAdd(t.Context(), "asynq:{default}:groups", "g")
				}
				return len(l.missing()) == 0 || s.complaint(full) != ""
			})
			s.stopWorkers()
			if line := s.complaint(full); line != "" {
				t.Errorf("a worker was refused: %s", line)
			}
			end := read(t, s.dir)
			for job, why := range end.unsure {
				if end.runs[job] > 0 || !strings.Contains(why, full.refusal) && !strings.HasPrefix(why, "SendTaskError") { // taskiq hides the cause
					t.Fatalf("%s ran %d times after the error %q", job, end.runs[job], why)
				}
			}
			c.SameState()
		})
	}
}
