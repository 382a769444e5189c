package fsm

import (
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/transcript"
)

// lines applies commands through the log, reads too, and returns the last reply.
func (m *machine) lines(lines ...string) (v resp.Value) {
	m.t.Helper()
	for _, line := range lines {
		args := bulks(strings.Fields(line)...)
		c := Lookup(string(args[0]) + "|" + string(args[1]))
		if c == nil {
			c = Lookup(string(args[0]))
		}
		v = m.write(5000, 0, c, args, nil)
	}
	return v
}

// readStream returns a machine at a level. Its group g has read the three entries of s.
func readStream(t *testing.T, level uint64) *machine {
	m := &machine{t: t, st: NewStateAt(level), check: true}
	m.lines("XADD s 1-1 f v", "XADD s 2-1 f v", "XADD s IDMP p 1 * f v", "XGROUP CREATE s g 0", "XREADGROUP GROUP g a STREAMS s >")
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
		for level, want := range map[uint64]string{LevelAnswers: tt.before, LevelBacklog: tt.after} {
			if got := transcript.Format(readStream(t, level).lines(strings.Split(tt.lines, "; ")...)); !strings.Contains(got, want) {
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
		for level, want := range map[uint64]bool{LevelAnswers: true, LevelBacklog: seen} {
			m := readStream(t, level)
			before := m.lines("TX|REVISION s").Int
			if got := m.lines(line, "TX|REVISION s").Int != before; got != want {
				t.Errorf("level %d, %s: changed is %t", level, line, got)
			}
		}
	}
}

// A stream keeps the IDMP settings from the time of its creation.
func TestStreamsAdoptIdmpSettings(t *testing.T) {
	m := readStream(t, NewestLevel).set(settings.IdmpDuration, "7")
	m.lines("XADD t 1 f v", "XGROUP CREATE u g 0 MKSTREAM", "XADD s * f v")
	m.set(settings.IdmpDuration, Unset).lines("XADD v 1 f v")
	for key, want := range map[string]int64{"s": 100, "t": 7, "u": 7, "v": 100} {
		if info := m.lines("XINFO STREAM " + key).Elems; info[14].Str != "idmp-duration" || info[15].Int != want {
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
		m := readStream(t, NewestLevel)
		m.lines(strings.Split(lines, "; ")...)
		lower := &machine{t: t, st: NewStateAt(LevelAnswers), check: true}
		lower.do(0, "LOAD|BEGIN", "a", loadForce)
		lower.do(0, "LOAD|PART", "a", "0", string(encoded(t, m.st)))
		if v := lower.do(0, "LOAD|END", "a", loadForce); (v.Str == errLoadLevel.Str) != refused {
			t.Errorf("after %s: %v", lines, v)
		}
	}
}
