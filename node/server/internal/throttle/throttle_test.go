package throttle

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

func call(script, key any) Request {
	return NewRequest("default", 0, "EVALSHA", Command{Name: "EVALSHA", Script: fmt.Append(nil, script), Key: fmt.Append(nil, key)})
}

// TestScopes repeats overruns until they are suspect. A good request that resembles them is not.
func TestScopes(t *testing.T) {
	for name, c := range map[string]struct {
		bad   func(i int) Request
		good  Request
		after int
	}{
		"one key":   {func(int) Request { return call("s", "k") }, call("s", "other"), 3},
		"many keys": {func(i int) Request { return call("s", i) }, call("other", 0), 16},
	} {
		t.Run(name, func(t *testing.T) {
			var th Throttle
			for i := range 100 {
				if got := th.Suspects(c.bad(i)); got != (i >= c.after) || th.Suspects(c.good) {
					t.Fatalf("after %d overruns: suspect %t, and the good request %t", i, got, th.Suspects(c.good))
				}
				th.Overran(c.bad(i), time.Second)
			}
			if th.Succeeded(c.bad(100)); th.Suspects(c.bad(101)) {
				t.Error("still suspect after a success")
			}
		})
	}
}

func TestCostlyOverrun(t *testing.T) {
	var th Throttle
	th.Overran(call("s", "k"), costly)
	if !th.Suspects(call("s", "k")) || th.Suspects(call("s", "other")) {
		t.Error("its key is not suspect, or another is")
	}
}

// TestBystanderHasOwnGate has one script poll many wedged queues, and then a good one.
func TestBystanderHasOwnGate(t *testing.T) {
	var th Throttle
	for i := range 3 * 16 {
		th.Overran(call("s", i%16), time.Second)
	}
	wedged := th.Gate(call("s", 0))
	wedged.Enter()
	wedged.Leave(time.Minute)
	if gate := th.Gate(call("s", "good")); gate == nil || !gate.Enter() {
		t.Error("the good queue is not suspect, or waits for the wedged ones")
	}
}

func TestGate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var gate Gate
		for _, c := range []struct{ wasted, pause time.Duration }{{0, 0}, {time.Second, 19 * time.Second}, {time.Hour, maxPause}, {0, 0}} {
			if !gate.Enter() || gate.Enter() {
				t.Fatal("there is no turn, or there are two")
			}
			gate.Leave(c.wasted)
			if time.Sleep(c.pause - 1); c.pause > 0 && gate.Enter() {
				t.Fatalf("a turn before %v", c.pause)
			}
			time.Sleep(time.Nanosecond)
		}
	})
}

// TestForgets checks that strikes last while a suspect keeps trying, and that their number is bounded.
func TestForgets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var th Throttle
		r := call("s", "k")
		th.Overran(r, 0)
		th.Overran(r, 0)
		th.Overran(r, 0)
		for range 5 {
			time.Sleep(memory / 2)
			if th.Expire(); !th.Watches("EVALSHA") || !th.Suspects(r) {
				t.Fatal("forgotten while it keeps trying")
			}
		}
		time.Sleep(2 * memory)
		if th.Expire(); th.Watches("EVALSHA") || th.Suspects(r) {
			t.Error("never forgotten")
		}
		for i := range maxRecords {
			th.Overran(call(i, i), 0)
		}
		if len(th.records) > maxRecords+int(scopes) {
			t.Errorf("%d records", len(th.records))
		}
	})
}
