package stream_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/commands/stream"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
)

func lineArgs(line string) [][]byte { return fsmtest.Bulks(strings.Fields(line)...) }

func TestStreamWaits(t *testing.T) {
	for line, want := range map[string]string{
		"XREAD STREAMS s 0":                                       "no",
		"XREAD BLOCK x STREAMS s 0":                               "no",
		"XREAD BLOCK 5 STREAMS s":                                 "no",
		"XREAD BLOCK 0 STREAMS s t 0 1":                           "3 [s t] 0  0 [0-0 1-0]",
		"XREAD block 70 COUNT 3 STREAMS s x":                      "3 [s] 70  0 [18446744073709551615-18446744073709551615]",
		"XREADGROUP GROUP g c STREAMS s >":                        "no",
		"XREADGROUP GROUP g c BLOCK 9 COUNT 4 STREAMS s t > >":    "4 [s t] 9 g 4 []",
		"XREADGROUP NOACK BLOCK 0 COUNT -1 GROUP g c STREAMS s >": "4 [s] 0 g 0 []",
		"BLPOP s 0": "1 [s] 0  0 []",
		"LPOP s":    "no",
		"XREADGROUP GROUP g c BLOCK 9 CLAIM 8 STREAMS s >": "4 [s] 9 g 0 []",
	} {
		args := lineArgs(line)
		c, got := fsm.Lookup(string(args[0])), "no"
		if c.Waits(args) {
			w, fail := c.Handler.Wait(args)
			if fail.IsError() {
				t.Errorf("%s: %s", line, fail.Str)
			}
			got = fmt.Sprintf("%d %s %d %s %d %v", w.Kind, w.Keys, w.Timeout, w.Group, w.Count, w.After)
		}
		if got != want {
			t.Errorf("%s: %s, want %s", line, got, want)
		}
	}
}

func TestLastIDs(t *testing.T) {
	for line, want := range map[string]string{
		"XREAD BLOCK 0 STREAMS s 0":                           "[] []",
		"XREAD BLOCK 0 STREAMS s $":                           "[4] [5]",
		"XREAD BLOCK 0 STREAMS a b $ $ 0 $":                   "[4 6] [7 9]",
		"XREAD BLOCK 0 STREAMS a b $":                         "[] []",
		"XREADGROUP GROUP g c BLOCK 0 STREAMS s $":            "[] []",
		"XREAD BLOCK 0 COUNT 1 STREAMS streams $ $ streams $": "[] []",
	} {
		keys, ids := stream.LastIDs(lineArgs(line))
		if got := fmt.Sprint(keys, ids); got != want {
			t.Errorf("%s: %s, want %s", line, got, want)
		}
	}
}

func TestStreamKeys(t *testing.T) {
	for line, want := range map[string]string{
		"XREAD STREAMS a b 0 0":                            "[2 3]",
		"XREAD COUNT 1 BLOCK streams STREAMS a 0":          "[6]",
		"XREADGROUP GROUP streams streams STREAMS a b > >": "[5 6]",
		"XREADGROUP GROUP g c NOACK STREAMS a >":           "[6]",
		"XREADGROUP GROUP g c CLAIM streams STREAMS a >":   "[7]",
		"XREADGROUP GROUP g c NOACK STREAMS a":             "[]",
		"XREADGROUP GROUP g":                               "[]",
	} {
		args := lineArgs(line)
		if got := fmt.Sprint(fsm.Lookup(string(args[0])).KeysOf(args)); got != want {
			t.Errorf("%s: %s, want %s", line, got, want)
		}
	}
}

func TestArrived(t *testing.T) {
	s := fsm.NewStateAt(fsm.NewestLevel)
	fsmtest.Applied(t, s, 1, "XADD s 5-1 f v", "XADD s 6 f v", "XDEL s 6", "RPUSH l a", "XADD due 1 f v", "PEXPIRE due 50")
	for _, test := range []struct {
		key, id string
		now     int64
		want    bool
	}{
		{"s", "5", 0, true}, {"s", "5-1", 0, false}, {"s", "0", 0, true}, {"l", "0", 0, false}, {"none", "0", 0, false},
		{"due", "0", 50, true}, {"due", "0", 51, false},
	} {
		w, _ := fsm.Lookup("XREAD").Handler.Wait(lineArgs("XREAD BLOCK 0 STREAMS " + test.key + " " + test.id))
		if got := s.Arrived(2, test.key, &w, test.now); got != test.want {
			t.Errorf("%+v: %v", test, got)
		}
	}
}

func TestUnread(t *testing.T) {
	s := fsm.NewStateAt(fsm.NewestLevel)
	fsmtest.Applied(t, s, 1, "XADD s 1 f v", "XADD s 2 f v", "XADD s 3 f v", "XGROUP|CREATE s s g 1", "XGROUP|CREATE s s h $", "RPUSH l a")
	const everybody = 9 // gets the error
	for what, want := range map[string]int{"s g": 2, "s h": 0, "s none": everybody, "l g": everybody, "none g": everybody} {
		key, group, _ := strings.Cut(what, " ")
		n, w := 0, &fsm.Wait{Kind: fsm.WaitGroup, Group: group, Count: 1}
		for offer := s.Offer(2, key, 0); n < everybody && offer.Has(w); offer.Claim(w) {
			n++
		}
		if n != want {
			t.Errorf("%s: there is something for %d, want %d", what, n, want)
		}
	}
}

// TestSignalsOfStreams has streams change, come and go.
func TestSignalsOfStreams(t *testing.T) {
	s := fsm.NewStateAt(fsm.NewestLevel)
	s.Listen(true)
	for line, want := range map[string]string{
		"XADD s * f v":                           "s",
		"DEL s q":                                "s",
		"SET s v":                                "s",
		"RENAME s t":                             "s t",
		"RENAME q s":                             "s",
		"COPY s t":                               "t",
		"XGROUP|DESTROY x s g":                   "s",
		"XGROUP|DESTROY x s none":                "",
		"XGROUP|SETID x s g 0":                   "s",
		"XGROUP|CREATECONSUMER x s g c":          "",
		"XREADGROUP GROUP g c STREAMS s >":       "",
		"XREADGROUP GROUP g d NOACK STREAMS s >": "",
		"XACK s g 1":                             "",
		"XCLAIM s g d 0 1 FORCE":                 "",
		"XNACK s g FAIL IDS 1 1 FORCE":           "s",
		"PEXPIRE s -1":                           "s",
		"FLUSHDB":                                "all",
		"FLUSHALL":                               "all",
	} {
		fsmtest.Applied(t, s, 1, "DEL s t q", "SET q v", "XADD s 1 f v", "XGROUP|CREATE x s g 0")
		s.TakeSignals()
		args := lineArgs(line)
		if strings.HasPrefix(line, "XGROUP|") {
			line = string(args[0]) + " " + strings.Join(strings.Fields(line)[1:], " ")
		}
		fsmtest.Applied(t, s, 1, line)
		got := map[string]bool{}
		for _, sig := range s.TakeSignals() {
			switch {
			case sig.All && sig.DB == 2:
				got["all"] = true
			case !sig.All:
				got[sig.Key] = true
			}
		}
		for _, w := range strings.Fields(want) {
			if !got[w] {
				t.Errorf("%s: no signal for %s", line, w)
			}
			delete(got, w)
		}
		if len(got) > 0 {
			t.Errorf("%s: signals %v too", line, got)
		}
	}
	fsmtest.Applied(t, s, 100, "DEL s", "XADD s 1 f v", "PEXPIRE s 10")
	s.TakeSignals()
	if fsmtest.Applied(t, s, 200, "GET none"); len(s.TakeSignals()) != 1 {
		t.Error("a stream that was due is not noticed")
	}
}
