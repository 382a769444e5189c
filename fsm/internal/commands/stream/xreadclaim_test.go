package stream_test

import (
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/commands/stream"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
)

// A node looks again when the first entry can be claimed, or one that is delivered just
// after the look.
func TestClaimable(t *testing.T) {
	m := fsmtest.New(t)
	for _, line := range []string{"XADD s 1 f v", "XADD s 2 f v", "XGROUP|CREATE CREATE s g 0", "XGROUP|CREATE CREATE s h 0"} {
		m.Do(1000, strings.Fields(line)...)
	}
	m.Do(1000, strings.Fields("XREADGROUP GROUP g c COUNT 1 STREAMS s >")...)
	m.Do(1040, strings.Fields("XREADGROUP GROUP g c COUNT 1 STREAMS s >")...)
	for _, tt := range []struct {
		group         string
		minIdle, want int64
	}{{"g", 100, 50}, {"g", 50, 0}, {"g", 0, 0}, {"h", 100, 100}, {"h", 0, 1}, {"none", 7, 7}, {"g", 1 << 62, 1<<62 - 50}} {
		w := fsm.Wait{Keys: fsmtest.Bulks("s", "missing"), Group: tt.group, MinIdle: tt.minIdle}
		if got := m.State.Claimable(0, &w, 1050); got != tt.want {
			t.Errorf("%s, %d: %d, not %d", tt.group, tt.minIdle, got, tt.want)
		}
	}
}

// trimmedPending returns a machine whose group g has n entries of s pending, a multiple of 1000. Only
// the last 100 still exist.
func trimmedPending(t testing.TB, n int) *fsmtest.Machine {
	m := fsmtest.New(t)
	m.Checks = false
	runLines(m, "XGROUP CREATE s g 0 MKSTREAM")
	for range n / 1000 {
		m.Do(5000, "EVAL", "for i = 1, 1000 do redis.call('XADD', 's', '*', 'f', 'v') end", "0")
		runLines(m, "XREADGROUP GROUP g gone STREAMS s >", "XTRIM s MAXLEN 100")
	}
	return m
}

const claimOne = "XREADGROUP GROUP g c COUNT 1 CLAIM 0 STREAMS s >"

// Deleted entries stay pending, but CLAIM looks at each only once, also across a restart. They do not
// keep waking a blocked client either.
func TestClaimSkipsDeletedEntriesOnce(t *testing.T) {
	const n = stream.MaxSkipped + 2000
	m := trimmedPending(t, n)
	if v := runLines(m, claimOne); len(v.Elems) > 0 {
		t.Errorf("the first CLAIM has looked at more than %d entries", stream.MaxSkipped)
	}
	m.State = fsmtest.Restored(t, m.State)
	if v := runLines(m, claimOne); len(v.Elems) == 0 {
		t.Error("the second CLAIM has found nothing")
	}
	if v := runLines(m, "XPENDING s g"); v.Elems[0].Int != n {
		t.Errorf("%d entries are pending, want %d", v.Elems[0].Int, n)
	}
	runLines(m, "XTRIM s MAXLEN 0", claimOne)
	if ms := m.State.Claimable(0, &fsm.Wait{Keys: fsmtest.Bulks("s"), Group: "g", MinIdle: 10}, 9000); ms != 10 {
		t.Errorf("a blocked client looks again in %d ms", ms)
	}
}

// BenchmarkClaim claims one entry with a million pending.
func BenchmarkClaim(b *testing.B) {
	m := trimmedPending(b, 1_000_000)
	for len(runLines(m, claimOne).Elems) == 0 {
	}
	for b.Loop() {
		if len(runLines(m, claimOne).Elems) == 0 {
			b.Fatal("nothing was claimed")
		}
	}
}

// Below its level CLAIM is an error of syntax.
func TestClaimHasALevel(t *testing.T) {
	m := &fsmtest.Machine{T: t, State: fsm.NewStateAt(fsm.LevelAnswers - 1), Checks: true}
	m.Do(0, strings.Fields("XGROUP|CREATE CREATE s g 0 MKSTREAM")...)
	for _, line := range []string{"XREADGROUP GROUP g c CLAIM 5 STREAMS s >", "XREADGROUP GROUP g c CLAIM x STREAMS s >"} {
		if v := m.Do(0, strings.Fields(line)...); v.Str != errs.Syntax.Str {
			t.Errorf("%s answers %v", line, v)
		}
	}
}
