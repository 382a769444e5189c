package peer

import (
	"time"

	"github.com/trivetdb/trivet/node/internal/backend"
)

// A Member is a node in the cluster's configuration.
type Member struct {
	ID     string // Raft's ID. A node that loses its disk gets a new one.
	Addr   string // for other nodes, as host:port
	Voter  bool
	Name   string // the part of ID that the operator chose
	Origin uint64 // the rest of ID, which identifies the node's batches
}

// CountVoters returns how many of the members have a vote, and how many of those pass a test.
func CountVoters(members []Member, test func(Member) bool) (voters, passed int) {
	for _, m := range members {
		if m.Voter {
			voters++
			if test(m) {
				passed++
			}
		}
	}
	return voters, passed
}

// A Status is what a node says about itself to another, as JSON.
type Status struct {
	backend.Member
	Skipped   []uint64 // indexes of the entries that its state leaves out
	Applying  bool     // it is applying an entry now
	Delayed   bool     // a long entry, there or on a node that it depends on, holds up its clients
	LastIndex uint64   // of its log
	LastTerm  uint64
	Contact   int64         // milliseconds since it heard from its leader; -1 for never
	Sync      time.Duration // how long a sync of its log takes, on average
	Busy      time.Duration // how long the current write to its log has taken so far
	Short     bool          // from the leader: too few voters have disk space
	Waits     time.Duration // its current heartbeat timeout
	Memory    int64         // bytes that its process may use; 0 if it does not say
	DiskLimit int64         // see replica.Replica.DiskLimit
	Watching  string        // ID of the leader that it has an open connection to, if any
}
