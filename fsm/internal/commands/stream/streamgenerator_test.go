package stream_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/random"
)

// groupCommand draws a command on few streams, mostly one that makes sense.
func groupCommand(g *fsmtest.Generator, now int64) (*fsm.Command, [][]byte) {
	for {
		c := fsm.Commands()[g.IntN(len(fsm.Commands()))]
		switch {
		case c.Name == "COPY" && g.IntN(2) == 0:
			return c, fsmtest.Bulks(c.Name, g.KeyOf("stream"), g.KeyOf("stream"), "REPLACE")
		case c.Group != "stream" || c.Flags&(spec.Read|spec.Write) == 0 || strings.Contains("XGROUP|DESTROY XDEL XDELEX XACKDEL XTRIM", c.Name) && g.IntN(8) > 0,
			c.Name == "XSETID" && g.IntN(10) > 0:
			continue
		case c.Name == "XADD" && g.IntN(2) == 0:
			return c, fsmtest.Bulks(c.Name, g.KeyOf("stream"), "IDMP", []string{"p", "q"}[g.IntN(2)], num.Format(int64(g.IntN(200))), "*", "f", "v")
		case c.Name == "XIDMPRECORD": // the clock's IDs are small here
			return c, fsmtest.Bulks(c.Name, g.KeyOf("stream"), "p", num.Format(int64(g.IntN(200))), num.Format(now-int64(g.IntN(200))))
		case c.Name == "XADD":
			return c, fsmtest.Bulks(c.Name, g.KeyOf("stream"), "*", "f", "v")
		}
		args, _ := g.Args(c)
		return c, args
	}
}

// TestRandomGroups is TestRandomCommands with streams alone, so that groups grow
// old.
func TestRandomGroups(t *testing.T) {
	n := random.Size(3000, 10000)
	g := fsmtest.NewGenerator(t)
	a, b := fsmtest.New(t), fsmtest.New(t)
	most, ran := 0, map[string]int{}
	never := func() (names []string) {
		for _, c := range fsm.Commands() {
			if c.Group == "stream" && c.Flags&(spec.Read|spec.Write) != 0 && ran[c.Name] == 0 {
				names = append(names, c.Name)
			}
		}
		return names
	}
	for i := 0; i < n || (never() != nil || most < 10) && i < 200_000; i++ { // some seeds need more
		c, args := groupCommand(g, a.State.Now())
		at := a.State.Now() + int64(g.IntN(10))
		every := 10
		if i >= n && !random.Long { // these steps only wait for what is rare, on a state that has grown
			every = 200
		}
		a.Checks, b.Checks = i%every == 0, i%every == 0
		v, w := a.Write(at, 0, c, args, nil), b.Write(at, 0, c, args, nil)
		if !bytes.Equal(v.Append(nil, resp.Canonical), w.Append(nil, resp.Canonical)) {
			t.Fatalf("step %d, %q: %v and %v", i, args, v, w)
		}
		if !v.IsError() {
			ran[c.Name]++
		}
		if g.IntN(50) == 0 && i%every < 10 {
			b.State = fsmtest.Restored(t, b.State)
			if !bytes.Equal(fsmtest.Encoded(t, a.State), fsmtest.Encoded(t, b.State)) {
				t.Fatalf("step %d, %q: the states differ", i, args)
			}
		}
		for key := range 4 {
			s, ok, _ := exec.View[*value.Stream](fsmtest.StoreOf(a.State).NewTx(false), []byte("stream:"+num.Format(int64(key))), keyspace.Stream)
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
