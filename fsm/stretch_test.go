package fsm_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/random"
)

// What an entry does follows from no savepoint: one state has them before each entry,
// the other shares them between as many entries as it likes.
func TestStretch(t *testing.T) {
	t.Parallel()
	n := random.Size(1000, 4000)
	g := fsmtest.NewGenerator(t)
	each, shared := fsmtest.New(t), fsmtest.New(t)
	each.State.Listen(true)
	shared.State.Listen(true)
	again, longest := 0, 0
	other := fsm.Origin{ID: fsmtest.Origin.ID + 1, Life: 1}
	var view *fsm.Frozen
	var seen []byte // of view
	enough := func() bool { return again >= n/50 && longest >= fsm.MaxWindowEntries*3/4 }
	for i := 0; i < n || !enough() && i < 40_000; i++ { // some seeds need more
		each.Checks, shared.Checks = false, i%50 == 0
		at := shared.State.Now() + int64(g.IntN(4))
		var group fsm.Group
		if i == 0 {
			group.Add(fsm.Lookup("SETTINGS|SET"), fsmtest.Bulks("", "notify-keyspace-events", "KEA"), nil)
		}
		faults := i/250%2 == 0 // else stretches get long
		for range 1 + g.IntN(3) {
			c := g.Row(spec.Write | spec.Read)
			if strings.HasPrefix(c.Name, "TX|") {
				continue // may leave out the rest
			}
			args, typed := g.Args(c)
			group.Add(c, args, typed)
			if faults && g.IntN(20) == 0 { // what writes, and is at fault
				if c = g.Row(spec.Write); !strings.HasPrefix(c.Name, "TX|") && !strings.HasPrefix(c.Name, "LOAD|") {
					args, _ := g.Args(c)
					group.Add(fsmtest.Endings["TEST|HALF"], append([][]byte{nil, []byte(c.Name)}, args[1:]...), nil)
				}
			}
			switch g.IntN(500) { // what writes nothing, and is ended
			case 0:
				group.Add(fsmtest.Endings["TEST|REPLY"], [][]byte{nil}, nil)
			case 1, 2, 3:
				group.Add(fsmtest.Endings["TEST|OVERRUN"], [][]byte{nil}, nil)
			}
		}
		each.State.Freeze()
		before := shared.State.WindowLen()
		longest = max(longest, before)
		shared.Seq++
		each.Seq++
		body := group.Append(nil, g.IntN(2))
		got := shared.Entry(at, fsm.Batch{Origin: fsmtest.Origin, Seq: shared.Seq, Body: body})[0]
		want := each.Entry(at, fsm.Batch{Origin: fsmtest.Origin, Seq: each.Seq, Body: body})[0]
		if before > 0 && slices.ContainsFunc(got.Replies, func(v resp.Value) bool { return v.Str == fsm.ErrFault.Str }) {
			again++
		}
		if got.Outcome != want.Outcome || len(got.Replies) != len(want.Replies) {
			t.Fatalf("entry %d: got %+v, want %+v", i, got, want)
		}
		for j := range got.Replies {
			if a, b := got.Replies[j].Append(nil, resp.Canonical), want.Replies[j].Append(nil, resp.Canonical); !bytes.Equal(a, b) {
				t.Fatalf("entry %d, command %d of %q: got %q, want %q", i, j, body, a, b)
			}
		}
		if g.IntN(4) == 0 { // so that some of what was left is heard of, and some is not
			if a, b := shared.State.TakeMessages(), each.State.TakeMessages(); !slices.Equal(a, b) {
				t.Fatalf("entry %d: messages %v, want %v", i, a, b)
			}
			if a, b := shared.State.TakeSignals(), each.State.TakeSignals(); !slices.Equal(a, b) {
				t.Fatalf("entry %d: signals %v, want %v", i, a, b)
			}
			if a, b := shared.State.TakeDeleted(), each.State.TakeDeleted(); !slices.Equal(a, b) {
				t.Fatalf("entry %d: deleted users %v, want %v", i, a, b)
			}
			if a, b := len(shared.State.TakePanics()), len(each.State.TakePanics()); a != b {
				t.Fatalf("entry %d: %d faults, want %d", i, a, b)
			}
		}
		if a, b := shared.State.Expired(), each.State.Expired(); a != b {
			t.Fatalf("entry %d: %d keys expired, want %d", i, a, b)
		}
		if a, b := shared.State.Overruns(), each.State.Overruns(); a != b {
			t.Fatalf("entry %d: %d overruns, want %d", i, a, b)
		}
		if i%250 == 0 && !bytes.Equal(fsmtest.Encoded(t, shared.State), fsmtest.Encoded(t, each.State)) {
			t.Fatalf("entry %d: the states differ", i)
		}
		if view != nil && i%50 == 40 && !bytes.Equal(fsmtest.EncodedView(t, view), seen) {
			t.Fatalf("entry %d: a frozen view has changed", i)
		}
		switch g.IntN(60) {
		case 0:
			view = shared.State.Freeze()
			seen = fsmtest.EncodedView(t, view)
		case 1:
			shared.State.SetMembers(shared.Index, []uint64{fsmtest.Origin.ID})
			each.State.SetMembers(each.Index, []uint64{fsmtest.Origin.ID})
		case 2:
			shared.Index++
			each.Index++
			group := fsmtest.GroupOf(fsm.Lookup("INCR"), fsmtest.Bulks("", "n"), nil)
			for _, m := range []*fsmtest.Machine{shared, each} {
				if _, err := m.State.Skip(m.Index, fsm.Entry{at, 0, []fsm.Batch{{other, uint64(i), group.Append(nil, 0)}}}); err != nil {
					t.Fatal(err)
				}
			}
		case 3:
			group := fsmtest.GroupOf(fsm.Lookup("INCR"), fsmtest.Bulks("", "n"), nil)
			for _, m := range []*fsmtest.Machine{shared, each} {
				m.Entry(at, fsm.Batch{other, uint64(i), group.Append(nil, 0)})
			}
		}
	}
	if !enough() {
		t.Errorf("only %d entries began others again, and the longest stretch was %d", again, longest)
	}
}

// Who was taken out of the cluster stays so when entries begin again.
func TestStretchMembers(t *testing.T) {
	m := fsmtest.New(t)
	other := fsm.Origin{ID: fsmtest.Origin.ID + 1, Life: 1}
	write := fsmtest.GroupOf(fsm.Lookup("SET"), fsmtest.Bulks("", "k", "v"), nil).Append(nil, 0)
	m.Entry(1, fsm.Batch{other, 1, write})
	m.State.SetMembers(m.Index, []uint64{fsmtest.Origin.ID})
	m.Entry(2, fsm.Batch{fsmtest.Origin, 1, fsmtest.GroupOf(fsmtest.Endings["TEST|HALF"], fsmtest.Bulks("", "DEL", "k"), nil).Append(nil, 0)})
	if replies := fsmtest.StoreOf(m.State).Origins[other.ID].Replies; replies != nil {
		t.Errorf("the replies of a node that is no member are kept: %v", replies)
	}
}
