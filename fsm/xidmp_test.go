package fsm

import (
	"fmt"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm/internal/commands/stream"
)

// Below the level that brings it there is no IDMP, neither as an option nor in a backup.
func TestProducersHaveALevel(t *testing.T) {
	m := newMachine(t)
	m.do(0, "XADD", "s", "IDMP", "p", "1", "*", "f", "v")
	backup := string(encoded(t, m.st))
	lower := &machine{t: t, st: NewStateAt(LevelAnswers - 1), check: true}
	for _, line := range []string{"XADD s IDMP p 1 * f v", "XADD s IDMP  1 * f v", "XADD s IDMP p 1 IDMPAUTO p * f v"} {
		if v := lower.do(0, strings.Split(line, " ")...); v.Str != stream.ErrStreamID.Str {
			t.Errorf("%s answers %v", line, v)
		}
	}
	lower.do(0, "LOAD|BEGIN", "a", loadForce)
	lower.do(0, "LOAD|PART", "a", "0", backup)
	if v := lower.do(0, "LOAD|END", "a", loadForce); v.Str != errLoadLevel.Str {
		t.Errorf("LOAD END answers %v", v)
	}
}

// What a stream remembers counts as memory, is bounded, and goes with its time.
func TestProducersAreBounded(t *testing.T) {
	m := newMachine(t)
	m.do(0, "XADD", "s", "*", "f", "v")
	m.do(0, "XTRIM", "s", "MAXLEN", "0")
	empty := m.st.Bytes()
	add := func(at int64, by, id string) {
		m.do(at, "XADD", "s", "MAXLEN", "0", "IDMP", by, id, "*", "f", "v")
	}
	for i := range 300 {
		add(0, "p", fmt.Sprint(i))
	}
	if one := m.st.Bytes() - empty; one < 100*2*32 || one > 100*100 {
		t.Errorf("100 messages of one producer count for %d bytes", one)
	}
	for i := range 300 {
		add(1, fmt.Sprint("producer", i), "1")
	}
	for i := range 50 {
		add(200_000, "q", fmt.Sprint(i))
	}
	if left := m.st.Bytes() - empty; left > 50*100 {
		t.Errorf("50 messages take %d bytes", left)
	}
}
