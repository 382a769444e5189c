package clock

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/task"
)

// A voter is one of three, a to c, whose ID is also its address.
type voter struct {
	*Sync
	id     string
	term   uint64
	leads  bool
	down   bool
	wrong  time.Duration // its machine's clock
	router peer.Router
}

func (v *voter) ID() string   { return v.id }
func (v *voter) Term() uint64 { return v.term }
func (v *voter) Leads() bool  { return v.leads }

func (v *voter) Members() []peer.Member {
	return []peer.Member{{ID: "a", Addr: "a", Voter: true}, {ID: "b", Addr: "b", Voter: true}, {ID: "c", Addr: "c", Voter: true}, {ID: "d", Addr: "d"}}
}

// newVoters returns three voters in term 1, whose messages take a delay each way.
func newVoters(delay time.Duration) (a, b, c *voter) {
	all := map[string]*voter{}
	call := func(ctx context.Context, addr string, request []byte) ([]byte, error) {
		if err := task.Sleep(ctx, delay); err != nil || all[addr].down {
			return nil, errors.New("no answer")
		}
		reply, err := all[addr].router.Serve(ctx, request)
		return reply, errors.Join(err, task.Sleep(ctx, delay))
	}
	for _, id := range []string{"a", "b", "c"} {
		v := &voter{id: id, term: 1}
		clock := New(func() time.Time { return time.Now().Add(v.wrong) }, slog.New(slog.DiscardHandler))
		v.Sync = NewSync(SyncConfig{Clock: clock, Group: v, Call: call, Router: &v.router, State: func() int64 { return 0 }})
		all[id] = v
	}
	return all["a"], all["b"], all["c"]
}

// TestFirstStamp has a process lead that has never compared clocks, and whose own is an hour wrong.
// The others answer at once, or too slowly to be believed otherwise.
func TestFirstStamp(t *testing.T) {
	for _, delay := range []time.Duration{0, MaxRoundTrip} {
		for _, wrong := range []time.Duration{time.Hour, -time.Hour} {
			synctest.Test(t, func(t *testing.T) {
				a, _, _ := newVoters(delay)
				a.wrong, a.leads = wrong, true
				now, ok := a.Stamp()
				// With one other answer it cannot tell which clock is right, and is not ahead of either.
				if off := time.Until(time.UnixMilli(now)); !ok || off > MaxSkew {
					t.Errorf("wrong by %v, with a delay of %v: the stamp is off by %v, %v", wrong, delay, off, ok)
				}
			})
		}
	}
}

// TestStampNeedsMajority refuses to stamp on a follower, and on a leader that no majority in its term
// answers.
func TestStampNeedsMajority(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b, c := newVoters(time.Millisecond)
		if _, ok := a.Stamp(); ok {
			t.Error("a follower stamps")
		}
		a.leads, b.down, c.term = true, true, 2
		if _, ok := a.Stamp(); ok {
			t.Error("a leader stamps with one voter down and one in a later term")
		}
		b.down = false
		if _, ok := a.Stamp(); !ok {
			t.Error("a leader with a majority does not stamp")
		}
	})
}

// TestNextLeaderGoesOn has a leader tell one other voter a time that is far ahead, and then die. The
// third, which was not told, leads next and must not stamp an earlier time.
func TestNextLeaderGoesOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b, c := newVoters(time.Millisecond)
		told := time.Now().Add(time.Minute).UnixMilli()
		if term, err := a.Tell(t.Context(), a.Members()[1], told); err != nil || term != 1 {
			t.Fatalf("term %d, %v", term, err)
		}
		a.down, b.term, c.term, c.leads = true, 2, 2, true
		if now, ok := c.Stamp(); !ok || now < told || c.ReadTime() < told {
			t.Errorf("%d was told; the next leader stamps %d, %v", told, now, ok)
		}
	})
}
