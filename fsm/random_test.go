package fsm_test

import (
	"bytes"
	"slices"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/random"
)

// Three states, one of which is restored from a snapshot again and again, must
// answer the same and be the same.
func TestRandomCommands(t *testing.T) {
	t.Parallel()
	n := random.Size(20*len(fsm.Commands()), 160*len(fsm.Commands()))
	g := fsmtest.NewGenerator(t)
	ms := []*fsmtest.Machine{fsmtest.New(t), fsmtest.New(t), fsmtest.New(t)}
	ran := map[string]int{"TX|ATOMIC": 1, "TX|WAIT": 1} // need commands behind them; see TestRandomWaiters
	never := func() (names []string) {
		for _, c := range fsm.Commands() {
			if ran[c.Name] == 0 && c.Group != "stream" && !fsmtest.OfLink(c) && c.Flags&spec.Local == 0 {
				names = append(names, c.Name)
			}
		}
		return names
	}
	mayMiss := random.Size(len(fsm.Commands())/20, 0)              // some succeed too rarely for a small round
	for i := 0; i < n || len(never()) > mayMiss && i < 10*n; i++ { // some seeds need more
		c := g.Row(spec.Read | spec.Write | spec.Logged)
		args, typed := g.Args(c)
		at, db := ms[0].State.Now()+int64(g.IntN(10)), g.IntN(3)
		var first []byte
		var told []fsm.Message
		check := i%40 == 0 // takes most of the time
		for j, m := range ms {
			m.Checks = check
			v := m.Write(at, db, c, args, typed).Append(nil, resp.Canonical)
			messages := m.State.TakeMessages()
			if j == 0 {
				first, told = v, messages
				if v[0] != '-' {
					ran[c.Name]++
				}
			} else if !bytes.Equal(v, first) {
				t.Fatalf("step %d, %q: state %d says %q, state 0 %q", i, args, j, v, first)
			} else if !slices.Equal(messages, told) {
				t.Fatalf("step %d, %q: state %d tells %v, state 0 %v", i, args, j, messages, told)
			}
		}
		if check {
			want := fsmtest.Encoded(t, ms[0].State)
			for j, m := range ms[1:] {
				if !bytes.Equal(fsmtest.Encoded(t, m.State), want) {
					t.Fatalf("step %d, %q: state %d differs", i, args, j+1)
				}
			}
		}
		if g.IntN(50) == 0 {
			ms[2].State = fsmtest.Restored(t, ms[2].State)
		}
	}
	if names := never(); len(names) > mayMiss {
		t.Errorf("%s never ran without an error", names)
	}
}

// A Read row leaves every state as it is.
func TestReadsChangeNothing(t *testing.T) {
	t.Parallel()
	g := fsmtest.NewGenerator(t)
	m := fsmtest.New(t)
	for range random.Size(3, 30) {
		g.Fill(m, 100)
		before := fsmtest.Encoded(t, m.State)
		epoch, expired := fsmtest.StoreOf(m.State).Keys.Epoch(), fsmtest.StoreOf(m.State).ExpiredKeys+fsmtest.StoreOf(m.State).ExpiredFields
		for _, c := range fsm.Commands() {
			if c.Flags&spec.Read == 0 {
				continue
			}
			for range 10 {
				args, _ := g.Args(c)
				now := m.State.Now() + int64(g.IntN(100))
				m.State.Read(fsm.Request{Command: c, Args: args, DB: g.IntN(3), Now: now, Seed: g.Uint64()})
			}
			if fsmtest.StoreOf(m.State).Keys.Epoch() != epoch || fsmtest.StoreOf(m.State).ExpiredKeys+fsmtest.StoreOf(m.State).ExpiredFields != expired {
				t.Fatalf("%s changed a count", c.Name)
			}
			if !bytes.Equal(fsmtest.Encoded(t, m.State), before) {
				t.Fatalf("%s changed the state", c.Name)
			}
			epoch = fsmtest.StoreOf(m.State).Keys.Epoch() // encoding froze it
			m.Verify()
		}
	}
}

// A frozen view stays as it was while the state goes on.
func TestFreezeIsolates(t *testing.T) {
	g := fsmtest.NewGenerator(t)
	m, twin := fsmtest.New(t), fsmtest.New(t)
	m.Checks, twin.Checks = false, false
	rounds := random.Size(10, 40)
	for round := range rounds {
		for range 150 {
			c := g.Row(spec.Read | spec.Write | spec.Logged)
			args, typed := g.Args(c)
			at, db := m.State.Now()+int64(g.IntN(20)), g.IntN(3)
			m.Write(at, db, c, args, typed)
			twin.Write(at, db, c, args, typed)
		}
		frozen := m.State.Freeze()
		if frozen.Index() != m.State.Index() {
			t.Fatal("the view is of another index")
		}
		want := fsmtest.Encoded(t, twin.State)
		got := make(chan []byte)
		for range 2 { // a view may be encoded more than once
			go func() {
				var b bytes.Buffer
				if err := frozen.Encode(&b); err != nil {
					t.Error(err)
				}
				got <- b.Bytes()
			}()
		}
		for range 150 {
			c := g.Row(spec.Read | spec.Write | spec.Logged)
			args, typed := g.Args(c)
			at, db := m.State.Now()+int64(g.IntN(20)), g.IntN(3)
			m.Write(at, db, c, args, typed)
			twin.Write(at, db, c, args, typed)
		}
		for range 2 {
			if !bytes.Equal(<-got, want) {
				t.Fatalf("round %d: the view changed", round)
			}
		}
		var late bytes.Buffer
		if err := frozen.Encode(&late); err != nil || !bytes.Equal(late.Bytes(), want) {
			t.Fatalf("round %d: the view changed after all: %v", round, err)
		}
		m.Checks = true
		m.Verify()
		m.Checks = false
	}
}
