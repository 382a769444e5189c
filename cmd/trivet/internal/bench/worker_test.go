package bench

import (
	"testing"
	"time"
)

// A worker that is scheduled only after its phase has ended still measures one command.
func TestLateWorker(t *testing.T) {
	var w worker
	err := w.repeat(t.Context(), time.Now().Add(-time.Second), func(*worker, int) error { return nil })
	if err != nil || len(w.latencies) != 1 {
		t.Errorf("%d commands, %v", len(w.latencies), err)
	}
}
