package fsmtest

import (
	"bytes"
	"strconv"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

// A Machine is a State with a log of one: what it is told goes through entries,
// encoded and decoded, as on a node. All its failures end the test.
type Machine struct {
	T      testing.TB
	State  *fsm.State
	Index  uint64
	Seq    uint64
	seed   uint64
	Checks bool // walk the invariants after each entry
}

// Origin is that of a machine's batches.
var Origin = fsm.Origin{ID: 7, Life: 1}

// New returns a machine with an empty state at the newest level.
func New(t testing.TB) *Machine {
	return &Machine{T: t, State: fsm.NewStateAt(fsm.NewestLevel), Checks: true}
}

// Set changes a setting.
func (m *Machine) Set(name, value string) *Machine {
	m.T.Helper()
	m.Write(m.State.Now(), 0, fsm.Lookup("SETTINGS|SET"), Bulks("", name, value), nil)
	return m
}

// LeastWorkLimit holds every request to cost.Limit.
func (m *Machine) LeastWorkLimit() *Machine { return m.Set("work-limit", strconv.Itoa(cost.Limit)) }

// Bulks makes arguments of words.
func Bulks(words ...string) [][]byte {
	args := make([][]byte, 0, len(words))
	for _, w := range words {
		args = append(args, []byte(w))
	}
	return args
}

// GroupOf returns a group of one command.
func GroupOf(c *fsm.Command, args [][]byte, typed []bool) *fsm.Group {
	g := &fsm.Group{}
	g.Add(c, args, typed)
	return g
}

// Entry applies an entry with the given batches.
func (m *Machine) Entry(at int64, batches ...fsm.Batch) []fsm.Result {
	m.T.Helper()
	m.Index++
	m.seed++
	data := (&fsm.Entry{Time: at, Seed: m.seed, Batches: batches}).Append(nil)
	e, err := fsm.DecodeEntry(data)
	if err != nil {
		m.T.Fatal(err)
	}
	results, err := m.State.Apply(m.Index, e)
	if err != nil {
		m.T.Fatal(err)
	}
	m.Verify()
	return results
}

func (m *Machine) Verify() {
	m.T.Helper()
	if !m.Checks {
		return
	}
	if err := m.State.Check(); err != nil {
		m.T.Fatalf("after entry %d: %v", m.Index, err)
	}
}

// Write applies one command of any row, reads too, at a time.
func (m *Machine) Write(at int64, db int, c *fsm.Command, args [][]byte, typed []bool) resp.Value {
	m.T.Helper()
	m.Seq++
	body := GroupOf(c, args, typed).Append(nil, db)
	r := m.Entry(at, fsm.Batch{Origin: Origin, Seq: m.Seq, Body: body})[0]
	if r.Outcome != fsm.Applied || len(r.Replies) != 1 {
		m.T.Fatalf("%q: got %+v", args, r)
	}
	return r.Replies[0]
}

// Run runs a command where its row says: a write through an entry, a read on
// the state as it is.
func (m *Machine) Run(at int64, db int, c *fsm.Command, args [][]byte, typed []bool) resp.Value {
	m.T.Helper()
	if c.Flags&spec.Read != 0 {
		m.seed++
		return m.State.Read(fsm.Request{Command: c, Args: args, DB: db, Now: at, Seed: m.seed})
	}
	return m.Write(at, db, c, args, typed)
}

// Do runs a command given in words, in database 0.
func (m *Machine) Do(at int64, words ...string) resp.Value {
	m.T.Helper()
	c := fsm.Lookup(words[0])
	if c == nil {
		m.T.Fatalf("no command %s", words[0])
	}
	return m.Run(at, 0, c, Bulks(words...), nil)
}

// Encoded returns the encoding of a state.
func Encoded(t testing.TB, s *fsm.State) []byte {
	t.Helper()
	var b bytes.Buffer
	if err := s.Freeze().Encode(&b); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// Restored returns a state that went through a snapshot, and checks that it
// encodes to the same bytes.
func Restored(t testing.TB, s *fsm.State) *fsm.State {
	t.Helper()
	before := Encoded(t, s)
	back, err := fsm.Decode(bytes.NewReader(before))
	if err != nil {
		t.Fatal(err)
	}
	if err := back.Check(); err != nil {
		t.Fatalf("after a restore: %v", err)
	}
	if after := Encoded(t, back); !bytes.Equal(before, after) {
		t.Fatalf("a restored state encodes to other bytes:\n%q\n%q", before, after)
	}
	return back
}

// TxOn returns a context for writes on a state, outside of any entry.
func TxOn(st *fsm.State, meter cost.Meter) *fsm.Tx {
	tx := StoreOf(st).NewTx(true)
	tx.Meter, tx.Rand = meter, exec.NewPRNG(1)
	return tx
}
