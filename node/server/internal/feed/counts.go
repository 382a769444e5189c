package feed

import (
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/node/internal/pressure"
	"github.com/trivetdb/trivet/node/server/internal/client"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/node/server/internal/pubsub"
)

// counts exchanges the numbers of subscribers with the other nodes.
type counts struct {
	own    *pubsub.Announcer
	await  func() // own.Await, made once
	others pubsub.Remote
}

// NewInCluster is New for a service whose replies to PUBLISH count the subscribers of other nodes, too.
func NewInCluster(clients *client.Registry, views *pressure.Views, users func() *acl.Users, peers pubsub.Peers) *Service {
	f := New(clients, views, users)
	own := pubsub.NewAnnouncer(clients.Ctx, &f.Hub, peers)
	f.counts = &counts{own: own, await: own.Await}
	return f
}

// Receivers is the reply to PUBLISH or SPUBLISH. It asks no other node.
func (f *Service) Receivers(r *command.Row, args [][]byte) int64 {
	shard, channel := len(r.Row.Keys.Of(len(args))) > 0, string(args[1])
	n := f.Hub.Receivers(shard, channel)
	if f.counts != nil {
		n += f.counts.others.Receivers(shard, channel)
	}
	return n
}

// ReceiveCounts answers pubsub.Peers.Call of another node. Only a service from NewInCluster has it.
func (f *Service) ReceiveCounts(update []byte) ([]byte, error) {
	answer, began, err := f.counts.others.Receive(update)
	if began { // that node may have just started, and know nothing
		f.counts.own.Refresh()
	}
	return answer, err
}

// RefreshCounts must be called every pubsub.RefreshEvery, if the service is from NewInCluster.
func (f *Service) RefreshCounts() {
	f.counts.own.Refresh()
	f.counts.others.Expire()
}

// AwaitCounts waits a short time until the other nodes know this node's subscribers.
func (f *Service) AwaitCounts() {
	if f.counts != nil {
		f.counts.await()
	}
}

// confirmLater keeps the next confirmation back until the other nodes know of the change. So a PUBLISH
// anywhere that follows it has the right count.
func (c *Client) confirmLater() {
	if c.all.counts != nil {
		c.conn.Out.Postpone(c.all.counts.await)
	}
}
