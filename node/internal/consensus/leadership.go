package consensus

import (
	"context"
	"sync"

	"github.com/trivetdb/trivet/node/internal/consensus/lead"
	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/task"
)

// Leaders follows who leads, as far as this node knows.
func (g *Group) Leaders() *lead.Tracker { return g.leaders }

func (g *Group) followLeader(ctx context.Context) { g.leaders.Follow(g.raft, ctx.Done()) }

// MemberOf returns a leader as a member.
func MemberOf(l lead.Leader) peer.Member { return NewMember(string(l.ID), string(l.Addr), true) }

// OtherLeader returns the leader if there is one and it is not this node.
func (g *Group) OtherLeader() (peer.Member, bool) {
	l, _ := g.leaders.Current()
	if l == (lead.Leader{}) || string(l.ID) == g.id {
		return peer.Member{}, false
	}
	return MemberOf(l), true
}

// A tenure tells any number of goroutines when this node begins and ceases to lead. Raft's own
// channel has room for one reader.
type tenure struct {
	mu      sync.Mutex
	ctx     context.Context // ends with the leadership; nil while this node does not lead
	changed chan struct{}   // closed when ctx is replaced
}

func (t *tenure) get() (context.Context, <-chan struct{}) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.ctx, t.changed
}

func (t *tenure) set(ctx context.Context) {
	t.mu.Lock()
	defer t.mu.Unlock()
	close(t.changed)
	t.ctx, t.changed = ctx, make(chan struct{})
}

// followTenure keeps g.tenure up to date. Raft drops a signal that was not read in time, so two
// signals that this node leads mean two terms.
func (g *Group) followTenure(ctx context.Context) {
	for leads := false; ctx.Err() == nil; {
		var term context.Context
		cancel := func() {}
		if leads {
			term, cancel = context.WithCancel(ctx)
		}
		g.tenure.set(term)
		select {
		case leads = <-g.raft.LeaderCh():
		case <-ctx.Done():
		}
		cancel()
	}
}

// WhileLeading calls duty each time this node becomes the leader, with a context that ends with
// the leadership. It returns when ctx, that of the tasks given to Start, has ended and duty has
// returned.
func (g *Group) WhileLeading(ctx context.Context, duty func(context.Context)) {
	for ctx.Err() == nil {
		term, changed := g.tenure.get()
		if term != nil && term.Err() == nil {
			duty(term)
		}
		task.Wait(ctx, changed)
	}
}
