package fsmtest

import (
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/lua"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/transcript"
)

// Transaction applies commands as an atomic group and returns their replies.
func (m *Machine) Transaction(commands ...[]string) []resp.Value {
	m.T.Helper()
	g := fsm.Group{Atomic: true}
	for _, words := range commands {
		g.Add(fsm.Lookup(words[0]), Bulks(words...), nil)
	}
	m.Seq++
	return m.Entry(m.State.Now(), fsm.Batch{Origin: Origin, Seq: m.Seq, Body: g.Append(nil, 0)})[0].Replies
}

// Pipeline applies a group in one entry. All of its commands must succeed.
func (m *Machine) Pipeline(at int64, db int, g *fsm.Group) []resp.Value {
	m.T.Helper()
	m.Seq++
	body := g.Append(nil, db)
	replies := m.Entry(at, fsm.Batch{Origin: Origin, Seq: m.Seq, Body: body})[0].Replies
	if want := fsm.CountCommands(body); len(replies) != want {
		m.T.Fatalf("%d of %d commands were applied", len(replies), want)
	}
	for i, v := range replies {
		if v.IsError() {
			m.T.Fatalf("command %d: %s", i, v.Str)
		}
	}
	return replies
}

// Lease takes a job and returns the name of its lease.
func (m *Machine) Lease(at int64, words ...string) string {
	m.T.Helper()
	v := m.Do(at, append([]string{"QUEUE|TAKE", "TAKE", "1"}, words...)...)
	if len(v.Elems) != 2 || len(v.Elems[1].Elems) == 0 {
		m.T.Fatalf("%q: got %+v", words, v)
	}
	return v.Elems[1].Elems[0].Elems[0].Str
}

// DoSub is Do for a subcommand: its row is called "CONTAINER|SUBCOMMAND".
func (m *Machine) DoSub(at int64, name string, args ...string) resp.Value {
	_, sub, _ := strings.Cut(name, "|")
	return m.Run(at, 0, fsm.Lookup(name), Bulks(append([]string{name, sub}, args...)...), nil)
}

// RowOf finds the row of a step as a node does.
func RowOf(c transcript.Command) *fsm.Command {
	if c.Classic {
		if row := fsm.Lookup(spec.ClassicName(c.Name())); row != nil {
			return row
		}
	}
	if row := spec.Lookup(c.Name()); row != nil && row.Flags&spec.Container != 0 && len(c.Args) > 1 {
		return fsm.Lookup(row.Name + "|" + strings.ToUpper(c.Args[1].Str))
	}
	return fsm.Lookup(c.Name())
}

// ArgsOf returns a step's arguments, and which of them are typed.
func ArgsOf(c transcript.Command) (args [][]byte, typed []bool) {
	args = c.Strings()
	if RowOf(c).Flags&spec.Typed == 0 {
		return args, nil
	}
	typed = make([]bool, len(args))
	for i, a := range c.Args {
		if a.Kind != resp.Bulk {
			args[i], typed[i] = a.Append(nil, resp.Canonical), true
		}
	}
	return args, typed
}

// Step runs a command of a transcript.
func (m *Machine) Step(c transcript.Command) resp.Value {
	args, typed := ArgsOf(c)
	return m.Run(c.At, c.DB, RowOf(c), args, typed)
}

// Logged sends reads through the log too, as within MULTI.
func (m *Machine) Logged(c transcript.Command) resp.Value {
	args, typed := ArgsOf(c)
	return m.Write(c.At, c.DB, RowOf(c), args, typed)
}

// SetUser gives a user rules.
func (m *Machine) SetUser(name string, rules ...string) {
	m.T.Helper()
	words := append([]string{"ACL", "SETUSER", name}, rules...)
	if v := m.Write(0, 0, fsm.Lookup("ACL|SETUSER"), Bulks(words...), nil); v.IsError() {
		m.T.Fatalf("%q: %s", words, v.Str)
	}
}

// As runs a script as a user.
func (m *Machine) As(user, script string, keys ...string) resp.Value {
	m.T.Helper()
	words := append([]string{"EVAL", script, num.Format(int64(len(keys)))}, keys...)
	c, args := fsm.As(user, fsm.Lookup("EVAL"), Bulks(words...))
	return m.Write(0, 0, c, args, nil)
}

// Big runs a command on a machine without walking its invariants, which takes long
// where values are large.
func (m *Machine) Big(words ...string) resp.Value {
	m.T.Helper()
	c := fsm.Lookup(words[0])
	return m.Write(1, 0, c, Bulks(words...), nil)
}

// Applied applies a group of commands at a time and returns the last reply.
func Applied(t *testing.T, s *fsm.State, at int64, lines ...string) resp.Value {
	t.Helper()
	var g fsm.Group
	for _, line := range lines {
		words := strings.Fields(line)
		args := make([][]byte, len(words))
		for i, w := range words {
			args[i] = []byte(w)
		}
		g.Add(fsm.Lookup(words[0]), args, nil)
	}
	seq := s.Index() + 1
	results, err := s.Apply(seq, fsm.Entry{Time: at, Batches: []fsm.Batch{{Origin: fsm.Origin{ID: 1, Life: 1}, Seq: seq, Body: g.Append(nil, 2)}}})
	if err != nil {
		t.Fatal(err)
	}
	replies := results[0].Replies
	return replies[len(replies)-1]
}

// Watches reports whether a transaction that watches a key since a revision would
// be carried out.
func (m *Machine) Watches(db int, key string, rev int64) bool {
	m.T.Helper()
	v := m.Write(m.State.Now(), 0, fsm.Lookup("TX|WATCH"), Bulks("TX|WATCH", num.Format(int64(db)), key, num.Format(rev)), nil)
	return v.Str == "OK"
}

// Revision returns what WATCH remembers of a key.
func (m *Machine) Revision(db int, key string) int64 {
	m.T.Helper()
	return m.Run(m.State.Now(), db, fsm.Lookup("TX|REVISION"), Bulks("TX|REVISION", key), nil).Int
}

// EvalText runs a script of a script file and returns the reply as a RESP2
// client sees it.
func EvalText(m *Machine, code string) string {
	v := m.Do(1000, append([]string{"EVAL", code}, transcript.ScriptArgs...)...)
	v, _, err := resp.ParseValue(v.Append(nil, resp.RESP2), resp.NoLimits)
	if err != nil {
		m.T.Fatalf("%s: %v", code, err)
	}
	return strings.ReplaceAll(transcript.Format(v), lua.Sum(code), "SHA")
}
