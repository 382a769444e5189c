package membership

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/internal/consensus"
	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/task"
)

// An adminRequest asks the leader to change the cluster.
type adminRequest struct {
	Do   string // remove, promote or transfer
	Name string
	Sure bool // the operator has confirmed the consequences
}

// Remove has the leader remove a member; see backend.Operator.
func (m *Membership) Remove(ctx context.Context, name string, sure bool) error {
	return m.request(ctx, adminRequest{"remove", name, sure})
}

// Promote has the leader give a member a vote.
func (m *Membership) Promote(ctx context.Context, name string) error {
	return m.request(ctx, adminRequest{Do: "promote", Name: name})
}

// Transfer has the leader hand over to a member or, for "", to the best one.
func (m *Membership) Transfer(ctx context.Context, name string) error {
	return m.request(ctx, adminRequest{Do: "transfer", Name: name})
}

// changeTimeout is how long a change may take on the leader. The node that asks waits a little longer.
const changeTimeout = 8 * time.Second

// slowMemberTimeout is how long a change waits for members that are slow to answer. It leaves time
// for the change itself.
const slowMemberTimeout = changeTimeout / 2

// errNotLeader tells the caller to find the leader and ask again. Only its text crosses the network.
var errNotLeader = errors.New("this node does not lead")

// request has the leader carry out a request, and asks again if the leader changes meanwhile.
func (m *Membership) request(ctx context.Context, q adminRequest) error {
	ctx, cancel := context.WithTimeout(ctx, changeTimeout+2*time.Second)
	defer cancel()
	for {
		to, _, err := m.cfg.Group.Leaders().Wait(ctx)
		if err != nil {
			return backend.ErrNoLeader
		}
		if string(to.ID) == m.cfg.Self.ID {
			_, err = m.serveAdmin(q)
		} else {
			_, err = peer.CallJSON[struct{}](ctx, m.cfg.Call, string(to.Addr), peer.CallAdmin, q)
		}
		if err == nil || err.Error() != errNotLeader.Error() {
			return err
		}
		if err := task.Sleep(ctx, 20*time.Millisecond); err != nil {
			return err
		}
	}
}

// serveAdmin answers an adminRequest, on any node that somebody takes for the leader.
func (m *Membership) serveAdmin(q adminRequest) (struct{}, error) {
	if !m.cfg.Group.Leads() {
		return struct{}{}, errNotLeader
	}
	err := m.change(q)
	if errors.Is(err, consensus.ErrNotLeader) { // it has stepped down meanwhile
		err = errNotLeader
	}
	return struct{}{}, err
}

// change carries out a request on the leader. It returns once the change is committed or, for a
// transfer, once this node no longer leads.
func (m *Membership) change(q adminRequest) error {
	ctx, cancel := context.WithTimeout(context.Background(), changeTimeout)
	defer cancel()
	for end := time.Now().Add(slowMemberTimeout); ; {
		began := time.Now()
		err := m.tryChange(ctx, q)
		// A member that refuses the connection is down. One that times out may only be busy.
		slow := errors.As(err, new(peer.UnansweredError)) && time.Since(began) >= peer.StatusTimeout
		if !slow || time.Now().After(end) {
			return err
		}
	}
}

func (m *Membership) tryChange(ctx context.Context, q adminRequest) error {
	if q.Do == "transfer" && q.Name == "" {
		return m.cfg.Group.Transfer(ctx, "")
	}
	target, err := m.Find(q.Name)
	if err != nil {
		return err
	}
	switch q.Do {
	case "transfer":
		if target.ID == m.cfg.Self.ID {
			return nil
		}
		return m.cfg.Group.Transfer(ctx, target.ID)
	case "promote":
		return m.cfg.Group.Promote(target.ID)
	case "remove":
		return m.remove(ctx, target, q.Sure)
	}
	return fmt.Errorf("unknown request %q", q.Do)
}

// Find returns a member by its name or its full ID.
func (m *Membership) Find(name string) (peer.Member, error) {
	for _, member := range m.cfg.Group.Members() {
		if member.Name == name || member.ID == name {
			return member, nil
		}
	}
	return peer.Member{}, fmt.Errorf("no member is called %q", name)
}
