package consensus

import (
	"strings"
	"testing"
	"time"
)

// A node that starts reads its log no faster than it applies it, and can still be stopped.
func TestReplayReadsLittleAhead(t *testing.T) {
	run(t, 1, func(t *testing.T, c *cluster) {
		const large = 3 + maxReplayBytes>>20
		n := c.nodes[0]
		for range maxAhead {
			n.write("small")
		}
		for range large {
			n.write(strings.Repeat("x", 1<<20))
		}
		for _, stops := range []bool{true, false} {
			n.kill()
			n.start()
			gate := make(chan struct{})
			n.journal.gate.Store(&gate)
			time.Sleep(10 * time.Second)
			if given, committed := n.raft.AppliedIndex(), n.raft.CommitIndex(); committed != n.LastIndex() || given == committed {
				t.Errorf("Raft has queued the log up to %d of %d", given, committed)
			}
			if stops {
				n.shutdown()
			}
			close(gate)
		}
		if got := len(c.agree()); got != 1+maxAhead+large {
			t.Errorf("%d entries were replayed", got)
		}
	})
}
