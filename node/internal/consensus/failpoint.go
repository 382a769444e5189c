//go:build failpoint

package consensus

import (
	"math"
	"os"
)

// Failpoints break a promise each, to show that tests notice. TRIVET_FAILPOINT names one.
var Failpoints = map[string]func(*Group){
	// Heartbeats take Raft's fast path, beside its main loop.
	"heartbeat-fast-path": func(g *Group) { g.in.heartbeats.useFastPath, g.terms.lenient = true, true },
	// Nodes wait for a leader only as long as configured, however busy they are.
	"fixed-timeouts": func(g *Group) { g.timeouts.most = 0 },
	// The leader and one follower count as a majority of any number of voters.
	"early-commit-minority": func(g *Group) { g.early.mostVoters = math.MaxInt },
	// The read index leaves out what followers have committed by themselves.
	"early-commit-unread": func(g *Group) { g.early.vouched.newest.Store(&commit{term: math.MaxUint64}) },
	// Raft hears of commits only with the next entry. Otherwise the write that the failpoint of
	// this name in package replica does not wait for is usually applied in time anyway.
	"own-writes": func(g *Group) {
		g.in.commits.newest.Store(&commit{term: math.MaxUint64})
		g.in.synced.newest.Store(&commit{term: math.MaxUint64})
	},
}

func (g *Group) failpoint() {
	if f := Failpoints[os.Getenv("TRIVET_FAILPOINT")]; f != nil {
		f(g)
	}
}
