package consensus

import (
	"slices"

	"github.com/trivetdb/trivet/node/internal/peer"
)

// sponsor returns the ID under which Raft is to see a candidate's request for a vote.
//
// Raft refuses a candidate that is no voter in this node's configuration. But a candidate with a newer log may have
// been promoted in it, and then votes for nobody else, so no leader could be elected. It borrows a voter's ID.
// Raft uses the ID for that check alone, and records the vote by address.
func (g *Group) sponsor(id []byte, lastTerm, lastIndex uint64) []byte {
	members := g.Members()
	voter := slices.IndexFunc(members, func(m peer.Member) bool { return m.Voter })
	if candidate, _ := g.Member(string(id)); candidate.Voter || voter < 0 {
		return id
	}
	if own := g.Progress(); lastTerm > own.LastTerm || lastTerm == own.LastTerm && lastIndex > own.LastIndex {
		return []byte(members[voter].ID)
	}
	return id
}
