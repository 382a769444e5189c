package consensus

import (
	"sync"

	"github.com/hashicorp/raft"
)

// matches has the index from which each follower goes on with the log. Raft knows it, and does not tell.
type matches struct {
	mu    sync.Mutex
	term  uint64
	index map[raft.ServerID]uint64
}

func (m *matches) record(id raft.ServerID, term, index uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if term > m.term {
		m.term, m.index = term, map[raft.ServerID]uint64{}
	}
	if term == m.term {
		m.index[id] = index
	}
}

// OldestNeeded returns, on the leader, the oldest entry that a member needs to catch up without another
// snapshot. That is 0 for a member that has not answered in this term.
func (g *Group) OldestNeeded() (index uint64, leads bool) {
	index, term, members := g.LastIndex(), g.Term(), g.Members()
	m := &g.out.matches
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, member := range members {
		switch {
		case member.ID == g.id:
		case m.term != term:
			index = 0
		default:
			index = min(index, m.index[raft.ServerID(member.ID)])
		}
	}
	return index, g.Leads()
}
