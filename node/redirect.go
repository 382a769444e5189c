package node

import (
	"context"

	"github.com/trivetdb/trivet/node/internal/consensus"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/node/server"
)

// A redirector points clients to the new leader after a change.
type redirector struct {
	status    *reporter
	group     *consensus.Group
	front     *server.Server
	redirects bool // followers answer writes with MOVED
}

func (r *redirector) start(tasks *task.Group) {
	tasks.Go(r.announce)
	if r.redirects {
		tasks.Go(r.rediscover)
	}
}

// announce tells subscribers of each new leader, as a Sentinel would.
func (r *redirector) announce(ctx context.Context) {
	var last server.Member
	for ctx.Err() == nil {
		_, reign := r.group.Leaders().Current()
		leader, err := r.status.leader(ctx)
		if err != nil {
			continue
		}
		if last.ID != "" && leader.ID != last.ID {
			r.front.SwitchMaster(last, leader)
		}
		last = leader
		task.Wait(ctx, reign.Done())
	}
}

// rediscover has clients look for the leader again whenever this node ceases to be it.
func (r *redirector) rediscover(ctx context.Context) {
	r.group.WhileLeading(ctx, func(term context.Context) {
		if <-term.Done(); ctx.Err() == nil {
			r.front.Rediscover()
		}
	})
}
