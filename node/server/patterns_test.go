package server

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/server/internal/counters"
	"github.com/trivetdb/trivet/node/server/internal/pubsub"
	"github.com/trivetdb/trivet/test/raw"
)

// What a pattern may take is bounded wherever a client can give one.
func TestPatternsAreBounded(t *testing.T) {
	f := start(t, Options{})
	me := dial(t, f.redis)
	for i := range 200 {
		me.value(fmt.Sprintf("SUBSCRIBE %s%d", strings.Repeat("a", 1000), i))
	}
	you := dial(t, f.redis)
	class := "[" + strings.Repeat("b", 8<<20) + "]"
	for _, args := range [][]string{
		{"COMMAND", "LIST", "FILTERBY", "PATTERN", "*" + class},
		{"CONFIG", "GET", "*" + class},
		{"PUBSUB", "CHANNELS", "*" + class},
	} {
		you.sendWords(args...)
		if got := you.next(); !strings.Contains(got.Str, "more work than one command may") {
			t.Errorf("%s: %.60q", args[0], got.Str)
		}
	}
}

// Who gives messages to the hub, with the state locked, is not held up by what
// subscribers listen to. The client whose patterns take too long is ended; the others
// get all messages, in order.
func TestPatternsHoldNobodyUp(t *testing.T) {
	f := start(t, Options{})
	fair := dial(t, f.redis)
	fair.value("SUBSCRIBE a")
	few := dial(t, f.redis)
	few.value("PSUBSCRIBE a*")
	slow := dial(t, f.redis)
	slow.sendWords("PSUBSCRIBE", "*"+strings.Repeat("a", 1<<20)+"b")
	slow.next()
	long := strings.Repeat("a", 4<<20)
	f.Deliver([]fsm.Message{{Channel: "a", Text: "first"}, {Channel: long, Text: "second"}, {Channel: "a", Text: "third"}})
	late := dial(t, f.redis)
	late.value("SUBSCRIBE a") // what was published before is not for it
	eventually(t, "the end of the slow one", func() bool { return f.counts.Ended[counters.EndedByPatterns].Load() == 1 })
	for _, want := range []string{"first", "third"} {
		if got := fair.next(); got.Elems[2].Str != want {
			t.Errorf("%q, want %q", got.Elems[2].Str, want)
		}
	}
	for _, want := range []string{"first", "second", "third"} {
		if got := few.next(); got.Elems[3].Str != want {
			t.Errorf("%q, want %q", got.Elems[3].Str, want)
		}
	}
	f.Deliver([]fsm.Message{{Channel: "a", Text: "fourth"}})
	if got := late.next(); got.Elems[2].Str != "fourth" {
		t.Errorf("%q was published before the subscription", got.Elems[2].Str)
	}
}

// TestSubscribedBeforeConfirmation has a confirmation so long that it is sent at once. A client
// that has it must not miss a message.
func TestSubscribedBeforeConfirmation(t *testing.T) {
	f := start(t, Options{})
	name := strings.Repeat("a", 16<<20)
	conn, err := net.Dial("tcp", f.redis)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := conn.Write(raw.Encode("SUBSCRIBE", name)); err != nil {
		t.Fatal(err)
	}
	if _, err := conn.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	if n := f.Hub.Subscribers(pubsub.Channel, name); n != 1 {
		t.Errorf("%d subscribers while the confirmation is being sent", n)
	}
}
