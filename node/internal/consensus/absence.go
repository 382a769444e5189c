package consensus

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

const (
	// absentAfter is how long a member must have been silent before a failed message counts as
	// more than one broken connection.
	absentAfter = 200 * time.Millisecond
	absencePoll = 50 * time.Millisecond
)

// absences holds up replication to a member that is down, until it answers a heartbeat. Raft
// doubles its pause after each failure, up to 10 s, and nothing ends that pause. A restarted member
// would get no entries for that long, and could not take the place of another voter.
type absences struct {
	g *Group

	mu       sync.Mutex
	answered map[raft.ServerID]time.Time
}

// record notes that a member has answered a message, whether or not it accepted it.
func (a *absences) record(id raft.ServerID, sent time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if sent.After(a.answered[id]) {
		a.answered[id] = sent
	}
}

// await is called after a message has failed. It returns once the member answers, is removed, or
// the leadership in the message's term ends.
func (a *absences) await(id raft.ServerID, term uint64, sent time.Time) {
	for a.lastAnswer(id).Before(sent.Add(-absentAfter)) && a.g.leadsIn(term) {
		if _, ok := a.g.Member(string(id)); !ok {
			return
		}
		time.Sleep(absencePoll)
	}
}

// LastAnswer returns when this node, as a leader, sent the last message that a member has answered.
func (g *Group) LastAnswer(id string) time.Time { return g.out.absences.lastAnswer(raft.ServerID(id)) }

func (a *absences) lastAnswer(id raft.ServerID) time.Time {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.answered[id]
}
