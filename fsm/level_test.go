package fsm

import (
	"strings"
	"testing"

	"github.com/trivetdb/trivet/test/transcript"
)

// TestReadingScriptsBelowBounds runs a script that only strict runs refuse, as a part of
// a transaction. Older versions answer it, and the reply is a part of the state.
func TestReadingScriptsBelowBounds(t *testing.T) {
	script := "local " + strings.Repeat("x", 300) + " = 1 return 1"
	for level, refused := range map[uint64]bool{0: false, LevelBounds: true} {
		m := newMachine(t)
		m.st = NewStateAt(level)
		c := Lookup("EVAL_RO")
		if v := m.write(0, 0, c, bulks(c.Name, script, "0"), nil); v.IsError() != refused {
			t.Errorf("level %d: got %v", level, v)
		}
	}
}

// TestFormatOfLevels writes what versions without levels can read as long as there is
// none, and then what they say of that it is newer than they are.
func TestFormatOfLevels(t *testing.T) {
	for level, format := range map[uint64]byte{0: stateFormat, LevelBounds: levelFormat} {
		data := encoded(t, NewStateAt(level))
		if got := data[len(stateMagic)]; got != format {
			t.Errorf("level %d: format %d, want %d", level, got, format)
		}
	}
}

// TestAnswersBelowTheirLevel has writes answer as ever where a member may not know the new
// answers, and otherwise at their level.
func TestAnswersBelowTheirLevel(t *testing.T) {
	long := strings.Repeat("x", maxPacked+1)
	for _, tt := range []struct {
		line    string
		old, is string // what the reply has in it
	}{
		{"SET k b IFEQ a", errSyntax.Str, "OK"},
		{"BITOP ONE to k k", errSyntax.Str, "(integer) 1"},
		{"XTRIM s MAXLEN ~ 0 LIMIT 1", "(integer) 1", "(integer) 0"},
		{"XTRIM s MAXLEN 0 ACKED", errSyntax.Str, "(integer) 2"},
		{"XADD s ACKED 3 f v", errStreamID.Str, "3-0"},
		{"HSCAN h 0 COUNT 1", `1) "0"`, `1) "231235753453964"`},
		{"HSCAN h 0 NOVALUES", errSyntax.Str, long},
		{"SSCAN set 0 COUNT 1", `1) "0"`, `1) "231235753453964"`},
		{"ZSCAN z 0 COUNT 1", `1) "0"`, `1) "231235753453964"`},
		{"FUNCTION|RESTORE restore a b c", "'RESTORE'", "'restore'"},
	} {
		for level, want := range map[uint64]string{LevelAnswers - 1: tt.old, LevelAnswers: tt.is} {
			m := newMachine(t)
			m.st = NewStateAt(level)
			m.do(0, "SET", "k", "a")
			m.do(0, "XADD", "s", "1", "f", "v")
			m.do(0, "XADD", "s", "2", "f", "v")
			m.do(0, "HSET", "h", long, "v", "a", "v")
			m.do(0, "SADD", "set", long, "a")
			m.do(0, "ZADD", "z", "1", long, "2", "a")
			words := strings.Fields(tt.line)
			got := transcript.Format(m.write(0, 0, Lookup(words[0]), bulks(words...), nil))
			if !strings.Contains(got, want) {
				t.Errorf("level %d, %s: got %s, want %s", level, tt.line, got, want)
			}
		}
	}
}

func TestPeekOffsetInScripts(t *testing.T) {
	for level, refused := range map[uint64]bool{LevelAnswers: true, LevelBacklog: false} {
		m := newMachine(t)
		m.st = NewStateAt(level)
		if v := m.do(0, "EVAL", "return redis.call('QUEUE', 'PEEK', 'q', 'TAKEN', 'OFFSET', 1)", "0"); v.IsError() != refused {
			t.Errorf("level %d: got %v", level, v)
		}
	}
}
