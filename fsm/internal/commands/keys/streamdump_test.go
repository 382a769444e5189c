package keys_test

import (
	"encoding/binary"
	"os"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/commands/payload"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/fsm/rdb"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/transcript"
)

// serverDump returns a payload that a real server has made. Its IDs lie in the year 2100, so its
// IDMP history does not expire.
func serverDump(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile("../../../rdb/testdata/" + name + ".dump")
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

// oneLine runs a command through the log, and returns the values of its reply with blanks between them.
func oneLine(m *fsmtest.Machine, at int64, line string) string {
	m.T.Helper()
	words := strings.Fields(line)
	c := fsm.Lookup(words[0])
	if len(words) > 1 && fsm.Lookup(words[0]+"|"+words[1]) != nil {
		c = fsm.Lookup(words[0] + "|" + words[1])
	}
	var flatten func(v resp.Value) (all []string)
	flatten = func(v resp.Value) (all []string) {
		for _, e := range v.Elems {
			all = append(all, flatten(e)...)
		}
		if len(v.Elems) == 0 {
			all = append(all, strings.Trim(strings.TrimPrefix(transcript.Format(v), "(integer) "), "\"\n"))
		}
		return all
	}
	return strings.Join(flatten(m.Write(at, 0, c, fsmtest.Bulks(words...), nil)), " ")
}

func TestRestoreFromNewerServers(t *testing.T) {
	const ms = "4102444800000"
	for name, replies := range map[string][][2]string{
		"redis-8.8/string":  {{"GET k", "v"}},
		"valkey-9.1/string": {{"GET k", "v"}},
		"redis-8.8/hash":    {{"HPEXPIRETIME k FIELDS 2 a b", ms + " -1"}},
		"valkey-9.1/hash":   {{"HPEXPIRETIME k FIELDS 2 a b", ms + " -1"}},
		"valkey-9.1/stream": {{"XPENDING k g", "a 3"}, {"XINFO CONSUMERS k g", "inactive -1"}},
		"redis-8.8/stream": {
			{"XINFO STREAM k", "idmp-duration 500 idmp-maxsize 7 pids-tracked 2 iids-tracked 2 iids-added 2 iids-duplicates 1"},
			{"XINFO CONSUMERS k g", "inactive -1"},
			{"XPENDING k g", "a 1"},
			{"XADD k IDMP p one * f y", ms + "-4"},
			{"XADD k IDMPAUTO q * g 1 f z", ms + "-5"},
			{"XREADGROUP GROUP g b COUNT 1 CLAIM 0 STREAMS k >", "k " + ms + "-3 f x"},
		},
	} {
		old := &fsmtest.Machine{T: t, State: fsm.NewStateAt(fsm.LevelAnswers)}
		if v := old.Do(1, "RESTORE", "k", "0", serverDump(t, name)); v.Str != payload.ErrChecksum.Str {
			t.Errorf("%s below the level: %v", name, v)
		}
		m := fsmtest.New(t)
		for _, payload := range []func() string{func() string { return serverDump(t, name) }, func() string { return m.Do(1, "DUMP", "k").Str }} {
			if v := m.Do(1, "RESTORE", "k", "0", payload(), "REPLACE"); v.IsError() {
				t.Fatalf("%s: %v", name, v)
			}
		}
		m.State = fsmtest.Restored(t, m.State)
		for _, step := range replies {
			if got := oneLine(m, 1, step[0]); !strings.Contains(got, step[1]) {
				t.Errorf("%s: %s: got %s, want %s", name, step[0], got, step[1])
			}
		}
	}
	if v := fsmtest.New(t).Do(1, "RESTORE", "k", "0", serverDump(t, "redis-8.8/array")); !strings.Contains(v.Str, "array, a type of Redis 8.8") {
		t.Errorf("an array: %v", v)
	}
}

func TestFunctionRestoreFromNewerServers(t *testing.T) {
	for _, name := range []string{"redis-8.8/functions", "valkey-9.1/functions"} {
		old, m := &fsmtest.Machine{T: t, State: fsm.NewStateAt(fsm.LevelAnswers)}, fsmtest.New(t)
		if v := old.DoSub(1, "FUNCTION|RESTORE", serverDump(t, name)); v.Str != payload.ErrChecksum.Str {
			t.Errorf("%s below the level: %v", name, v)
		}
		m.DoSub(1, "FUNCTION|RESTORE", serverDump(t, name))
		m.State = fsmtest.Restored(t, m.State)
		if v := m.Do(1, "FCALL", "f", "0"); v.Int != 5 {
			t.Errorf("%s: %v", name, v)
		}
	}
}

func TestDumpUsesTheOldestFormat(t *testing.T) {
	for lines, newest := range map[string]uint16{
		"XREADGROUP GROUP g a STREAMS s >": 10,
		"XCFGSET s IDMP-DURATION 100":      10,
		"XGROUP CREATECONSUMER s g idle":   11,
		"XCFGSET s IDMP-DURATION 5":        13,
		"XADD s IDMP p 1 * f v":            13,
		"XNACK s g FAIL IDS 1 1-1 FORCE":   14,
	} {
		for level, want := range map[uint64]uint16{fsm.LevelAnswers: 10, fsm.LevelBacklog: newest} {
			m := &fsmtest.Machine{T: t, State: fsm.NewStateAt(level), Checks: true}
			for _, line := range []string{"XADD s 1-1 f v", "XGROUP CREATE s g 0", lines} {
				oneLine(m, 5, line)
			}
			payload := m.Do(5, "DUMP", "s").Str
			if got := binary.LittleEndian.Uint16([]byte(payload[len(payload)-10:])); got != want {
				t.Errorf("level %d, %s: version %d, want %d", level, lines, got, want)
			}
			m.Do(5, "RESTORE", "t", "0", payload)
			if a, b := oneLine(m, 6, "XINFO STREAM s FULL"), oneLine(m, 6, "XINFO STREAM t FULL"); level == fsm.LevelBacklog && a != b {
				t.Errorf("%s: the copy is\n%s, not\n%s", lines, b, a)
			}
		}
	}
}

// A stream keeps its IDMP settings in a cluster whose new streams get others.
func TestRestoreKeepsDefaultSettings(t *testing.T) {
	m := fsmtest.New(t)
	oneLine(m, 1, "XADD s 1-1 f v")
	without := m.Do(1, "DUMP", "s").Str
	m.Set(settings.IdmpDuration, "77")
	for payload, want := range map[string]string{without: "idmp-duration 77 ", m.Do(1, "DUMP", "s").Str: "idmp-duration 100 "} {
		m.Do(1, "RESTORE", "t", "0", payload, "REPLACE")
		if got := oneLine(m, 1, "XINFO STREAM t"); !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestRestoreRefusesStreamState(t *testing.T) {
	one := rdb.ID{Ms: 1}
	idmp := func(m rdb.Message) rdb.IDMP { return rdb.IDMP{Duration: 1, MaxSize: 1, Messages: []rdb.Message{m}} }
	nobody, somebody := []rdb.Pending{{ID: one, Consumer: rdb.NoConsumer}}, []rdb.Pending{{ID: one}}
	for name, s := range map[string]rdb.Stream{
		"long duration":    {IDMP: rdb.IDMP{Duration: settings.MaxIdmpDuration + 1, MaxSize: 1}},
		"no size":          {IDMP: rdb.IDMP{Duration: 1}},
		"large size":       {IDMP: rdb.IDMP{Duration: 1, MaxSize: 1 << 63}},
		"no producer":      {IDMP: idmp(rdb.Message{ID: "i", Entry: one})},
		"no ID":            {IDMP: idmp(rdb.Message{Producer: "p", Entry: one})},
		"no entry":         {IDMP: idmp(rdb.Message{Producer: "p", ID: "i"})},
		"not released":     {Groups: []rdb.Group{{Pending: nobody}}},
		"not pending":      {Groups: []rdb.Group{{Released: []rdb.ID{one}}}},
		"released twice":   {Groups: []rdb.Group{{Pending: nobody, Released: []rdb.ID{one, one}}}},
		"released and not": {Groups: []rdb.Group{{Pending: somebody, Consumers: []rdb.Consumer{{}}, Released: []rdb.ID{one}}}},
	} {
		m := fsmtest.New(t)
		oneLine(m, 1, "XADD k 1-0 f v")
		before := m.Do(1, "DUMP", "k").Str
		for _, option := range []string{"REPLACE", "MERGE"} {
			if v := m.Do(1, "RESTORE", "k", "0", fsmtest.StreamPayload(s), option); v.Str != payload.ErrFormat.Str || m.Do(1, "DUMP", "k").Str != before {
				t.Errorf("%s, %s: %v", name, option, v)
			}
		}
	}
}

func TestRestoreMerge(t *testing.T) {
	gone := rdb.ID{Ms: 2}
	state := fsmtest.StreamPayload(rdb.Stream{Groups: []rdb.Group{{
		Name: "g", Last: gone, Read: 2, Consumers: []rdb.Consumer{{Name: "b", Seen: 7, Active: 4}}, Pending: []rdb.Pending{{ID: gone, Delivered: 4, Count: 3}},
	}}})
	m, old := fsmtest.New(t), &fsmtest.Machine{T: t, State: fsm.NewStateAt(fsm.LevelAnswers)}
	for _, line := range []string{"XADD s 1-0 f v", "XGROUP CREATE s g 0", "XREADGROUP GROUP g a STREAMS s >", "SET text v"} {
		oneLine(m, 10, line)
	}
	for _, c := range []struct {
		m    *fsmtest.Machine
		args []string
		want resp.Value
	}{
		{old, []string{"s", "0", state, "MERGE"}, errs.Syntax},
		{m, []string{"s", "0", state, "MERGE", "REPLACE"}, errs.Syntax},
		{m, []string{"s", "5", state, "MERGE"}, spec.ErrorID("merge-ttl").Reply()},
		{m, []string{"s", "0", m.Do(10, "DUMP", "s").Str, "MERGE"}, spec.ErrorID("merge-payload").Reply()},
		{m, []string{"s", "0", m.Do(10, "DUMP", "text").Str, "MERGE"}, spec.ErrorID("merge-payload").Reply()},
		{m, []string{"none", "0", state, "MERGE"}, errs.NoSuchKey},
		{m, []string{"text", "0", state, "MERGE"}, errs.WrongType},
		{m, []string{"s", "0", state, "MERGE"}, resp.OK},
	} {
		if v := c.m.Do(10, append([]string{"RESTORE"}, c.args...)...); v.Str != c.want.Str {
			t.Errorf("%q: got %v, want %v", c.args, v, c.want)
		}
	}
	if got := oneLine(m, 10, "XPENDING s g - + 9") + " " + oneLine(m, 10, "XINFO CONSUMERS s g"); got != "1-0 a 0 1 2-0 b 6 3 name a pending 1 idle 0 inactive 0 name b pending 1 idle 3 inactive 6" {
		t.Errorf("got %s", got)
	}
}

// IDMPAUTO derives other IDs from LevelBacklog on, but a producer may retry across the change.
func TestContentIDsAcrossLevels(t *testing.T) {
	m := &fsmtest.Machine{T: t, State: fsm.NewStateAt(fsm.LevelAnswers), Checks: true}
	first := oneLine(m, 1, "XADD s IDMPAUTO p * f v")
	oneLine(m, 2, "TX|LEVEL 4")
	second := oneLine(m, 3, "XADD s IDMPAUTO p * f w")
	if a, b := oneLine(m, 4, "XADD s IDMPAUTO p * f v"), oneLine(m, 4, "XADD s IDMPAUTO p * f w"); a != first || b != second || a == b {
		t.Errorf("got %s and %s, want %s and %s", a, b, first, second)
	}
}
