package stream_test

import (
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/transcript"
)

// runLines applies commands through the log, reads too, and returns the last reply.
func runLines(m *fsmtest.Machine, lines ...string) (v resp.Value) {
	m.T.Helper()
	for _, line := range lines {
		args := fsmtest.Bulks(strings.Fields(line)...)
		c := fsm.Lookup(string(args[0]) + "|" + string(args[1]))
		if c == nil {
			c = fsm.Lookup(string(args[0]))
		}
		v = m.Write(5000, 0, c, args, nil)
	}
	return v
}

// readStream returns a machine at a level. Its group g has read the three entries of s.
func readStream(t *testing.T, level uint64) *fsmtest.Machine {
	m := &fsmtest.Machine{T: t, State: fsm.NewStateAt(level), Checks: true}
	runLines(m, "XADD s 1-1 f v", "XADD s 2-1 f v", "XADD s IDMP p 1 * f v", "XGROUP CREATE s g 0", "XREADGROUP GROUP g a STREAMS s >")
	return m
}

// What Redis 8.8 answers differently waits for LevelBacklog, so that old logs replay as they ran.
func TestStreamRepliesHaveALevel(t *testing.T) {
	for _, tt := range []struct{ lines, before, after string }{
		{"XGROUP SETID s g 1-1 ENTRIESREAD 100; XINFO GROUPS s", "(integer) -97", "(integer) 0"},
		{"XGROUP SETID s g 0 ENTRIESREAD 0; XTRIM s MAXLEN 1; XREADGROUP GROUP g a STREAMS s >; XINFO GROUPS s", `"lag" => (integer) 2`, `"lag" => (integer) 0`},
		{"XDEL s 1-1; XREADGROUP GROUP g b CLAIM 0 STREAMS s >; XACK s g 1-1", "(integer) 0", "(integer) 1"},
		{"XCLAIM s g a 0 1-1; XREADGROUP GROUP g b COUNT 1 CLAIM 0 STREAMS s >", `"1-1"`, `"2-1"`},
		{"XTRIM s MAXLEN ~ 0 LIMIT 2 DELREF", "(integer) 2", "(integer) 0"},
		{"XREAD STREAMS s +", "Invalid stream ID", `"5000-0"`},
		{"XREAD STREAMS s s 0", "an ID or '$'", "an ID, '+', or '$'"},
		{"XCFGSET none IDMP-DURATION 0", "must be between", "no such key"},
		{"EVAL return(redis.call('XREAD','BLOCK',1,'STREAMS','s','$')) 0", "not allowed", "(nil)"},
		{"EVAL return(redis.call('XIDMPRECORD','s','p','2','1-1')) 0", "Unknown Redis command", "OK"},
		{"SETTINGS|SET stream-idmp-maxsize 1; XADD t IDMP p 1 * f v; XADD t IDMP p 2 * f v; XADD t IDMP p 1 * f v", `"5000-0"`, `"5000-2"`},
	} {
		for level, want := range map[uint64]string{fsm.LevelAnswers: tt.before, fsm.LevelBacklog: tt.after} {
			if got := transcript.Format(runLines(readStream(t, level), strings.Split(tt.lines, "; ")...)); !strings.Contains(got, want) {
				t.Errorf("level %d, %s: got\n%swant %s", level, tt.lines, got, want)
			}
		}
	}
}

// From LevelBacklog on WATCH only sees changes of a stream's entries.
func TestWatchSeesEntriesOnly(t *testing.T) {
	for line, seen := range map[string]bool{
		"XADD s IDMP p 1 * f v": false, "XCFGSET s IDMP-DURATION 5": false, "XNACK s g FAIL IDS 1 1-1": false, "XACK s g 1-1": false,
		"XREADGROUP GROUP g b STREAMS s >": false, "XCLAIM s g b 0 1-1": false, "XGROUP DESTROY s g": false, "XSETID s 9000": false,
		"XDELEX s ACKED IDS 1 1-1": false, "XACKDEL s g IDS 1 1-1": true, "XADD s IDMP p 2 * f v": true, "XTRIM s MAXLEN 1": true,
	} {
		for level, want := range map[uint64]bool{fsm.LevelAnswers: true, fsm.LevelBacklog: seen} {
			m := readStream(t, level)
			before := runLines(m, "TX|REVISION s").Int
			if got := runLines(m, line, "TX|REVISION s").Int != before; got != want {
				t.Errorf("level %d, %s: changed is %t", level, line, got)
			}
		}
	}
}

// A stream keeps the IDMP settings from the time of its creation.
func TestStreamsAdoptIdmpSettings(t *testing.T) {
	m := readStream(t, fsm.NewestLevel).Set(settings.IdmpDuration, "7")
	runLines(m, "XADD t 1 f v", "XGROUP CREATE u g 0 MKSTREAM", "XADD s * f v")
	runLines(m.Set(settings.IdmpDuration, fsm.Unset), "XADD v 1 f v")
	for key, want := range map[string]int64{"s": 100, "t": 7, "u": 7, "v": 100} {
		if info := runLines(m, "XINFO STREAM "+key).Elems; info[14].Str != "idmp-duration" || info[15].Int != want {
			t.Errorf("%s: %s is %d, want %d", key, info[14].Str, info[15].Int, want)
		}
	}
}

// A backup with state that level 3 cannot encode is refused there.
func TestExtendedStreamsHaveALevel(t *testing.T) {
	for lines, refused := range map[string]bool{
		"XLEN s": false, "XCLAIM s g a 0 1-1": true, "XIDMPRECORD s p 2 1-1": true, "XIDMPRECORD s q 1 5000-0": true,
		"XTRIM s MAXLEN 0; XREADGROUP GROUP g b CLAIM 0 STREAMS s >": true,
	} {
		m := readStream(t, fsm.NewestLevel)
		runLines(m, strings.Split(lines, "; ")...)
		lower := &fsmtest.Machine{T: t, State: fsm.NewStateAt(fsm.LevelAnswers), Checks: true}
		lower.Do(0, "LOAD|BEGIN", "a", "force")
		lower.Do(0, "LOAD|PART", "a", "0", string(fsmtest.Encoded(t, m.State)))
		if v := lower.Do(0, "LOAD|END", "a", "force"); (v.Str == fsmtest.ErrRestoreLevel.Str) != refused {
			t.Errorf("after %s: %v", lines, v)
		}
	}
}
