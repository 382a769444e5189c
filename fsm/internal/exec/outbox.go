package exec

import (
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/fsm/internal/quota"
	"github.com/trivetdb/trivet/fsm/internal/replication"
)

// An Outbox is the output of entries that the node has not taken yet. It is not replicated.
type Outbox struct {
	Messages     []notify.Message // published
	Signals      []Signal
	Notices      []Notice             // for this node's waiters
	Touched      []Signal             // keys that changed
	TouchedBytes int                  // of their names
	Calls        Calls                // by scripts of the node's clients
	Refused      []Refused            // calls that scripts' users were denied
	Deleted      []string             // deleted users
	Actions      []Action             // for the node's log
	Panics       []Panic              // of commands
	Flows        []Flow               // how queues grew and shrank
	Recorder     replication.Recorder // for the feed
}

// observers say what the node wants in the outbox, and collect what a rollback must not take back.
type observers struct {
	Self        Origin                            // the node whose scripts' calls are counted, and whose waiters get notices
	Listens     bool                              // collect signals
	Tracks      bool                              // collect changed keys
	Flowing     bool                              // collect flows
	Watcher     Watcher                           // may be nil
	Displaced   func()                            // see fsm.State.OnDisplacement; may be nil
	ReadsWanted func(fingerprint uint64) bool     // which reads to list among the changed keys; may be nil
	WriterOf    func(seq uint64, group int) int64 // see fsm.State.TrackWriters; may be nil
	OverLimit   quota.Recent                      // see fsm.State.OverLimit
}

// A Panic is a bug of trivet that ended a command without effect.
type Panic struct{ Command, Value, Stack string }

// A Refused is a call that a script's user was denied, for ACL LOG. It is not replicated.
type Refused struct {
	acl.Refusal
	Origin uint64 // the node whose client ran the script
}

// maxRefusals bounds how many denied calls are recorded per entry.
const maxRefusals = 128

// Refuse records a denied call. Reads run concurrently and record nothing.
func (tx *Tx) Refuse(r acl.Refusal) {
	if tx.Write && len(tx.st.Refused) < maxRefusals {
		tx.st.Refused = append(tx.st.Refused, Refused{r, tx.Origin.ID})
	}
}
