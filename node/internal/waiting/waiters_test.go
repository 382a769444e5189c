package waiting

import (
	"context"
	"runtime"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/consensus/lead"
)

// A report that fails is due again at once. That must not keep Run going when the node stops.
func TestRunStopsWhileReportsFail(t *testing.T) {
	leaders, done := lead.NewTracker(), make(chan struct{})
	running, stop := context.WithCancel(t.Context())
	defer stop()
	leaders.Set(lead.Leader{ID: "a", Addr: "a:1"})
	sent := 0
	w := NewWaiters(WaitersConfig{Leaders: leaders, Send: func(ctx context.Context, _ lead.Leader, _ *Report) (Answer, error) {
		if sent++; sent == 1 {
			stop()
		} else if sent == 100 {
			t.Error("Run goes on after its context has ended")
			runtime.Goexit()
		}
		<-ctx.Done()
		return Answer{}, ctx.Err()
	}})
	w.Add(0, fsm.Wait{Keys: [][]byte{[]byte("q")}}, func(bool) {})
	go func() {
		defer close(done)
		w.Run(running)
	}()
	<-done
}
