package node

import (
	"context"

	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/node/server"
)

// subscriberPeers lets the server tell the other members how many subscribers it has.
func subscriberPeers(l *links) *server.Peers {
	return &server.Peers{
		Self: l.id,
		Addrs: func() (addrs []string) {
			for _, m := range l.members() {
				if m.ID != l.id {
					addrs = append(addrs, m.Addr)
				}
			}
			return addrs
		},
		Call: func(ctx context.Context, addr string, update []byte) ([]byte, error) {
			return l.call(ctx, addr, append([]byte{peer.CallSubscribers}, update...))
		},
	}
}

// countSubscribers starts the exchange. It must come before the peer port is served.
func countSubscribers(tasks *task.Group, l *links, front *server.Server) {
	l.router.Handle(peer.CallSubscribers, func(_ context.Context, update []byte) ([]byte, error) { return front.ReceiveCounts(update) })
	front.RefreshCounts() // the others then send theirs at once
	tasks.Every(server.RefreshCountsEvery, func(context.Context) { front.RefreshCounts() })
}
