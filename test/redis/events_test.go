//go:build redis

package redis

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

const allEvents = "KEAmnocSTIV"

// An ear is a connection to a server, and a second one that listens to its keyspace events.
type ear struct {
	*client
	sub *client
}

func listen(t *testing.T, c *client) *ear {
	t.Helper()
	e := &ear{c, dial(t, c.addr())}
	e.sub.do("PSUBSCRIBE", "__*")
	if v := c.do("CONFIG", "SET", "notify-keyspace-events", allEvents); v.IsError() {
		t.Fatal(v.Str)
	}
	return e
}

func (e *ear) events() (events []string) {
	const end = "__end"
	e.do("PUBLISH", end, "")
	e.sub.SetDeadline(time.Now().Add(time.Minute))
	for _, v := range until(e.sub, end) {
		events = append(events, v.Elems[2].Str+" "+v.Elems[3].Str)
	}
	return events
}

// close returns once the server no longer counts the subscriber.
func (e *ear) close() {
	e.events()
	e.sub.do("RESET")
	e.sub.Close()
	e.Close()
}

// A twin is a side without a node: a State that answers in RESP3.
type twin struct {
	*fsm.State
	t        *testing.T
	db       int
	index    uint64
	replies  []resp.Value
	messages []fsm.Message
}

func newTwin(t *testing.T) *twin {
	w := &twin{State: fsm.NewStateAt(fsm.NewestLevel), t: t}
	w.run(fsm.Lookup("SETTINGS|SET"), []string{"SETTINGS", "notify-keyspace-events", allEvents})
	return w
}

// rowOf returns the row of a command that has the right number of arguments, or nil.
func rowOf(args []string) *spec.Row {
	if row := spec.Lookup(nameOf(args)); row != nil && row.ArityOK(len(args)) {
		return row
	}
	return nil
}

// inState reports whether a State answers a command without the help of a node.
func inState(args []string) bool {
	row := rowOf(args)
	switch {
	case row == nil || row.Flags&(spec.Local|spec.Container) != 0:
		return false
	case row.Name == "EVAL_RO": // the node caches its script
		return false
	}
	return row.Flags&spec.Blocking == 0 || row.Group == spec.Stream && !has(args, "BLOCK")
}

func (w *twin) do(args []string) resp.Value { return w.run(fsm.Lookup(nameOf(args)), args) }

func (w *twin) run(c *fsm.Command, words []string) resp.Value {
	args := make([][]byte, len(words))
	for i, word := range words {
		args[i] = []byte(word)
	}
	w.index++
	now := time.Now().UnixMilli()
	if c.Flags&spec.Read != 0 {
		return w.Read(fsm.Request{Command: c, Args: args, DB: w.db, Now: now, Seed: w.index, Notices: &w.messages})
	}
	var g fsm.Group
	g.Add(c, args, nil)
	results, err := w.Apply(w.index, fsm.Entry{Time: now, Seed: w.index, Batches: []fsm.Batch{
		{Origin: fsm.Origin{ID: 1, Life: 1}, Seq: w.index, Body: g.Append(nil, w.db)},
	}})
	if err != nil {
		w.t.Fatal(err)
	}
	w.messages = append(w.messages, w.TakeMessages()...)
	return results[0].Replies[0]
}

func (w *twin) send(commands [][]string) {
	for _, args := range commands {
		if rowOf(args) == nil {
			w.t.Fatalf("a State does not answer %q", args)
		}
		v, _, err := resp.ParseValue(w.do(args).Append(nil, resp.RESP3), resp.NoLimits)
		if err != nil {
			w.t.Fatalf("%q: %v", args, err)
		}
		w.replies = append(w.replies, v)
	}
}

func (w *twin) receive() (v resp.Value) {
	v, w.replies = w.replies[0], w.replies[1:]
	return v
}

func (w *twin) events() (events []string) {
	for _, m := range w.messages {
		events = append(events, m.Channel+" "+m.Text)
	}
	w.messages = nil
	return slices.DeleteFunc(events, func(event string) bool { return !strings.HasPrefix(event, "__") })
}
