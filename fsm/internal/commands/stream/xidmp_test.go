package stream_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/commands/stream"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
)

// Below the level that brings it there is no IDMP, neither as an option nor in a backup.
func TestProducersHaveALevel(t *testing.T) {
	m := fsmtest.New(t)
	m.Do(0, "XADD", "s", "IDMP", "p", "1", "*", "f", "v")
	backup := string(fsmtest.Encoded(t, m.State))
	lower := &fsmtest.Machine{T: t, State: fsm.NewStateAt(fsm.LevelAnswers - 1), Checks: true}
	for _, line := range []string{"XADD s IDMP p 1 * f v", "XADD s IDMP  1 * f v", "XADD s IDMP p 1 IDMPAUTO p * f v"} {
		if v := lower.Do(0, strings.Split(line, " ")...); v.Str != stream.ErrStreamID.Str {
			t.Errorf("%s answers %v", line, v)
		}
	}
	lower.Do(0, "LOAD|BEGIN", "a", "force")
	lower.Do(0, "LOAD|PART", "a", "0", backup)
	if v := lower.Do(0, "LOAD|END", "a", "force"); v.Str != fsmtest.ErrRestoreLevel.Str {
		t.Errorf("LOAD END answers %v", v)
	}
}

// What a stream remembers counts as memory, is bounded, and goes with its time.
func TestProducersAreBounded(t *testing.T) {
	m := fsmtest.New(t)
	m.Do(0, "XADD", "s", "*", "f", "v")
	m.Do(0, "XTRIM", "s", "MAXLEN", "0")
	empty := m.State.Bytes()
	add := func(at int64, by, id string) {
		m.Do(at, "XADD", "s", "MAXLEN", "0", "IDMP", by, id, "*", "f", "v")
	}
	for i := range 300 {
		add(0, "p", fmt.Sprint(i))
	}
	if one := m.State.Bytes() - empty; one < 100*2*32 || one > 100*100 {
		t.Errorf("100 messages of one producer count for %d bytes", one)
	}
	for i := range 300 {
		add(1, fmt.Sprint("producer", i), "1")
	}
	for i := range 50 {
		add(200_000, "q", fmt.Sprint(i))
	}
	if left := m.State.Bytes() - empty; left > 50*100 {
		t.Errorf("50 messages take %d bytes", left)
	}
}
