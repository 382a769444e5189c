package consensus

import (
	"github.com/hashicorp/raft"

	"github.com/trivetdb/trivet/node/internal/peer"
)

// With up to three voters, the leader and any other voter are a majority. So a follower that has an entry of the leader's
// term needs to know only that the leader has synced it, which saves the acknowledgment's way there and back. DESIGN.md
// has the safety argument.

// earlyCommits is the leader's part of that.
type earlyCommits struct {
	vouched    commits // the newest entry that a follower may have applied before the leader
	mostVoters int
}

// Vouch is called on the leader for an entry that it has synced. It reports whether a member may be told so, and then
// commit the entry by itself; see LearnSynced.
func (g *Group) Vouch(to func(peer.Member) bool, term, index uint64) bool {
	if established, ok := g.Established(); !ok || established != term {
		return false
	}
	voters, pair := 0, 0
	for _, m := range g.Members() {
		if !m.Voter {
			continue
		}
		voters++
		if m.ID == g.id || to(m) {
			pair++
		}
	}
	if pair != 2 || voters > g.early.mostVoters {
		return false
	}
	g.early.vouched.learn(term, index)
	return true
}

// LearnSynced tells a follower that the leader of a term has vouched for an entry. HurryApply applies it, once it is in the log.
func (g *Group) LearnSynced(term, index uint64) { g.in.synced.learn(term, index) }

// commitSynced has a message commit the entry that its leader has vouched for, if the message reaches that far. Raft
// uses the index only if it accepts the message in that term, and has stored its entries.
func (f *inbound) commitSynced(q *raft.AppendEntriesRequest) {
	if index := f.committableEarly(); index > q.LeaderCommitIndex {
		q.LeaderCommitIndex, f.last.early = index, index
	}
}

// committableEarly returns the entry that the leader has vouched for, if Raft was given it, and otherwise 0. An earlier
// entry will not do in its place: one of an older term can still be replaced, even if a majority has it.
func (f *inbound) committableEarly() uint64 {
	index := f.synced.in(f.last.request.Term)
	if index > f.last.end || index <= f.last.committed || f.backlog.full(f.last.committed) {
		return 0
	}
	return index
}
