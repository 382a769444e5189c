package node

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/trivetdb/trivet/node/server"
	"github.com/trivetdb/trivet/node/store"
)

// An adminRequest asks the leader to change the cluster.
type adminRequest struct {
	Do   string // remove, promote or transfer
	Name string
	Sure bool // the consequences are meant
}

// Remove implements server.Backend.
func (n *Node) Remove(ctx context.Context, name string, sure bool) error {
	return n.ask(ctx, adminRequest{"remove", name, sure})
}

// Promote implements server.Backend.
func (n *Node) Promote(ctx context.Context, name string) error {
	return n.ask(ctx, adminRequest{Do: "promote", Name: name})
}

// Transfer implements server.Backend.
func (n *Node) Transfer(ctx context.Context, name string) error {
	return n.ask(ctx, adminRequest{Do: "transfer", Name: name})
}

// changeTime is how long a change may take on the leader. The node that asked waits a little
// longer.
const changeTime = 8 * time.Second

// errNotLeader tells the asking node to find the leader and ask again. It is compared as
// text, since that is all that arrives of another node's error.
const errNotLeader = "this node does not lead"

// ask has the leader carry out a request. It asks again where the leader changes meanwhile.
func (n *Node) ask(ctx context.Context, q adminRequest) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	for {
		to, _, err := n.leaders.Wait(ctx)
		if err != nil {
			return server.ErrNoLeader
		}
		if to.ID == n.id {
			_, err = n.administer(q)
		} else {
			_, err = callJSON[struct{}](ctx, n, to.Addr, callAdmin, q)
		}
		if err == nil || err.Error() != errNotLeader {
			return err
		}
		if err := pause(ctx, 20*time.Millisecond); err != nil {
			return err
		}
	}
}

// administer answers an adminRequest. It runs on any node that somebody takes for the leader;
// one that does not lead answers errNotLeader.
func (n *Node) administer(q adminRequest) (struct{}, error) {
	err := errors.New(errNotLeader)
	if n.raft.State() == raft.Leader {
		err = n.change(q)
	}
	if errors.Is(err, raft.ErrNotLeader) { // it stepped down meanwhile
		err = errors.New(errNotLeader)
	}
	return struct{}{}, err
}

// change carries out a request on the leader. It returns once the change is committed or, for
// a transfer, once another node leads.
func (n *Node) change(q adminRequest) error {
	ctx, cancel := context.WithTimeout(context.Background(), changeTime)
	defer cancel()
	if q.Do == "transfer" && q.Name == "" {
		return n.transferLeadership(ctx, "")
	}
	s, err := n.find(q.Name)
	if err != nil {
		return err
	}
	switch q.Do {
	case "transfer":
		if s.ID == n.id {
			return nil
		}
		return n.transferLeadership(ctx, s.ID)
	case "promote":
		return promoter{n.raft, n}.AddVoter(s.ID, s.Address, 0, 0).Error()
	case "remove":
		return n.remove(ctx, s, q.Sure)
	}
	return fmt.Errorf("unknown request %q", q.Do)
}

// find returns a member by the node's name or by its full raft ID.
func (n *Node) find(name string) (raft.Server, error) {
	for _, s := range n.servers() {
		if own, _, _ := store.ParseRaftID(s.ID); own == name || string(s.ID) == name {
			return s, nil
		}
	}
	return raft.Server{}, fmt.Errorf("no member is called %q", name)
}

// remove takes a member out. It refuses where too few of the voters left would answer, or
// where the removal has consequences that the operator has not confirmed. A leader that is
// to go transfers the leadership first, and its successor removes it.
func (n *Node) remove(ctx context.Context, target raft.Server, sure bool) error {
	voters, alive := 0, 0
	for _, m := range n.Members(ctx) {
		if m.Voter && m.ID != string(target.ID) {
			voters++
			if m.Alive {
				alive++
			}
		}
	}
	if alive < voters/2+1 {
		return fmt.Errorf("only %d of the %d voters left would answer, too few for a quorum", alive, voters)
	}
	if follows := n.consequences(target, voters); follows != "" && !sure {
		return errors.New(server.NotSure + follows)
	}
	if target.ID == n.id {
		if err := n.transferLeadership(ctx, ""); err != nil {
			return err
		}
		return errors.New(errNotLeader)
	}
	n.cfg.Log.Warn("an operator removes a member", "peer", target.ID, "voters_left", voters)
	index, err := n.drop(target.ID)
	if err != nil {
		return err
	}
	n.tellRemoval(ctx, target, removal{target.ID, index})
	return nil
}

// consequences says what an operator might not expect of a removal that leaves so many
// voters; "" for nothing.
func (n *Node) consequences(target raft.Server, left int) string {
	name, _, _ := store.ParseRaftID(target.ID)
	var all []string
	if target.ID == n.id {
		all = append(all, fmt.Sprintf("%s is the leader: it hands over first, and writes wait meanwhile", name))
	}
	switch {
	case target.Suffrage != raft.Voter || left > 2:
	case left == 2:
		all = append(all, "two voters stay: from then on, when either of them fails, no write is accepted until it is back")
	default:
		all = append(all, "one voter stays: from then on its disk holds the only copy of all data, and when it fails nothing works until it is back")
	}
	return strings.Join(all, "; ")
}

// A removal says that an operator removed a node. The log entry does not say who removed it,
// and raft may stop on that node before it has the entry. So the leader tells the node
// itself, and all others, which the node asks to be let in again if it missed the message.
type removal struct {
	ID    raft.ServerID
	Index uint64 // of the log entry; 0 from an older node
}

// tellRemoval tells all nodes that answer.
func (n *Node) tellRemoval(ctx context.Context, target raft.Server, q removal) {
	n.membership.removals.note(q)
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	var wait sync.WaitGroup
	for _, s := range append(n.servers(), target) {
		if s.ID == n.id {
			continue
		}
		wait.Go(func() {
			_, err := callJSON[struct{}](ctx, n, s.Address, callRemoved, q)
			if err != nil && s.ID == target.ID {
				n.cfg.Log.Info("the removed node does not answer; if it still runs, it learns of this from any other node", "peer", s.ID, "err", err)
			}
		})
	}
	wait.Wait()
}

// wasRemoved answers another node that tells of a removal.
func (n *Node) wasRemoved(q removal) (struct{}, error) {
	if q.ID != n.id {
		n.membership.removals.note(q)
		return struct{}{}, nil
	}
	if !n.membership.joined.Load() {
		return struct{}{}, fmt.Errorf("this is %s, which started after that", n.id)
	}
	n.retire()
	return struct{}{}, nil
}

// retire has the node serve nobody, since an operator removed it and its data are out of
// date. It stays out of the cluster until it is started again.
func (n *Node) retire() {
	if n.membership.removed.Swap(true) {
		return
	}
	n.cfg.Log.Warn("an operator removed this node from the cluster; it closes its clients and serves none until it is started again, which has it join again")
	n.front.Dismiss()
}

// removals remembers which nodes operators removed since this process started, by the index
// of the last log entry that did it. It is not durable: a node that was away while all others
// restarted joins again.
type removals struct {
	mu   sync.Mutex
	last map[raft.ServerID]uint64
}

func (r *removals) note(q removal) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.last == nil {
		r.last = map[raft.ServerID]uint64{}
	}
	r.last[q.ID] = max(r.last[q.ID], q.Index)
}

// since reports whether a node was removed after an index at which it knows that it was a
// member. 0 means that it knows of none: it has not caught up since its start.
func (r *removals) since(id raft.ServerID, member uint64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return member > 0 && r.last[id] > member
}
