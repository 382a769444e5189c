package consensus

import (
	"context"
	"time"

	"github.com/hashicorp/raft"

	"github.com/trivetdb/trivet/node/internal/task"
)

// pauseGrace is how long a leader's process may pause without losing its place. If it does not
// wake up, the election is over before Timing.Hold refuses a client.
const pauseGrace = time.Second

// A contact is the last message from a leader.
type contact struct {
	from raft.RPCHeader
	term uint64
	at   time.Time
}

// excusePauses keeps this node from campaigning while the leader's process pauses, for garbage
// collection or for lack of CPU. Its kernel still accepts connections then, which a lost machine
// and a dead process do not. So those are replaced as quickly as without a grace period.
func (g *Group) excusePauses(ctx context.Context) {
	for wait := time.Duration(0); task.Sleep(ctx, wait) == nil; {
		timeout, last := g.timeouts.now(), g.in.contact.Load()
		if wait = timeout / 2; last == nil {
			continue
		}
		switch silent := time.Since(last.at); {
		case silent < timeout/2:
			wait -= silent
		case silent < pauseGrace && last.term == g.Term():
			wait = timeout / 4
			g.standIn(ctx, last, timeout/2)
		}
	}
}

// standIn gives Raft a heartbeat in the name of a silent leader, if its port is open.
func (g *Group) standIn(ctx context.Context, leader *contact, limit time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	if g.cfg.Mux.Probe(ctx, string(leader.from.Addr)) == nil {
		q := &raft.AppendEntriesRequest{RPCHeader: leader.from, Term: leader.term}
		g.in.heartbeats.receive(raft.RPC{Command: q, RespChan: make(chan raft.RPCResponse, 1)}, q)
	}
}
