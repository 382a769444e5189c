package feed

import (
	"maps"
	"slices"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/node/server/internal/client"
	"github.com/trivetdb/trivet/node/server/internal/pubsub"
	"github.com/trivetdb/trivet/node/server/internal/reply"
	"github.com/trivetdb/trivet/resp"
)

// subscriptions are a session's own list of them.
type subscriptions struct {
	names [pubsub.Kinds]map[string]bool
	bytes int // about what the names take
}

// nameBytes is about what the name of a subscription takes besides its text.
const nameBytes = 160

// SubscriptionBytes returns about how much memory the subscriptions of a command take.
func SubscriptionBytes(args [][]byte) (bytes int) {
	for _, name := range args[1:] {
		bytes += len(name) + nameBytes
	}
	return bytes
}

func (subs *subscriptions) add(k pubsub.Kind, name string) {
	if subs.names[k] == nil {
		subs.names[k] = map[string]bool{}
	}
	if !subs.names[k][name] {
		subs.names[k][name] = true
		subs.bytes += len(name) + nameBytes
	}
}

func (subs *subscriptions) remove(k pubsub.Kind, name string) {
	if subs.names[k][name] {
		delete(subs.names[k], name)
		subs.bytes -= len(name) + nameBytes
	}
}

// count returns the number that a confirmation shows: shard channels count apart.
func (subs *subscriptions) count(k pubsub.Kind) int64 {
	if k == pubsub.ShardChannel {
		return int64(len(subs.names[pubsub.ShardChannel]))
	}
	return int64(len(subs.names[pubsub.Channel]) + len(subs.names[pubsub.Pattern]))
}

// confirm tells the client of a subscription that began or ended.
func (subs *subscriptions) confirm(kind string, name resp.Value, k pubsub.Kind) resp.Value {
	return resp.Value{Kind: resp.Push, Elems: []resp.Value{resp.Str(kind), name, resp.Int(subs.count(k))}}
}

// subscribe returns the command for a kind of names. Each name gets a confirmation of its
// own.
func subscribe(k pubsub.Kind, kind string) Func {
	return func(c *Client, args [][]byte) resp.Value {
		c.conn.StartPushes()
		c.conn.HoldPushes() // messages come after the confirmations
		subs := &c.subs
		for _, arg := range args[1:] {
			name := string(arg)
			subs.add(k, name)
			c.all.Hub.Subscribe(k, name, c.conn) // first, since a long confirmation is sent at once
			c.confirmLater()
			c.session.Say(subs.confirm(kind, resp.Str(name), k))
		}
		return reply.None
	}
}

// unsubscribe returns the command that undoes subscribe. Without names it ends all
// subscriptions of the kind. The last confirmation is the reply, for which EXEC has a place.
func unsubscribe(k pubsub.Kind, kind string) Func {
	return func(c *Client, args [][]byte) resp.Value {
		subs := &c.subs
		var names []string
		for _, arg := range args[1:] {
			names = append(names, string(arg))
		}
		if len(names) == 0 {
			names = slices.Sorted(maps.Keys(subs.names[k]))
		}
		if len(names) == 0 {
			return subs.confirm(kind, resp.Nil, k)
		}
		var confirmation resp.Value
		for i, name := range names {
			if i > 0 {
				c.session.Say(confirmation)
			}
			c.all.Hub.Unsubscribe(k, name, c.conn)
			c.confirmLater()
			subs.remove(k, name)
			confirmation = subs.confirm(kind, resp.Str(name), k)
		}
		return confirmation
	}
}

// Deliver gives published messages to this node's subscribers. The node calls it in the
// order of the log. It does not wait for subscribers.
func (f *Service) Deliver(messages []fsm.Message) {
	if !f.Hub.Deliver(messages) {
		go f.DropSubscribers("messages were published faster than this node could deliver them")
	}
}

// DropSubscribers closes the connections of all subscribers. Their clients connect and subscribe
// again, and so know of a gap.
func (f *Service) DropSubscribers(why string) {
	f.Tracked.InvalidateAll()
	subscribers := f.Hub.Clear()
	if len(subscribers) == 0 {
		return
	}
	f.clients.Counts.Missed.Add(uint64(len(subscribers)))
	for _, to := range subscribers {
		to.(*client.Conn).Leave()
	}
	f.clients.Log.Warn("disconnecting all subscribers because they missed messages", "clients", len(subscribers), "why", why)
}

// listChannels returns the command for a kind of channels. Matching a costly pattern is ended
// like any costly command.
func (f *Service) listChannels(k pubsub.Kind) client.Func {
	return func(_ *client.Conn, args [][]byte) resp.Value {
		pattern := "*"
		switch {
		case len(args) > 3:
			return reply.SubcommandSyntax(args)
		case len(args) == 3:
			pattern = string(args[2])
		}
		work := fsm.NewMatcher(cost.Limit)
		names := f.Hub.List(k, pattern, &work)
		if fail := work.Err(); fail.IsError() {
			return fail
		}
		return resp.Strs(names...)
	}
}

func (f *Service) numSub(k pubsub.Kind) client.Func {
	return func(_ *client.Conn, args [][]byte) resp.Value {
		counts := resp.List()
		for _, name := range args[2:] {
			counts.Elems = append(counts.Elems, resp.Str(string(name)), resp.Int(f.Hub.Subscribers(k, string(name))))
		}
		return counts
	}
}

func (f *Service) listPatterns(*client.Conn, [][]byte) resp.Value {
	work := fsm.NewMatcher(cost.Limit)
	return resp.Strs(f.Hub.List(pubsub.Pattern, "*", &work)...)
}

// count returns how many different names there are in lists.
func count(replies []resp.Value) resp.Value {
	return resp.Int(int64(len(client.Union(replies).Elems)))
}
