package fsm_test

import (
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/commands/elements"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/transcript"
)

// TestReadingScriptsBelowBounds runs a script that only strict runs refuse, as a part of
// a transaction. Older versions answer it, and the reply is a part of the state.
func TestReadingScriptsBelowBounds(t *testing.T) {
	script := "local " + strings.Repeat("x", 300) + " = 1 return 1"
	for level, refused := range map[uint64]bool{0: false, fsm.LevelBounds: true} {
		m := fsmtest.New(t)
		m.State = fsm.NewStateAt(level)
		c := fsm.Lookup("EVAL_RO")
		if v := m.Write(0, 0, c, fsmtest.Bulks(c.Name, script, "0"), nil); v.IsError() != refused {
			t.Errorf("level %d: got %v", level, v)
		}
	}
}

// TestFormatOfLevels writes what versions without levels can read as long as there is
// none, and then what they say of that it is newer than they are.
func TestFormatOfLevels(t *testing.T) {
	for level, format := range map[uint64]byte{0: fsm.StateFormat, fsm.LevelBounds: fsm.LevelFormat} {
		data := fsmtest.Encoded(t, fsm.NewStateAt(level))
		if got := data[len(fsm.StateMagic)]; got != format {
			t.Errorf("level %d: format %d, want %d", level, got, format)
		}
	}
}

// TestAnswersBelowTheirLevel has writes answer as ever where a member may not know the new
// answers, and otherwise at their level.
func TestAnswersBelowTheirLevel(t *testing.T) {
	long := strings.Repeat("x", elements.MaxPacked+1)
	for _, tt := range []struct {
		line    string
		old, is string // what the reply has in it
	}{
		{"SET k b IFEQ a", errs.Syntax.Str, "OK"},
		{"BITOP ONE to k k", errs.Syntax.Str, "(integer) 1"},
		{"XTRIM s MAXLEN ~ 0 LIMIT 1", "(integer) 1", "(integer) 0"},
		{"XTRIM s MAXLEN 0 ACKED", errs.Syntax.Str, "(integer) 2"},
		{"XADD s ACKED 3 f v", "ERR Invalid stream ID specified as stream command argument", "3-0"},
		{"HSCAN h 0 COUNT 1", `1) "0"`, `1) "231235753453964"`},
		{"HSCAN h 0 NOVALUES", errs.Syntax.Str, long},
		{"SSCAN set 0 COUNT 1", `1) "0"`, `1) "231235753453964"`},
		{"ZSCAN z 0 COUNT 1", `1) "0"`, `1) "231235753453964"`},
		{"FUNCTION|RESTORE restore a b c", "'RESTORE'", "'restore'"},
	} {
		for level, want := range map[uint64]string{fsm.LevelAnswers - 1: tt.old, fsm.LevelAnswers: tt.is} {
			m := fsmtest.New(t)
			m.State = fsm.NewStateAt(level)
			m.Do(0, "SET", "k", "a")
			m.Do(0, "XADD", "s", "1", "f", "v")
			m.Do(0, "XADD", "s", "2", "f", "v")
			m.Do(0, "HSET", "h", long, "v", "a", "v")
			m.Do(0, "SADD", "set", long, "a")
			m.Do(0, "ZADD", "z", "1", long, "2", "a")
			words := strings.Fields(tt.line)
			got := transcript.Format(m.Write(0, 0, fsm.Lookup(words[0]), fsmtest.Bulks(words...), nil))
			if !strings.Contains(got, want) {
				t.Errorf("level %d, %s: got %s, want %s", level, tt.line, got, want)
			}
		}
	}
}

// TestAnswersOfRedis88 has logged commands answer as before until the level allows Redis 8.8's answers.
func TestAnswersOfRedis88(t *testing.T) {
	for _, tt := range []struct {
		line    string
		old, is string // what the reply has in it
	}{
		{"HEXPIRE h 100 FIELDS 1 a NX", "ERR The `numfields` parameter must match the number of arguments", "1) (integer) 1"},
		{"HEXPIRE h 100 NX XX FIELDS 1 a", "ERR Mandatory argument FIELDS is missing or not at the right position", "ERR Multiple condition flags specified"},
		{"HGETEX h FIELDS 1 a PERSIST", "ERR The `numfields` parameter must match the number of arguments", `1) "1"`},
		{"HGETEX h FIELDS 0 a", "ERR Number of fields must be a positive integer", "ERR invalid number of fields"},
		{"HSETEX h FIELDS 1 a 2 EX 100", "for 'hsetex'", "(integer) 1"},
		{"SET k b IFEQ a XX", errs.Syntax.Str, "OK"},
		{"ZUNIONSTORE to 1 z AGGREGATE COUNT", errs.Syntax.Str, "(integer) 1"},
		{"INCREX n BYFLOAT 1 LBOUND inf SATURATE", "118973149535723176", "ERR LBOUND can't be greater than UBOUND"},
		{"INCREX n BYINT x more", errs.Syntax.Str, "ERR Increment is not an integer or out of range"},
		{"LMPOP 1 l LEFT COUNT 0 more", errs.Syntax.Str, errs.Count.Str},
		{"BZMPOP 0 1 z MIN COUNT 0 more", errs.Syntax.Str, errs.Count.Str},
		{"ZINCRBY z NX p", errs.NotFloat.Str, errs.Syntax.Str},
		{"SORT l BY nosort BY k*", "ERR One or more scores can't be converted into double", `1) ""`},
		{"EVAL return(redis.call('SELECT','2147483648')) 0", errs.DBIndex.Str, errs.Int32.Str},
		{"BITCOUNT none 0", "(integer) 0", errs.Syntax.Str},
		{"BITPOS none 1 x", "(integer) -1", errs.NotInteger.Str},
		{"LREM l -9223372036854775808 a", "(integer) 0", errs.Range.Str},
		{"GEOPOS z p", "13.36138933897018433", `"13.361389338970184"`},
		{"ZSCAN z 0 NOVALUES", errs.Syntax.Str, "ERR NOVALUES option can only be used in HSCAN"},
		{"ZSCAN z +0", errs.Cursor.Str, `"p"`},
		{"SORT l", `1) ""`, "ERR One or more scores can't be converted into double"},
	} {
		for level, want := range map[uint64]string{fsm.LevelAnswers: tt.old, fsm.LevelBacklog: tt.is} {
			m := fsmtest.New(t)
			m.State = fsm.NewStateAt(level)
			m.Do(0, "SET", "k", "a")
			m.Do(0, "HSET", "h", "a", "1")
			m.Do(0, "RPUSH", "l", "")
			m.Do(0, "GEOADD", "z", "13.361389", "38.115556", "p")
			words := strings.Fields(tt.line)
			v, _, _ := resp.ParseValue(m.Write(0, 0, fsm.Lookup(words[0]), fsmtest.Bulks(words...), nil).Append(nil, resp.RESP2), resp.NoLimits)
			if got := transcript.Format(v); !strings.Contains(got, want) {
				t.Errorf("level %d, %s: got %.100s, want %s", level, tt.line, got, want)
			}
		}
	}
}

// TestSetInThePast stores a key that has expired only below the level at which it deletes it.
func TestSetInThePast(t *testing.T) {
	for level, keys := range map[uint64]int{fsm.LevelAnswers: 1, fsm.LevelBacklog: 0} {
		m := fsmtest.New(t)
		m.State = fsm.NewStateAt(level)
		m.Do(5, "SET", "k", "a")
		if m.Do(5, "SET", "k", "b", "PXAT", "5"); m.State.Len(0) != keys {
			t.Errorf("level %d: %d keys are stored", level, m.State.Len(0))
		}
	}
}

func TestPeekOffsetInScripts(t *testing.T) {
	for level, refused := range map[uint64]bool{fsm.LevelAnswers: true, fsm.LevelBacklog: false} {
		m := fsmtest.New(t)
		m.State = fsm.NewStateAt(level)
		if v := m.Do(0, "EVAL", "return redis.call('QUEUE', 'PEEK', 'q', 'TAKEN', 'OFFSET', 1)", "0"); v.IsError() != refused {
			t.Errorf("level %d: got %v", level, v)
		}
	}
}
