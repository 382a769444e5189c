package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// A leader transfers the leadership without raft's LeadershipTransfer. In raft 1.8.0 that can
// block for ever where the leadership is lost meanwhile, on a channel that nobody reads any
// more. While it is "in progress" raft refuses all proposals, even when the node leads again.

const (
	// successorLag is how many entries the successor may lack when writes begin to wait
	// for it: as many as raft sends in a message.
	successorLag = 64
	// successorPoll is how often it is asked how much of the log it has.
	successorPoll = 5 * time.Millisecond
)

// A successor is a voter that the leadership may be transferred to.
type successor struct {
	raft.Server
	hello
}

// transferLeadership makes another voter the leader: the one given or, for "", the one that
// has most of the log. Writes wait meanwhile: for the entry in flight, and then for three
// heartbeat timeouts at most. Where the transfer fails they go on here, and the error says why.
func (n *Node) transferLeadership(ctx context.Context, to raft.ServerID) error {
	if !n.membership.transferring.TryLock() {
		return errors.New("the leadership is being handed over already")
	}
	defer n.membership.transferring.Unlock()
	term := n.raft.CurrentTerm()
	h, err := n.successor(ctx, to)
	if err != nil {
		return err
	}
	if err := n.awaitSuccessor(ctx, h, term, successorLag); err != nil {
		return err
	}
	// Other writes wait for the entry in flight anyway. On a slow disk, which is a reason to
	// hand over, it takes longer than a heartbeat timeout.
	inFlight, cancel := context.WithTimeout(ctx, max(sickTime, n.timeouts.now()))
	defer cancel()
	release, err := n.sequencer.hold(inFlight)
	if err != nil {
		return errors.New("an entry that is on its way into the log takes too long; try again")
	}
	defer release()
	held, cancel := context.WithTimeout(ctx, n.timeouts.now())
	defer cancel()
	if err := n.awaitSuccessor(held, h, term, 0); err != nil {
		return err
	}
	return n.yieldTo(ctx, h.Server, term)
}

// successor returns the voter that is to lead: the one given, or the one that has most of
// the log and, among equals, the fastest disk.
func (n *Node) successor(ctx context.Context, to raft.ServerID) (successor, error) {
	if n.raft.State() != raft.Leader {
		return successor{}, raft.ErrNotLeader
	}
	servers := n.servers()
	if i := slices.IndexFunc(servers, func(s raft.Server) bool { return s.ID == to }); i >= 0 && servers[i].Suffrage != raft.Voter {
		return successor{}, fmt.Errorf("%s has no vote yet, and cannot lead", to)
	}
	var mu sync.Mutex
	var asked sync.WaitGroup
	var successors []successor
	for _, s := range servers {
		if s.Suffrage != raft.Voter || s.ID == n.id || to != "" && s.ID != to {
			continue
		}
		asked.Go(func() {
			// A node whose disk hangs would lead no better.
			if h, err := n.hello(ctx, s.ID, s.Address); err == nil && h.ID == string(s.ID) && h.Busy < sickTime/3 {
				mu.Lock()
				defer mu.Unlock()
				successors = append(successors, successor{s, h})
			}
		})
	}
	asked.Wait()
	if len(successors) == 0 {
		return successor{}, fmt.Errorf("%s does not answer, and cannot lead", cmp.Or(string(to), "any other voter"))
	}
	return slices.MaxFunc(successors, func(a, b successor) int {
		if a.DiskFull != b.DiskFull {
			return int(truth(b.DiskFull)) - int(truth(a.DiskFull))
		}
		return cmp.Or(cmp.Compare(a.LastTerm, b.LastTerm), cmp.Compare(a.LastIndex, b.LastIndex), cmp.Compare(b.Sync, a.Sync))
	}), nil
}

// awaitSuccessor waits until the successor lacks no more than most entries of the log.
func (n *Node) awaitSuccessor(ctx context.Context, h successor, term, most uint64) error {
	for {
		if n.raft.State() != raft.Leader || n.raft.CurrentTerm() != term {
			return raft.ErrNotLeader
		}
		// Entries of earlier terms do not count: it may have to give them up.
		lacks := n.raft.LastIndex()
		if h.LastTerm == term {
			lacks -= min(lacks, h.LastIndex)
		}
		if lacks <= most {
			return nil
		}
		err := pause(ctx, successorPoll)
		if err == nil {
			h.hello, err = n.hello(ctx, h.Server.ID, h.Address)
		}
		if err != nil {
			return fmt.Errorf("%s lacks %d entries of the log and gets them too slowly to lead; try again when it has caught up", h.Server.ID, lacks)
		}
	}
}

// yieldTo has a voter campaign, and returns once this node leads no more. It does not hold
// back proposals; transferLeadership does.
func (n *Node) yieldTo(ctx context.Context, to raft.Server, term uint64) error {
	// The call cannot be cancelled. One that arrives late costs an election.
	sent := make(chan error, 1)
	go func() { sent <- n.sendTimeoutNow(to.ID, to.Address) }()
	end := time.NewTimer(2 * n.timeouts.now())
	defer end.Stop()
	look := time.NewTicker(successorPoll)
	defer look.Stop()
	for n.raft.State() == raft.Leader && n.raft.CurrentTerm() == term {
		select {
		case err := <-sent:
			if err != nil {
				return fmt.Errorf("%s cannot be asked to lead: %w", to.ID, err)
			}
		case <-look.C:
		case <-end.C:
			return fmt.Errorf("%s was asked to lead, and was not elected; this node leads on", to.ID)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// sendTimeoutNow has another voter campaign.
func (n *Node) sendTimeoutNow(id raft.ServerID, addr raft.ServerAddress) error {
	return n.trans.TimeoutNow(id, addr, n.timeoutNow(), &raft.TimeoutNowResponse{})
}

// timeoutNow is the message that has a voter campaign at once. The others vote for it although
// they have a leader. Otherwise raft's rules for votes hold.
func (n *Node) timeoutNow() *raft.TimeoutNowRequest {
	return &raft.TimeoutNowRequest{RPCHeader: raft.RPCHeader{
		ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(n.id),
		Addr: n.trans.EncodePeer(n.id, raft.ServerAddress(n.addresses.peer)),
	}}
}

// stepDown transfers the leadership if this node has it, and reports whether it did.
func (n *Node) stepDown(ctx context.Context) bool {
	for range 3 {
		if n.raft.State() != raft.Leader || ctx.Err() != nil || n.voters() < 2 {
			return false
		}
		err := n.transferLeadership(ctx, "")
		if err == nil {
			return true
		}
		n.cfg.Log.Warn("cannot hand the leadership over", "err", err)
		if pause(ctx, 50*time.Millisecond) != nil {
			return false
		}
	}
	return false
}
