package node

import (
	"context"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/lead"
	"github.com/trivetdb/trivet/node/server"
	"github.com/trivetdb/trivet/node/waiting"
)

// Ready implements server.Backend. A client that reads a stream always waits first: it
// counts at once, and learns of a wrong type or group that way.
func (n *Node) Ready(db int, w fsm.Wait) bool {
	return w.Kind == fsm.WaitStream || w.Kind == fsm.WaitGroup || n.machine.dispatcher.Ready(db, w)
}

// Queue implements server.Backend. Streams are read without taking anything, so XREAD waits
// for this node's own state. All others wait at the leader, which decides who is next.
func (n *Node) Queue(db int, w fsm.Wait, wake func(wrongType bool)) server.Place {
	if w.Kind == fsm.WaitStream {
		return n.machine.streams.Add(db, w, wake)
	}
	place := n.waiters.Add(db, w, wake)
	if !w.Claims {
		return place
	}
	return waiting.Claim(place, func() (ms int64) {
		n.machine.view(func(s *fsm.State) { ms = s.Claimable(db, &w, n.clock.local()) })
		return ms
	})
}

// defaultTakeTime is how long a client waits at most for others to take what it has pushed.
const defaultTakeTime = 50 * time.Millisecond

// Taken implements server.Backend. A client that pushes and then reads its key would
// otherwise still see what a waiting client is about to pop. In Redis the waiting client has
// it before the next command runs.
func (n *Node) Taken(ctx context.Context, db int, key []byte) {
	to, _ := n.leaders.Current()
	if to == (lead.Leader{}) || to.ID == n.id && n.machine.dispatcher.Len() == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, n.cfg.takeTime)
	defer cancel()
	if to.ID == n.id {
		n.machine.dispatcher.WaitTaken(ctx, db, string(key))
		return
	}
	// Where it gets no answer, the client finds what the others have not taken yet.
	_, _ = n.mux.Link(string(to.Addr)).Call(ctx, append([]byte{callTaken, byte(db)}, key...))
}
