package consensus

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/node/internal/peer"
)

// A Requester is a follower that wants a read index, with the term that it was in before it
// asked. The zero Requester is the leader itself.
type Requester struct {
	ID   string
	Term uint64
}

// A TermFunc asks a member, which may be this node, for its term. It is AskTerm, or a call that
// carries more. It returns when ctx ends.
type TermFunc func(ctx context.Context, m peer.Member) (uint64, error)

// readIndex is what the leader keeps between read index requests.
type readIndex struct {
	limit   time.Duration            // for the answers
	hedge   time.Duration            // after which the remaining voters are asked, too
	fastest atomic.Pointer[[]string] // the other voters in the last majority
}

// ReadIndex returns an index that covers everything that was acknowledged or read anywhere before
// the call, and how much of that this node knows to be committed. This node must have been Established
// in the term. The error is ErrNotLeader.
//
// That is the commit index or the entry that was last vouched for, since a follower may have applied
// either before its leader has. It is taken first, and a majority is asked for its terms afterwards. If nobody
// was elected by then, no other node has acknowledged anything beyond that index. Raft's VerifyLeader will
// not do: it also counts responses to messages from before the call, so a leader that was paused would still
// believe that it leads.
func (g *Group) ReadIndex(ctx context.Context, term uint64, from Requester, ask TermFunc) (index, committed uint64, err error) {
	if g.established.Load() != term {
		return 0, 0, ErrNotLeader
	}
	committed = g.cfg.Dir.Committable(g.CommitIndex())
	index = max(committed, g.early.vouched.in(term))
	if !g.confirm(ctx, term, from, ask) {
		return 0, 0, ErrNotLeader
	}
	return index, committed, nil
}

// confirm reports whether a majority of the voters, asked now, know of no later term.
func (g *Group) confirm(ctx context.Context, term uint64, from Requester, ask TermFunc) bool {
	return g.reads.confirm(ctx, g.id, g.Members(), term, from, ask)
}

func (r *readIndex) confirm(ctx context.Context, self string, members []peer.Member, term uint64, from Requester, ask TermFunc) bool {
	var others []peer.Member
	voters, agree := 0, 0
	for _, m := range members {
		if !m.Voter {
			continue
		}
		voters++
		switch m.ID {
		case self: // it may know a later term by now
			if latest, err := ask(ctx, m); err != nil || latest > term {
				return false
			}
			agree++
		case from.ID: // it had elected nobody else when it asked
			if from.Term <= term {
				agree++
			}
		default:
			others = append(others, m)
		}
	}
	need := voters/2 + 1 - agree
	return need <= 0 || need <= len(others) && r.poll(ctx, term, others, need, ask)
}

// poll asks voters until enough of them agree. Each question costs CPU time, so it begins with
// just enough of those that answered last time. The rest are asked if one disagrees or is late.
func (r *readIndex) poll(ctx context.Context, term uint64, others []peer.Member, need int, ask TermFunc) bool {
	var fastest []string
	if last := r.fastest.Load(); last != nil {
		fastest = *last
	}
	rank := func(m peer.Member) int { return slices.Index(fastest, m.ID) }
	slices.SortStableFunc(others, func(a, b peer.Member) int { return rank(b) - rank(a) })
	asked := need
	if need == 1 && len(fastest) == 1 && others[0].ID == fastest[0] { // the usual case needs no goroutine
		soon, cancel := context.WithTimeout(ctx, r.hedge)
		latest, err := ask(soon, others[0])
		cancel()
		if err == nil && latest <= term {
			return true
		}
		asked = len(others)
	}

	ctx, cancel := context.WithTimeout(ctx, r.limit)
	defer cancel()
	type answer struct {
		from   string
		agrees bool
	}
	answers := make(chan answer, len(others))
	askEach := func(some []peer.Member) {
		for _, m := range some {
			go func() {
				latest, err := ask(ctx, m)
				answers <- answer{m.ID, err == nil && latest <= term}
			}()
		}
	}
	askEach(others[:asked])
	late := time.NewTimer(r.hedge)
	defer late.Stop()
	var agree []string
	for heard := 0; heard < asked; {
		select {
		case a := <-answers:
			heard++
			if a.agrees {
				if agree = append(agree, a.from); len(agree) == need {
					r.fastest.Store(&agree)
					return true
				}
				continue
			}
		case <-late.C:
		}
		askEach(others[asked:])
		asked = len(others)
	}
	return false
}

// AskTerm asks a member for its term. Another node at its address does not count, since it cannot
// know how the member has voted.
func (g *Group) AskTerm(ctx context.Context, m peer.Member) (uint64, error) {
	if m.ID == g.id {
		return g.Term(), nil
	}
	reply, err := g.cfg.Call(ctx, m.Addr, append([]byte{peer.CallTerm}, m.ID...))
	if err != nil {
		return 0, err
	}
	term, size := binary.Uvarint(reply)
	if size <= 0 {
		return 0, errors.New("truncated reply")
	}
	return term, nil
}

func (g *Group) serveTerm(_ context.Context, id []byte) ([]byte, error) {
	if string(id) != g.id {
		return nil, fmt.Errorf("this node is %s", g.id)
	}
	return binary.AppendUvarint(nil, g.Term()), nil
}
