package consensus

import (
	"context"
	"errors"
	"testing"
	"time"
)

// TestStopEndsWaits stops a leader while an entry and a change of members cannot be committed.
func TestStopEndsWaits(t *testing.T) {
	run(t, 3, func(t *testing.T, c *cluster) {
		n := c.leader()
		c.isolate(n)
		var proposed, added error
		n.bed.Tasks.Go(func(context.Context) { _, _, proposed = n.Propose(func() ([]byte, error) { return entry("x"), nil }) })
		n.bed.Tasks.Go(func(context.Context) { added = n.Add("d-0000000000000001", "d:1") })
		time.Sleep(10 * time.Millisecond)
		began := time.Now()
		n.bed.Tasks.Stop()
		if took := time.Since(began); took > time.Second || !errors.Is(proposed, ErrUnknown) || added == nil {
			t.Errorf("after %v, the entry has the error %v, and the change %v", took, proposed, added)
		}
	}, patient)
}
