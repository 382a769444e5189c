package fsm

import (
	"bytes"
	"maps"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm/internal/commands/stream"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/random"
)

// groupTails are tails for the commands of consumer groups.
var groupTails = map[string][][]string{
	"XREADGROUP":            {{"GROUP", "g", "c", "STREAMS", "a", ">"}, {"GROUP", "h", "d", "NOACK", "STREAMS", "a", "b", ">", "0"}, {"GROUP", "g", "d", "COUNT", "2", "BLOCK", "1", "STREAMS", "a", ">"}, {"GROUP", "g", "c", "STREAMS", "a", "0"}, {"GROUP", "g", "e", "CLAIM", "5", "COUNT", "3", "STREAMS", "a", ">"}},
	"XGROUP|CREATE":         {{"g", "0", "MKSTREAM"}, {"g", "0", "MKSTREAM"}, {"h", "$", "MKSTREAM"}, {"h", "5-1"}},
	"XGROUP|SETID":          {{"g", "0"}, {"h", "5-1"}, {"g", "$", "ENTRIESREAD", "7"}},
	"XGROUP|DESTROY":        {{"h"}},
	"XGROUP|CREATECONSUMER": {{"g", "c"}, {"g", "e"}},
	"XGROUP|DELCONSUMER":    {{"g", "c"}, {"g", "e"}, {"h", "d"}},
	"XINFO|CONSUMERS":       {{"g"}, {"h"}},
	"XCFGSET":               {{"IDMP-DURATION", "1"}, {"IDMP-DURATION", "1"}, {"IDMP-DURATION", "1", "IDMP-MAXSIZE", "20"}},
	"XIDMPRECORD":           {{"p", "1", "5-0"}, {"p", "2", "5-0"}, {"q", "1", "5-1"}, {"p", "3", "7"}},
	"XACK":                  {{"g", "5-0", "5-1"}, {"g", "9", "7"}, {"h", "5-0"}},
	"XDELEX":                {{"IDS", "2", "5-0", "5-1"}, {"DELREF", "IDS", "2", "7", "9"}, {"ACKED", "IDS", "3", "5-0", "5-1", "9"}},
	"XACKDEL":               {{"g", "IDS", "2", "5-0", "5-1"}, {"g", "DELREF", "IDS", "2", "7", "9"}, {"h", "ACKED", "IDS", "1", "5-0"}},
	"XNACK":                 {{"g", "FAIL", "IDS", "3", "5-0", "5-1", "7"}, {"g", "SILENT", "IDS", "2", "9", "5-0", "FORCE"}, {"h", "FATAL", "IDS", "1", "5-0", "RETRYCOUNT", "3"}},
	"XPENDING":              {{"g"}, {"g", "-", "+", "9"}, {"g", "IDLE", "3", "-", "+", "9", "c"}},
	"XCLAIM":                {{"g", "c", "0", "5-0", "5-1", "7"}, {"g", "e", "2", "5-1", "5-2", "7", "FORCE", "JUSTID"}, {"h", "d", "0", "5-0", "FORCE", "RETRYCOUNT", "4"}},
	"XAUTOCLAIM":            {{"g", "c", "5", "0"}, {"g", "e", "0", "-", "COUNT", "2", "JUSTID"}},
}

func init() {
	maps.Copy(tails, groupTails)
	groupOptions["stream"] = append(groupOptions["stream"], [][]string{
		{"FORCE"}, {"JUSTID"}, {"IDLE", "3"}, {"RETRYCOUNT", "2"}, {"LASTID", "8"}, {"MKSTREAM"}, {"ENTRIESREAD", "5"},
		{"ACKED"}, {"DELREF"},
	}...)
}

// groupCommand draws a command on few streams, mostly one that makes sense.
func (g *generator) groupCommand(now int64) (*Command, [][]byte) {
	for {
		c := commands[g.IntN(len(commands))]
		switch {
		case c.Name == "COPY" && g.IntN(2) == 0:
			return c, bulks(c.Name, g.keyOf("stream"), g.keyOf("stream"), "REPLACE")
		case c.Group != "stream" || c.Flags&(spec.Read|spec.Write) == 0 || strings.Contains("XGROUP|DESTROY XDEL XDELEX XACKDEL XTRIM", c.Name) && g.IntN(8) > 0,
			c.Name == "XSETID" && g.IntN(10) > 0:
			continue
		case c.Name == "XADD" && g.IntN(2) == 0:
			return c, bulks(c.Name, g.keyOf("stream"), "IDMP", []string{"p", "q"}[g.IntN(2)], num.Format(int64(g.IntN(200))), "*", "f", "v")
		case c.Name == "XIDMPRECORD": // the clock's IDs are small here
			return c, bulks(c.Name, g.keyOf("stream"), "p", num.Format(int64(g.IntN(200))), num.Format(now-int64(g.IntN(200))))
		case c.Name == "XADD":
			return c, bulks(c.Name, g.keyOf("stream"), "*", "f", "v")
		}
		args, _ := g.args(c)
		return c, args
	}
}

// TestRandomGroups is TestRandomCommands with streams alone, so that groups grow
// old.
func TestRandomGroups(t *testing.T) {
	n := random.Size(3000, 10000)
	g := newGenerator(t)
	a, b := newMachine(t), newMachine(t)
	most, ran := 0, map[string]int{}
	never := func() (names []string) {
		for _, c := range commands {
			if c.Group == "stream" && c.Flags&(spec.Read|spec.Write) != 0 && ran[c.Name] == 0 {
				names = append(names, c.Name)
			}
		}
		return names
	}
	for i := 0; i < n || (never() != nil || most < 10) && i < 200_000; i++ { // some seeds need more
		c, args := g.groupCommand(a.st.Now())
		at := a.st.Now() + int64(g.IntN(10))
		a.check, b.check = i%10 == 0, i%10 == 0
		v, w := a.write(at, 0, c, args, nil), b.write(at, 0, c, args, nil)
		if !bytes.Equal(v.Append(nil, resp.Canonical), w.Append(nil, resp.Canonical)) {
			t.Fatalf("step %d, %q: %v and %v", i, args, v, w)
		}
		if !v.IsError() {
			ran[c.Name]++
		}
		if g.IntN(50) == 0 {
			b.st = restored(t, b.st)
			if !bytes.Equal(encoded(t, a.st), encoded(t, b.st)) {
				t.Fatalf("step %d, %q: the states differ", i, args)
			}
		}
		for key := range 4 {
			s, ok, _ := stream.At(a.st.store.NewTx(false), []byte("stream:"+num.Format(int64(key))))
			if ok && s.Group([]byte("g")) != nil {
				most = max(most, s.Group([]byte("g")).Pending.Len())
			}
		}
	}
	if names := never(); names != nil {
		t.Errorf("%s never ran without an error", names)
	}
	if most < 10 {
		t.Errorf("at most %d entries were pending", most)
	}
}
