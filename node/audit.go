package node

import (
	"cmp"
	"context"
	"time"

	"github.com/trivetdb/trivet/node/internal/membership"
	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/replica"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/node/server"
)

// audited presents the node's parts to its auditor, as an audit.Cluster and an audit.Replica. The
// replica and the membership are opened after the auditor, and set before it runs.
type audited struct {
	*replica.Replica
	membership *membership.Membership
	id         string
	call       peer.Client
	front      *server.Server
	restart    func(why error)
}

func (a *audited) Members() []peer.Member { return a.Group().Members() }

func (a *audited) Leader() string {
	leader, _ := a.Group().Leaders().Current()
	return string(leader.ID)
}

func (a *audited) Rival(ctx context.Context) string { return a.membership.Rival(ctx) }

func (a *audited) Call(ctx context.Context, to peer.Member, request []byte) ([]byte, error) {
	return a.call(ctx, to.Addr, append([]byte{peer.CallAudit}, request...))
}

// Lead asks until it succeeds, because a transfer returns when the old leader has stepped down, and
// another node may win that election.
func (a *audited) Lead(ctx context.Context) error {
	for a.Leader() != a.id {
		err := a.membership.Transfer(ctx, a.id)
		if stopped := task.Sleep(ctx, 50*time.Millisecond); stopped != nil {
			return cmp.Or(err, stopped)
		}
	}
	return nil
}

func (a *audited) Yield(ctx context.Context) error { return a.Group().Transfer(ctx, "") }

func (a *audited) Remove(ctx context.Context, id string) error { return a.membership.Release(ctx, id) }

func (a *audited) Quarantine(on bool) { a.front.Quarantine(on) }

// Restart leaves a node that an operator has removed out of the cluster. It discards its data when
// the operator starts it again.
func (a *audited) Restart(why error) {
	if !a.membership.Removed() {
		a.restart(why)
	}
}
