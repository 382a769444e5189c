package pubsub

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/resp"
)

// When more is published than can be delivered, subscribers are disconnected, and get
// nothing that comes after the gap.
func TestBacklogIsBounded(t *testing.T) {
	var h Hub
	h.names[Channel].put("a", subscribers{})
	h.active.Store(1)
	h.backlog.busy = true // and nothing is delivered
	m := fsm.Message{Channel: "a", Text: strings.Repeat("x", 1<<20)}
	fit := 0
	for ; h.Deliver([]fsm.Message{m}); fit++ {
	}
	if want := maxBacklog>>20 - 1; fit != want {
		t.Errorf("%d messages of 1 MB had room, want %d", fit, want)
	}
	if !h.Deliver([]fsm.Message{m}) || len(h.backlog.waiting) > 0 {
		t.Error("a message waits behind a gap")
	}
	h.Clear()
	h.active.Store(1)
	if !h.Deliver([]fsm.Message{m}) || len(h.backlog.waiting) != 1 {
		t.Error("no message waits after the hub was cleared")
	}
}

// A stuck subscriber keeps whoever ends it for its patterns, until it is released.
type stuck struct{ ended, released chan struct{} }

func (stuck) Push(resp.Value) {}

func (s stuck) EndForPatterns() {
	close(s.ended)
	<-s.released
}

// Deliver is called with the state locked, so it leaves costly patterns to another goroutine.
// If it did that work itself, it would not return here, and synctest would report a deadlock.
func TestDeliverLeavesCostlyWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var h Hub
		s := stuck{make(chan struct{}), make(chan struct{})}
		h.Subscribe(Pattern, "*"+strings.Repeat("a", 1<<20)+"b", s)
		if !h.Deliver([]fsm.Message{{Channel: strings.Repeat("a", 4<<20)}}) {
			t.Error("the message was dropped")
		}
		<-s.ended
		close(s.released)
	})
}
