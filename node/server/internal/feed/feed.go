// Package feed has what is pushed to clients without a request: published messages, invalidations of tracked keys,
// and the lines of MONITOR.
//
// A [Service] is shared by a server's sessions, and each of them has a [Client].
package feed

import (
	"maps"

	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/node/internal/pressure"
	"github.com/trivetdb/trivet/node/server/internal/client"
	"github.com/trivetdb/trivet/node/server/internal/pubsub"
	"github.com/trivetdb/trivet/node/server/internal/tracking"
	"github.com/trivetdb/trivet/resp"
)

// A Service knows who on this node is told of what. Any goroutine may call its methods.
type Service struct {
	Hub     pubsub.Hub
	Tracked tracking.Table

	counts   *counts // nil if only this node's subscribers count
	monitors monitors
	clients  *client.Registry
	views    *pressure.Views
	confined confinement
}

// New returns a service for the clients of a registry. Users returns the present ones.
func New(clients *client.Registry, views *pressure.Views, users func() *acl.Users) *Service {
	f := &Service{clients: clients, views: views, confined: confinement{users}}
	f.Hub.Withholds = f.confined.withholds
	return f
}

// A Session sends replies ahead of a command's own.
type Session interface{ Say(resp.Value) }

// A Client is what one client is told of. Only its session may use it.
type Client struct {
	Tracking tracking.Client
	Monitor  bool

	subs    subscriptions
	all     *Service
	conn    *client.Conn
	session Session
}

// NewClient returns one that gets nothing yet. It must Leave in the end.
func NewClient(all *Service, conn *client.Conn, session Session) Client {
	return Client{all: all, conn: conn, session: session}
}

// Subscribes reports whether there are subscriptions.
func (c *Client) Subscribes() bool {
	return c.subs.count(pubsub.Channel)+c.subs.count(pubsub.ShardChannel) > 0
}

// SubscriberMode reports whether the client may only change its subscriptions: RESP2 cannot tell
// a message from a reply.
func (c *Client) SubscriberMode() bool { return c.conn.Who.Dialect != resp.RESP3 && c.Subscribes() }

// Fed reports whether the client gets messages or invalidations.
func (c *Client) Fed() bool { return c.Tracking.On || c.Subscribes() }

// Bytes returns about how much memory the subscriptions take.
func (c *Client) Bytes() int { return c.subs.bytes }

// Leave ends all that the client gets.
func (c *Client) Leave() {
	if c.Monitor {
		c.Monitor = false
		c.all.monitors.remove(c.conn)
	}
	c.all.Tracked.Stop(&c.Tracking)
	for k, names := range c.subs.names {
		if len(names) > 0 { // most clients have none, and need not wait for the hub
			c.all.Hub.UnsubscribeAll(pubsub.Kind(k), maps.Keys(names), c.conn)
		}
	}
	c.subs = subscriptions{}
}

// UpdateGauges shows others what the client gets.
func (c *Client) UpdateGauges() {
	g, names, t := &c.conn.Gauges, &c.subs.names, &c.Tracking
	g.Sub.Store(int64(len(names[pubsub.Channel])))
	g.PSub.Store(int64(len(names[pubsub.Pattern])))
	g.SSub.Store(int64(len(names[pubsub.ShardChannel])))
	g.Monitor.Store(c.Monitor)
	g.Tracks.Store(t.On)
	g.Broadcasts.Store(t.Broadcast)
	redirect := int64(-1)
	if t.On {
		redirect = t.Redirect
	}
	g.Redirect.Store(redirect)
}

// A Func carries out a command.
type Func = func(c *Client, args [][]byte) resp.Value

// Commands returns those that change or show what a client gets. PUBLISH and SPUBLISH are not here: they go
// through the log, and each node delivers to its own subscribers; see Deliver.
func Commands() map[string]Func {
	return map[string]Func{
		"CLIENT|CACHING":      clientCaching,
		"CLIENT|GETREDIR":     clientGetRedir,
		"CLIENT|TRACKING":     clientTracking,
		"CLIENT|TRACKINGINFO": clientTrackingInfo,
		"MONITOR":             monitor,
		"SUBSCRIBE":           subscribe(pubsub.Channel, "subscribe"),
		"PSUBSCRIBE":          subscribe(pubsub.Pattern, "psubscribe"),
		"SSUBSCRIBE":          subscribe(pubsub.ShardChannel, "ssubscribe"),
		"UNSUBSCRIBE":         unsubscribe(pubsub.Channel, "unsubscribe"),
		"PUNSUBSCRIBE":        unsubscribe(pubsub.Pattern, "punsubscribe"),
		"SUNSUBSCRIBE":        unsubscribe(pubsub.ShardChannel, "sunsubscribe"),
	}
}

// Queries returns the subcommands of PUBSUB, which are about the subscribers of all nodes.
func Queries(f *Service) map[string]client.Func {
	return map[string]client.Func{
		"PUBSUB|CHANNELS":      f.confined.ownChannels(client.Everywhere(f.listChannels(pubsub.Channel), client.Union)),
		"PUBSUB|NUMPAT":        client.Everywhere(f.listPatterns, count),
		"PUBSUB|NUMSUB":        f.confined.ownCounts(client.Everywhere(f.numSub(pubsub.Channel), client.Sum)),
		"PUBSUB|SHARDCHANNELS": f.confined.ownChannels(client.Everywhere(f.listChannels(pubsub.ShardChannel), client.Union)),
		"PUBSUB|SHARDNUMSUB":   f.confined.ownCounts(client.Everywhere(f.numSub(pubsub.ShardChannel), client.Sum)),
	}
}
