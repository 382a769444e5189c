package fsm_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/random"
)

// costs returns the examples of a kind from the files testdata/costs of all families. Every row needs one, so that a
// new command says what it costs; see otherwise and elsewhere for the exceptions. They run on the state of crowded.
//
//   - "grows": the work grows with the value or the arguments. The example touches thousands of elements, and a
//     word in <> is many words.
//   - "steady": it does not, however large the value is, but for the length of names.
func costs(t *testing.T, kind string) (examples []string) {
	t.Helper()
	for _, dir := range []string{".", "internal/*", "internal/commands/*"} {
		files, _ := filepath.Glob(dir + "/testdata/costs") // the pattern is valid
		for _, name := range files {
			text, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			for line := range strings.Lines(string(text)) {
				if example, ok := strings.CutPrefix(strings.TrimSpace(line), kind+" "); ok {
					examples = append(examples, example)
				}
			}
		}
	}
	return examples
}

// Rows with work that is more than little but bounded, or that is not counted.
var otherwise = map[string]string{
	"FLUSHDB": "", "FLUSH": "", "FLUSHALL": "", "SIMPLEDB|FLUSH": "", "SIMPLEDB|FLUSHALL": "", "SWAPDB": "", "RANDOMKEY": "", "XCFGSET": "",
	"LOAD|END": "an operator's", "TX|AS": "what it runs counts", "TX|POP": "the same", "TX|LEVEL": "", "SCRIPT|KEEP": "see TestCompilationIsBounded", "TX|SKIPPED": "", "LARGE|RUN": "what it runs counts",
	"FEED|KEEP": "the leader's", "FEED|OPEN": "the same", "LINK|FOLLOW": "an operator's", "LINK|END": "an operator's", "LINK|STATUS": "an operator's", "LINK|OPEN": "the leader's",
	"LINK|AT": "the leader's", "LINK|ACCEPT": "the leader's", "LINK|CLEAR": "like FLUSHALL", "LINK|LOAD": "what it runs counts", "LINK|APPLY": "the same",
}

// lineOf returns the words of a line; n is how many those in <> stand for.
func lineOf(line string, n int) (words []string) {
	open := strings.IndexByte(line, '<')
	if open < 0 {
		words = strings.Fields(line)
	} else {
		end := strings.IndexByte(line, '>')
		words = slices.Concat(strings.Fields(line[:open]), times(n, strings.Fields(line[open+1:end])...), strings.Fields(line[end+1:]))
	}
	for i := range words {
		words[i] = strings.ReplaceAll(words[i], "LONG", strings.Repeat("x", 64<<10))
	}
	return words
}

// elsewhere reports whether a row's costs are tested elsewhere.
func elsewhere(c *fsm.Command) bool {
	return slices.Contains([]spec.Group{spec.String, spec.Bitmap, spec.HyperLogLog, spec.Scripting, spec.Classic}, c.Group) ||
		c.Name == "DUMP" || strings.HasPrefix(c.Name, "RESTORE")
}

// A row that has much to do counts that, and is ended where it may do little.
func TestWorkIsCounted(t *testing.T) {
	t.Parallel()
	st := crowded()
	before := sumOf(st.Freeze())
	// To make the state takes far longer than to take back what a command did to it.
	try := func(words []string) resp.Value {
		if random.Long {
			return boundedBy(crowded(), cost.New(fewSteps), words...)
		}
		p := fsmtest.StoreOf(st).Save()
		defer fsmtest.StoreOf(st).Rollback(&p)
		return boundedBy(st, cost.New(fewSteps), words...)
	}
	listed := map[string]bool{}
	for _, line := range costs(t, "grows") {
		words := lineOf(line, 400)
		listed[words[0]] = true
		if v := try(words); v.Str != limits.ErrWork.Str {
			t.Errorf("%s has much to do, and answers %.80q", line, v.Str)
		}
	}
	for _, line := range costs(t, "steady") {
		words := lineOf(line, 1)
		listed[words[0]] = true
		if v := try(words); v.Str == limits.ErrWork.Str || v.Str == limits.ErrReply.Str {
			t.Errorf("%s has little to do, and answers %q", line, v.Str)
		}
	}
	if sumOf(st.Freeze()) != before {
		t.Error("a command has left something in the state for those after it")
	}
	for name := range otherwise {
		listed[name] = true
	}
	for _, c := range fsm.Commands() {
		if c.Flags&(spec.Read|spec.Write|spec.Logged) != 0 && !listed[c.Name] && !elsewhere(c) {
			t.Errorf("%s needs a line in its family's testdata/costs: grows or steady, and an example", c.Name)
		}
	}
}

// Libraries remove jobs near one end of a long queue, many in one script. From LevelBacklog on,
// that costs as little as in a short queue. Older levels charge for the whole list.
func TestLremChargesWhatItScans(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		level          uint64
		count, element string
		fits           bool
	}{
		{fsm.LevelBacklog, "1", "member:9", true},
		{fsm.LevelBacklog, "-1", "member:3990", true},
		{fsm.LevelBacklog, "1", "member:3990", false},
		{fsm.LevelBacklog, "-1", "member:9", false},
		{fsm.LevelBacklog, "2", "member:9", false},
		{fsm.LevelBacklog, "0", "member:9", false},
		{fsm.LevelAnswers, "1", "member:9", false},
	} {
		st := crowded()
		fsmtest.StoreOf(st).Level = c.level
		v := boundedBy(st, cost.New(fewSteps), "LREM", "list", c.count, c.element)
		if removed := !v.IsError() && v.Int == 1; removed != c.fits {
			t.Errorf("level %d: LREM list %s %s answers %v", c.level, c.count, c.element, v)
		}
	}
}

// What much in the schedule costs is counted, and a READ leaves what is too much for it.
func TestScheduleIsBounded(t *testing.T) {
	const when = "2024-01-01 00:00:00"
	m := fsmtest.New(t)
	m.Checks = false
	long := strings.Repeat("x", 40<<20)
	for i := range 4 {
		m.Simple(0, "ADD", when, fmt.Sprint(i, long))
	}
	for want := range 4 {
		c := fsm.Lookup(spec.SimpleName("READ"))
		v := m.Write(0, 0, c, fsmtest.Bulks("", when), nil)
		if want == 0 && len(v.Elems) != 3 || want == 1 && len(v.Elems) != 1 || want > 1 && len(v.Elems) != 0 {
			t.Errorf("READ %d: got %d entries, %.80q", want, len(v.Elems), v.Str)
		}
	}
	for i := range 300 {
		m.Simple(0, "ADD", when, i)
	}
	if v := boundedBy(m.State, cost.New(fewSteps), spec.SimpleName("READ"), when); v.Str != limits.ErrWork.Str {
		t.Errorf("got %.80q", v.Str)
	}
}

// crowded is a large state with much else, too.
func crowded() *fsm.State {
	const n = 4000
	st := fsm.NewStateAt(fsm.NewestLevel)
	tx := fsmtest.TxOn(st, cost.Unlimited())
	fill := func(words ...string) { fsm.Lookup(words[0]).Run(tx, fsmtest.Bulks(words...)) }
	fill("XGROUP|CREATE", "CREATE", "stream", "g", "0", "MKSTREAM")
	fill("XGROUP|CREATE", "CREATE", "stream", "new", "0")
	var nested []resp.Value
	for i := range n {
		s := fmt.Sprintf("member:%d", i)
		fill("RPUSH", "list", s)
		fill("SADD", "set", s)
		fill("HSET", "hash", s, s)
		fill("ZADD", "zset", num.Format(int64(i)), s)
		fill("QUEUE|ADD", "ADD", "jobs", s)
		fill("XADD", "stream", num.Format(int64(i+1)), s, s)
		fill("XGROUP|CREATE", "CREATE", "groups", s, "0", "MKSTREAM")
		tx.Put([]byte(s), &keyspace.Object{Str: s})
		nested = append(nested, resp.Str(s))
	}
	fill("XREADGROUP", "GROUP", "g", "c", "STREAMS", "stream", ">")
	fill("QUEUE|TAKE", "TAKE", "1", "jobs", "LEASE", "9", "COUNT", "4000")
	tx.Put([]byte("classic"), keyspace.New(keyspace.Classic, resp.List(nested...)))
	fill("LOAD|BEGIN", "a", "force")
	fill("LARGE|BEGIN", "1", "100000")
	for i := range 100 {
		users, _ := fsmtest.StoreOf(st).Users.Edit(fmt.Sprint("user", i), []string{"on"}, nil)
		fsmtest.StoreOf(st).Users = users
	}
	users, _ := fsmtest.StoreOf(st).Users.Edit("user", nil, nil)
	fsmtest.StoreOf(st).Users = users
	fsmtest.StoreOf(st).Measure()
	return st
}
