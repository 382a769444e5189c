package fsm_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/random"
)

// A transaction that is ended has no effect, whatever its commands were: the state
// is what it is with nothing in its place.
func TestUndo(t *testing.T) {
	t.Parallel()
	n := random.Size(1000, 20*len(fsm.Commands()))
	g := fsmtest.NewGenerator(t)
	plain, undoing := fsmtest.New(t), fsmtest.New(t)
	plain.Checks = false
	for i := range n {
		undoing.Checks = i%20 == 0
		at := undoing.State.Now() + int64(g.IntN(10))
		// what has an effect
		c := g.Row(spec.Write | spec.Logged)
		args, typed := g.Args(c)
		want := plain.Write(at, i%3, c, args, typed).Append(nil, resp.Canonical)
		plain.State.TakeMessages()
		if got := undoing.Write(at, i%3, c, args, typed).Append(nil, resp.Canonical); !bytes.Equal(got, want) {
			t.Fatalf("step %d, %q: got %q, want %q", i, args, got, want)
		}
		undoing.State.TakeMessages()
		// what has none
		group := &fsm.Group{Atomic: true}
		for range 1 + g.IntN(5) {
			c := g.Row(spec.Write | spec.Logged | spec.Read)
			if c.Name == "TX|ADMIT" || c.Name == "TX|WATCH" {
				continue // may leave out the rest
			}
			args, typed := g.Args(c)
			group.Add(c, args, typed)
		}
		end := []string{"TEST|PANIC", "TEST|OVERRUN", "TEST|REPLY"}[g.IntN(3)]
		if i%50 > 0 && end == "TEST|REPLY" {
			end = "TEST|PANIC" // that takes much memory
		}
		group.Add(fsmtest.Endings[end], [][]byte{nil}, nil)
		if g.IntN(3) == 0 {
			undoing.State.Freeze()
		}
		undoing.Seq++
		result := undoing.Entry(at, fsm.Batch{Origin: fsmtest.Origin, Seq: undoing.Seq, Body: group.Append(nil, g.IntN(3))})[0]
		for _, v := range result.Replies {
			if !strings.HasPrefix(v.Str, fsm.ExecAbort) {
				t.Fatalf("step %d: a command of an ended transaction answers %q", i, v.Str)
			}
		}
		if got := len(result.Replies); got != group.Len() {
			t.Fatalf("step %d: %d replies to %d commands", i, got, group.Len())
		}
		plain.Entry(at) // for the index, the time and what is due
		plain.State.EndWindow()
		plain.State.KeepScripts(group.Bytes()) // its scripts stay known
		if m, want := undoing.State.TakeMessages(), plain.State.TakeMessages(); !slices.Equal(m, want) {
			t.Fatalf("step %d: an ended transaction tells of %v, not %v", i, m, want)
		}
		undoing.State.TakePanics()
		if i%20 == 0 {
			if !bytes.Equal(fsmtest.WithoutOrigins(t, undoing.State), fsmtest.WithoutOrigins(t, plain.State)) {
				t.Fatalf("step %d: the state differs after an ended transaction of %q", i, fsm.Names(group.Append(nil, 0)))
			}
		}
		if g.IntN(100) == 0 {
			undoing.State = fsmtest.Restored(t, undoing.State)
		}
	}
}

// A fault in the middle of a command or of a transaction takes back what that wrote,
// and nothing of its neighbours in the entry, however many of them are at fault.
func TestFaultInTheMiddle(t *testing.T) {
	g := fsmtest.NewGenerator(t)
	plain, faulty := fsmtest.New(t), fsmtest.New(t)
	for _, m := range []*fsmtest.Machine{plain, faulty} {
		m.Do(0, "SETTINGS|SET", "notify-keyspace-events", "KEA")
	}
	n := random.Size(500, 2000)
	for i := range n {
		plain.Checks, faulty.Checks = false, i%20 == 0
		at := faulty.State.Now() + int64(g.IntN(10))
		var with, without fsm.Group
		var rest []int // the replies that both have
		var aborted, faults, replies int
		var before []byte // the groups of with before it

		for range 1 + g.IntN(6) {
			if g.IntN(3) == 0 {
				c := g.Row(spec.Write)
				if strings.HasPrefix(c.Name, "TX|") || strings.HasPrefix(c.Name, "LOAD|") {
					continue
				}
				args, _ := g.Args(c)
				args = append([][]byte{nil, []byte(c.Name)}, args[1:]...)
				faults++
				if with.Add(fsmtest.Endings["TEST|HALF"], args, nil); g.IntN(3) == 0 { // as a transaction, which ends with another command
					whole := fsm.Group{Atomic: true}
					whole.Add(fsm.Lookup("INCR"), fsmtest.Bulks("", "counter"), nil)
					whole.Add(fsmtest.Endings["TEST|HALF"], args, nil)
					whole.Add(fsm.Lookup("DEL"), fsmtest.Bulks("", "counter"), nil)
					before = whole.Append(with.Append(before, 0), 0)
					replies += with.Len() + whole.Len()
					aborted, faults, with = aborted+whole.Len(), faults+1, fsm.Group{}
				}
			}
			c := g.Row(spec.Write | spec.Read)
			args, typed := g.Args(c)
			if c.Name == "TX|WATCH" || c.Name == "TX|ADMIT" || c.Name == "TX|SELECT" || c.Name == "TX|ATOMIC" || c.Name == "TX|WAIT" {
				continue // may leave out the rest, or goes on elsewhere to the group's end, which differs
			}
			rest = append(rest, replies+with.Len())
			with.Add(c, args, typed)
			without.Add(c, args, typed)
		}
		if without.Len() == 0 {
			continue
		}
		body := with.Append(before, 0)
		faulty.Seq++
		plain.Seq++
		a := faulty.Entry(at, fsm.Batch{Origin: fsmtest.Origin, Seq: faulty.Seq, Body: body})[0]
		b := plain.Entry(at, fsm.Batch{Origin: fsmtest.Origin, Seq: plain.Seq, Body: without.Append(nil, 0)})[0]
		for j, v := range a.Replies {
			switch {
			case slices.Contains(rest, j):
			case v.Str == fsm.ExecAbort+fsm.ErrFault.Str:
				aborted--
			case v.Str != fsm.ErrFault.Str:
				t.Fatalf("step %d: a faulty command answers %q", i, v.Str)
			}
		}
		if aborted != 0 {
			t.Fatalf("step %d: %d more commands of transactions should have been ended", i, aborted)
		}
		for j, at := range rest {
			if got, want := a.Replies[at].Append(nil, resp.Canonical), b.Replies[j].Append(nil, resp.Canonical); !bytes.Equal(got, want) {
				t.Fatalf("step %d, command %d of %q: got %q, want %q", i, j, body, got, want)
			}
		}
		if got := len(faulty.State.TakePanics()); got != faults {
			t.Fatalf("step %d: %d faults are told of, not %d", i, got, faults)
		}
		if m, o := faulty.State.TakeMessages(), plain.State.TakeMessages(); !slices.Equal(m, o) {
			t.Fatalf("step %d: messages %v, want %v", i, m, o)
		}
		if i%20 == 0 && !bytes.Equal(fsmtest.WithoutOrigins(t, faulty.State), fsmtest.WithoutOrigins(t, plain.State)) {
			t.Fatalf("step %d: the state differs", i)
		}
	}
}

// What an entry has written already is not noted a second time; a command that is at
// fault after it has written to that has no effect all the same.
func TestFaultAfterASecondWrite(t *testing.T) {
	const loop = "#!lua name=lib\nredis.register_function('f', function(keys) redis.call(unpack(keys)) while true do end end)"
	for _, words := range [][2][]string{
		{{"SET", "k", "first"}, {"SET", "k", "second"}},
		{{"HSET", "k", "a", "1"}, {"HSET", "k", "b", "2"}},
		{{"RPUSH", "k", "a"}, {"RPUSH", "k", "b"}},
		{{"ZADD", "k", "1", "a"}, {"ZADD", "k", "2", "b"}},
		{{"SET", "k", "first"}, {"PEXPIRE", "k", "5"}},
	} {
		m, want := fsmtest.New(t), fsmtest.New(t)
		for _, m := range []*fsmtest.Machine{m, want} {
			if v := m.DoSub(1, "FUNCTION|LOAD", loop); v.IsError() {
				t.Fatal(v)
			}
		}
		var g, first fsm.Group
		first.Add(fsm.Lookup(words[0][0]), fsmtest.Bulks(words[0]...), nil)
		g.Add(fsm.Lookup(words[0][0]), fsmtest.Bulks(words[0]...), nil)
		g.Add(fsm.Lookup("FCALL"), fsmtest.Bulks(append([]string{"FCALL", "f", fmt.Sprint(len(words[1]))}, words[1]...)...), nil)
		r := m.Entry(2, fsm.Batch{fsm.Origin{ID: 9, Life: 1}, 1, g.Append(nil, 0)})[0]
		want.Entry(2, fsm.Batch{fsm.Origin{ID: 9, Life: 1}, 1, first.Append(nil, 0)})
		if len(r.Replies) != 2 || !r.Replies[1].IsError() {
			t.Fatalf("%v: got %v", words, r)
		}
		if !bytes.Equal(fsmtest.WithoutOrigins(t, m.State), fsmtest.WithoutOrigins(t, want.State)) {
			t.Errorf("%v: a function that was ended had an effect", words)
		}
	}
}

// What an entry has no room for is left out, and has no effect.
func TestCut(t *testing.T) {
	m := fsmtest.New(t)
	spend := &fsm.Command{Row: &spec.Row{Name: "TEST|SPEND", Arity: -1, Flags: spec.Write}, Run: func(tx *fsm.Tx, _ [][]byte) resp.Value {
		tx.Charge(limits.EntrySteps / 2)
		return resp.OK
	}}
	exec.Table["TEST|SPEND"] = spend
	var g, late fsm.Group
	for range 3 {
		g.Add(spend, [][]byte{nil}, nil)
		g.Add(fsm.Lookup("INCR"), fsmtest.Bulks("", "n"), nil)
	}
	late.Add(fsm.Lookup("INCR"), fsmtest.Bulks("", "late"), nil)
	body := late.Append(g.Append(nil, 0), 0)
	other := fsm.Origin{ID: 8, Life: 1}
	results := m.Entry(1, fsm.Batch{fsmtest.Origin, 1, body}, fsm.Batch{other, 1, late.Append(nil, 0)})
	if got := len(results[0].Replies); got != 3 {
		t.Errorf("%d commands were applied, not 3", got)
	}
	if r := results[1]; r.Outcome != fsm.Deferred {
		t.Errorf("a batch past the bound: %+v", r)
	}
	if n, late := m.Do(2, "GET", "n").Str, m.Do(2, "GET", "late"); n != "1" || late.Kind != resp.Null {
		t.Errorf("n is %s, late is %v", n, late)
	}
	again := m.Entry(3, fsm.Batch{fsmtest.Origin, 1, body}) // as its origin may send it
	if r := again[0]; r.Outcome != fsm.Replayed || len(r.Replies) != 3 {
		t.Errorf("once more: %+v", r)
	}
}
