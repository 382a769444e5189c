package stream

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/test/random"
)

// A plainStream is the entries of a stream, as simple as can be.
type plainStream []value.StreamEntry

func sameEntry(a, b value.StreamEntry) bool { return a.ID == b.ID && slices.Equal(a.Fields, b.Fields) }

// within returns the entries from one ID to another.
func (p plainStream) within(from, to value.StreamID) plainStream {
	return slices.DeleteFunc(slices.Clone(p), func(e value.StreamEntry) bool { return e.ID.Less(from) || to.Less(e.ID) })
}

// within returns those of a stream, in either order.
func within(s *value.Stream, from, to value.StreamID, back bool) plainStream {
	var found plainStream
	s.Each(from, to, back, func(e *value.StreamEntry) bool {
		found = append(found, *e)
		return true
	})
	return found
}

// same reports how a stream differs from a plain one.
func (p plainStream) same(s *value.Stream) error {
	if err := s.Check(); err != nil {
		return err
	}
	if got := within(s, value.StreamID{}, value.MaxStreamID, false); !slices.EqualFunc(got, p, sameEntry) {
		return fmt.Errorf("got %d entries, want %d", len(got), len(p))
	}
	if len(p) > 0 && (s.Edge(false).ID != p[0].ID || s.Edge(true).ID != p[len(p)-1].ID) {
		return fmt.Errorf("its edges are wrong")
	}
	return nil
}

// idNear draws an ID that s may have.
func idNear(g *rand.Rand, s *value.Stream) value.StreamID {
	return value.StreamID{Ms: g.Uint64N(s.Last.Ms + 2), Seq: g.Uint64N(4)}
}

// drawTrimming draws one, and returns how many entries of p go by it.
func drawTrimming(g *rand.Rand, s *value.Stream, p plainStream) (t trimming, n int) {
	t.limit = -1
	if g.IntN(2) == 0 {
		t.by, t.maxLen = trimMaxLen, int64(max(len(p)-g.IntN(len(p)/4+2), 0))
		n = len(p) - int(t.maxLen)
	} else {
		t.by, t.minID = trimMinID, value.StreamID{Ms: g.Uint64N(s.Last.Ms/3 + 1), Seq: 2}
		n = len(p.within(value.StreamID{}, value.StreamID{Ms: t.minID.Ms, Seq: 1}))
	}
	if g.IntN(3) == 0 {
		t.limit = 1 + int64(g.IntN(300))
		n = min(n, int(t.limit))
	}
	return t, n
}

// changeStream makes one random change to s and the same to its model.
func changeStream(g *rand.Rand, t *testing.T, s *value.Stream, p plainStream, grow bool) plainStream {
	t.Helper()
	switch op := g.IntN(10); {
	case op < 5 && grow || op < 2:
		for range g.IntN(400) {
			id := value.StreamID{Ms: s.Last.Ms, Seq: s.Last.Seq + 1}
			if g.IntN(2) == 0 {
				id = value.StreamID{Ms: s.Last.Ms + 1 + g.Uint64N(3), Seq: 0}
			}
			e := value.StreamEntry{ID: id, Fields: []string{"n", fmt.Sprint(g.IntN(100))}}
			s.Add(e.ID, e.Fields)
			p = append(p, e)
		}
	case op < 7: // runs of neighbours empty chunks
		id := idNear(g, s)
		for range g.IntN(300) {
			at := slices.IndexFunc(p, func(e value.StreamEntry) bool { return e.ID == id })
			if s.Has(id) != (at >= 0) || s.Remove(id) != (at >= 0) {
				t.Fatalf("%v is at %d of the model", id, at)
			}
			if at >= 0 {
				p = slices.Delete(p, at, at+1)
			}
			if id.Seq++; id.Seq > 3 {
				id = value.StreamID{Ms: id.Ms + 1, Seq: 0}
			}
		}
	default:
		trim, n := drawTrimming(g, s, p)
		if got := trim.run(new(exec.NewStore(0)).NewTx(false), s); got != int64(n) {
			t.Fatalf("%+v removed %d entries, want %d", trim, got, n)
		}
		p = p[n:]
	}
	return p
}

// A stream does what a slice does, and its clones stay as they were.
func TestStreamIsASlice(t *testing.T) {
	t.Parallel()
	g := random.New(t)
	rounds := random.Size(300, 3000)
	cycle := min(rounds, 1000) // it grows, then shrinks
	type frozen struct {
		s    *value.Stream
		want plainStream
	}
	s, epoch := value.NewStream(1), uint64(1)
	var model plainStream
	var old []frozen
	for i := range rounds {
		model = changeStream(g, t, s, slices.Clone(model), i%cycle < cycle/2)
		if err := model.same(s); err != nil {
			t.Fatalf("round %d: %v", i, err)
		}
		from, to := idNear(g, s), idNear(g, s)
		want := model.within(from, to)
		if !slices.EqualFunc(within(s, from, to, false), want, sameEntry) {
			t.Fatalf("round %d: another range from %v to %v", i, from, to)
		}
		slices.Reverse(want)
		if !slices.EqualFunc(within(s, from, to, true), want, sameEntry) {
			t.Fatalf("round %d: another range back to %v from %v", i, from, to)
		}
		if g.IntN(5) == 0 {
			old = append(old, frozen{s, slices.Clone(model)})
			epoch++
			s = s.Clone(epoch).(*value.Stream)
		}
		if len(old) > 8 {
			if err := old[0].want.same(old[0].s); err != nil {
				t.Fatalf("round %d: a clone changed: %v", i, err)
			}
			old = old[1:]
		}
	}
}
