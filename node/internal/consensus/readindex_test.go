package consensus

import (
	"context"
	"maps"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/trivetdb/trivet/node/internal/peer"
)

// voters plays the members that the leader a, in term 5, asks for their terms.
type voters struct {
	readIndex
	members       []peer.Member
	silent, ahead string

	mu    sync.Mutex
	asked map[string]int
}

func newVoters(ids ...string) *voters {
	v := &voters{readIndex: readIndex{limit: time.Second, hedge: time.Millisecond}, members: []peer.Member{{ID: "no vote"}}}
	for _, id := range ids {
		v.members = append(v.members, peer.Member{ID: id, Voter: true})
	}
	return v
}

// confirms runs one round, and counts who is asked in it.
func (v *voters) confirms(from Requester) bool {
	v.asked = map[string]int{}
	defer synctest.Wait()
	return v.confirm(context.Background(), "a", v.members, 5, from, func(ctx context.Context, m peer.Member) (uint64, error) {
		v.mu.Lock()
		v.asked[m.ID]++
		v.mu.Unlock()
		switch m.ID {
		case v.silent:
			<-ctx.Done()
			return 0, ctx.Err()
		case v.ahead:
			return 6, nil
		}
		return 5, nil
	})
}

// TestReadIndexAsksFew asks no more voters than a majority needs, unless one is silent or knows a
// later term.
func TestReadIndexAsksFew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVoters("a", "b", "c")
		for _, step := range []struct {
			silent, ahead string
			ok            bool
			asked         map[string]int // nil if it does not matter
		}{
			{"", "", true, map[string]int{"a": 1, "b": 1}},
			{"", "", true, map[string]int{"a": 1, "b": 1}},
			{"b", "", true, nil},
			{"b", "", true, map[string]int{"a": 1, "c": 1}},
			{"", "c", true, nil},
			{"b", "c", false, nil},
			{"", "a", false, nil},
		} {
			v.silent, v.ahead = step.silent, step.ahead
			if ok := v.confirms(Requester{}); ok != step.ok || step.asked != nil && !maps.Equal(v.asked, step.asked) || v.asked["no vote"] > 0 {
				t.Errorf("%+v: got %v, and asked %v", step, ok, v.asked)
			}
		}
	})
}

// TestReadIndexCountsRequester lets the follower that asks complete the majority, unless it knows a
// later term.
func TestReadIndexCountsRequester(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVoters("a", "b", "c")
		v.silent = "c"
		if !v.confirms(Requester{"b", 5}) || len(v.asked) != 1 {
			t.Errorf("in the same term: asked %v", v.asked)
		}
		if v.confirms(Requester{"b", 6}) || v.confirms(Requester{"no vote", 5}) && v.asked["b"] == 0 {
			t.Error("a requester counts that knows a later term, or has no vote")
		}
		if newVoters("a", "b").confirms(Requester{"b", 6}) {
			t.Error("the only other voter knows a later term")
		}
	})
}

// TestReadIndexIsCommitIndex keeps the leader from applying an entry that a follower may have shown
// to a client.
func TestReadIndexIsCommitIndex(t *testing.T) {
	run(t, 3, func(t *testing.T, c *cluster) {
		leader, gate := c.leader(), make(chan struct{})
		before := leader.LastIndex()
		leader.journal.gate.Store(&gate)
		go leader.Propose(func() ([]byte, error) { return entry("entry"), nil })
		time.Sleep(time.Second)
		if index, _, err := leader.ReadIndex(t.Context(), leader.Term(), Requester{}, leader.AskTerm); err != nil || index != before+1 {
			t.Errorf("read index %d, %v; %d is committed", index, err, before+1)
		}
		close(gate)
		c.agree()
	})
}

// TestReadIndexWaitsForTerm asks a leader whose term has no entry yet.
func TestReadIndexWaitsForTerm(t *testing.T) {
	run(t, 3, func(t *testing.T, c *cluster) {
		if err := c.leader().Transfer(t.Context(), ""); err != nil {
			t.Fatal(err)
		}
		n := c.leader()
		term, established := n.Established()
		if index, _, err := n.ReadIndex(t.Context(), term, Requester{}, n.AskTerm); err == nil || established {
			t.Errorf("read index %d before the term's first entry", index)
		}
		n.write("entry")
		if index, _, err := n.ReadIndex(t.Context(), term, Requester{}, n.AskTerm); err != nil || index != n.LastIndex() {
			t.Errorf("read index %d of %d, %v", index, n.LastIndex(), err)
		}
	})
}

// TestReadIndexIgnoresLease asks a leader whose lease has not run out, although another was elected.
func TestReadIndexIgnoresLease(t *testing.T) {
	run(t, 3, func(t *testing.T, c *cluster) {
		old := c.leader()
		term := old.Term()
		c.isolate(old)
		c.others(old)[0].Campaign()
		c.leaderOf(c.others(old)...).write("newer")
		if index, _, err := old.ReadIndex(t.Context(), term, Requester{}, old.AskTerm); err == nil || !old.Leads() {
			t.Errorf("read index %d, %v; it believes that it leads: %v", index, err, old.Leads())
		}
	}, patient)
}
