package membership

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/internal/peer"
)

// remove takes a member out, on the leader. It refuses if too few of the remaining voters answer,
// or if the operator has not confirmed the consequences. A leader that is to go transfers the
// leadership first, and its successor removes it.
func (m *Membership) remove(ctx context.Context, target peer.Member, sure bool) error {
	voters, err := m.quorumWithout(ctx, target.ID)
	if err != nil {
		return err
	}
	self := m.cfg.Self.ID
	if follows := consequences(target, target.ID == self, voters); follows != "" && !sure {
		return errors.New(spec.ErrorID("removal-unconfirmed").Text(follows))
	}
	if target.ID == self {
		if err := m.cfg.Group.Transfer(ctx, ""); err != nil {
			return err
		}
		return errNotLeader
	}
	m.cfg.Log.Warn("removing a member at an operator's request", "peer", target.ID, "voters_left", voters)
	index, err := m.cfg.Group.Remove(target.ID)
	if err != nil {
		return err
	}
	m.announce(ctx, target, removal{target.ID, index})
	return nil
}

// Release removes a member that is about to discard its data and join again, on the leader. It
// commits a configuration even if the node is no member, since an earlier removal may be uncommitted.
func (m *Membership) Release(ctx context.Context, id string) error {
	if _, err := m.quorumWithout(ctx, id); err != nil {
		return err
	}
	_, err := m.cfg.Group.Remove(id)
	return err
}

// quorumWithout returns how many voters a removal leaves, or an error if too few of them answer.
func (m *Membership) quorumWithout(ctx context.Context, id string) (voters int, err error) {
	members := m.cfg.Group.Members()
	answers := m.cfg.Peers.Survey(ctx, members)
	left := slices.DeleteFunc(slices.Clone(members), func(member peer.Member) bool { return member.ID == id })
	voters, alive := peer.CountVoters(left, func(member peer.Member) bool {
		_, ok := answers[member.ID]
		return ok || member.ID == m.cfg.Self.ID
	})
	if alive < voters/2+1 {
		return 0, peer.UnansweredError(fmt.Sprintf("only %d of the %d voters left would answer, too few for a quorum", alive, voters))
	}
	return voters, nil
}

// consequences says what an operator might not expect of a removal that leaves so many voters, or
// returns "".
func consequences(target peer.Member, leads bool, left int) string {
	var all []string
	if leads {
		all = append(all, fmt.Sprintf("%s is the leader: it hands over first, and writes wait meanwhile", target.Name))
	}
	switch {
	case !target.Voter || left > 2:
	case left == 2:
		all = append(all, "two voters will remain: if either of them fails, no write is accepted until it is back")
	default:
		all = append(all, "one voter will remain: its disk will hold the only copy of the data, and if it fails nothing works until it is back")
	}
	return strings.Join(all, "; ")
}

// A removal says that an operator has removed a node. The log entry does not say who removed it,
// and the node may never get that entry. So the leader tells the node itself, and all others, which
// the node will ask to admit it again if it missed the message.
type removal struct {
	ID    string
	Index uint64 // of the log entry; 0 from an older version
}

// announce tells all nodes that answer about a removal.
func (m *Membership) announce(ctx context.Context, target peer.Member, q removal) {
	m.removals.record(q)
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	peer.ForOthers(m.cfg.Self.ID, append(slices.Clone(m.cfg.Group.Members()), target), func(to peer.Member) {
		_, err := peer.CallJSON[struct{}](ctx, m.cfg.Call, to.Addr, peer.CallRemoved, q)
		if err != nil && to.ID == target.ID {
			m.cfg.Log.Info("the removed node does not answer; if it still runs, it learns of this from any other node", "peer", to.ID, "err", err)
		}
	})
}

func (m *Membership) serveRemoval(q removal) (struct{}, error) {
	switch {
	case q.ID != m.cfg.Self.ID:
		m.removals.record(q)
	case !m.Joined():
		return struct{}{}, fmt.Errorf("%s has restarted since it was removed", q.ID)
	default:
		m.decommission()
	}
	return struct{}{}, nil
}

// decommission has the node serve nobody, since its data are out of date. It stays out of the
// cluster until it is restarted.
func (m *Membership) decommission() {
	if m.removed.Swap(true) {
		return
	}
	m.cfg.Log.Warn("an operator removed this node from the cluster; it serves no clients until it is restarted and rejoins")
	m.cfg.Decommission()
}

// removals remembers which nodes operators have removed since this process started. It is not
// durable: a node that was away while all others restarted joins again.
type removals struct {
	mu   sync.Mutex
	last map[string]uint64 // the index of each node's last removal
}

func (r *removals) record(q removal) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.last == nil {
		r.last = map[string]uint64{}
	}
	r.last[q.ID] = max(r.last[q.ID], q.Index)
}

// after reports whether a node was removed after an index at which it knows that it was a member.
// 0 means that it knows of none.
func (r *removals) after(id string, known uint64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return known > 0 && r.last[id] > known
}
