package server

import (
	"maps"
	"slices"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/node/server/internal/client"
	"github.com/trivetdb/trivet/node/server/internal/clientmem"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/node/server/internal/pubsub"
	"github.com/trivetdb/trivet/node/server/internal/reply"
	"github.com/trivetdb/trivet/node/server/internal/tracking"
	"github.com/trivetdb/trivet/resp"
)

// Subscriptions are known to this node alone. PUBLISH and SPUBLISH are not here: they go
// through the log, and each node delivers to its own subscribers; see Deliver.
var pubsubCode = code{
	"SUBSCRIBE":            beginsFeed(subscribe(pubsub.Channel, "subscribe")),
	"PSUBSCRIBE":           beginsFeed(subscribe(pubsub.Pattern, "psubscribe")),
	"SSUBSCRIBE":           beginsFeed(subscribe(pubsub.ShardChannel, "ssubscribe")),
	"UNSUBSCRIBE":          unsubscribe(pubsub.Channel, "unsubscribe"),
	"PUNSUBSCRIBE":         unsubscribe(pubsub.Pattern, "punsubscribe"),
	"SUNSUBSCRIBE":         unsubscribe(pubsub.ShardChannel, "sunsubscribe"),
	"PUBSUB|CHANNELS":      everywhere(listChannels(pubsub.Channel), client.Union),
	"PUBSUB|NUMPAT":        everywhere(listPatterns, count),
	"PUBSUB|NUMSUB":        everywhere(numSub(pubsub.Channel), client.Sum),
	"PUBSUB|SHARDCHANNELS": everywhere(listChannels(pubsub.ShardChannel), client.Union),
	"PUBSUB|SHARDNUMSUB":   everywhere(numSub(pubsub.ShardChannel), client.Sum),
}

// feeds are what is pushed to a client.
type feeds struct {
	subs     subscriptions
	tracking tracking.Client
	monitor  bool
}

// any reports whether there are subscriptions.
func (f *feeds) any() bool { return f.subs.count(pubsub.Channel)+f.subs.count(pubsub.ShardChannel) > 0 }

// fed reports whether the client gets messages or invalidations.
func (f *feeds) fed() bool { return f.tracking.On || f.any() }

// subscriptions are a session's own list of them.
type subscriptions struct {
	names [pubsub.Kinds]map[string]bool
	bytes int // about what the names take
}

// nameBytes is about what the name of a subscription takes besides its text.
const nameBytes = 4 * clientmem.WordBytes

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

// listens reports whether the client may only change its subscriptions: RESP2 cannot tell
// a message from a reply.
func (s *session) listens() bool { return s.Who.Dialect != resp.RESP3 && s.feeds.any() }

// receivers is the reply to PUBLISH or SPUBLISH. It counts this node's subscribers only: the
// others get the message when their nodes apply it.
func (s *Server) receivers(r *command.Row, args [][]byte) int64 {
	return s.hub.Receivers(len(r.Row.Keys.Of(len(args))) > 0, string(args[1]))
}

// subscribe returns the command for a kind of names. Each name gets a confirmation of its
// own.
func subscribe(k pubsub.Kind, kind string) func(*session, [][]byte) resp.Value {
	return func(s *session, args [][]byte) resp.Value {
		if s.srv.limited() && s.srv.full(s.Ctx) {
			return errOOM
		}
		if fail := s.memory.CannotKeep(args); fail.IsError() {
			return fail
		}
		s.StartPushes()
		s.HoldPushes() // messages come after the confirmations
		subs := &s.feeds.subs
		for _, arg := range args[1:] {
			name := string(arg)
			subs.add(k, name)
			s.srv.hub.Subscribe(k, name, &s.Conn) // first, since a long confirmation is sent at once
			s.say(subs.confirm(kind, resp.Str(name), k))
		}
		return noReply
	}
}

// unsubscribe returns the command that undoes subscribe. Without names it ends all
// subscriptions of the kind. The last confirmation is the reply, for which EXEC has a place.
func unsubscribe(k pubsub.Kind, kind string) func(*session, [][]byte) resp.Value {
	return func(s *session, args [][]byte) resp.Value {
		subs := &s.feeds.subs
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
				s.say(confirmation)
			}
			s.srv.hub.Unsubscribe(k, name, &s.Conn)
			subs.remove(k, name)
			confirmation = subs.confirm(kind, resp.Str(name), k)
		}
		return confirmation
	}
}

// leaveChannels ends all subscriptions.
func (s *session) leaveChannels() {
	for k, names := range s.feeds.subs.names {
		for name := range names {
			s.srv.hub.Unsubscribe(pubsub.Kind(k), name, &s.Conn)
		}
	}
	s.feeds.subs = subscriptions{}
}

// listChannels returns the command for a kind of channels. Matching a costly pattern is ended
// like any costly command.
func listChannels(k pubsub.Kind) func(*session, [][]byte) resp.Value {
	return func(s *session, args [][]byte) resp.Value {
		pattern := "*"
		switch {
		case len(args) > 3:
			return reply.SubcommandSyntax(args)
		case len(args) == 3:
			pattern = string(args[2])
		}
		work := fsm.NewMatcher(cost.Limit)
		names := s.srv.hub.List(k, pattern, &work)
		if fail := work.Err(); fail.IsError() {
			return fail
		}
		return resp.Strs(names...)
	}
}

func listPatterns(s *session, _ [][]byte) resp.Value {
	work := fsm.NewMatcher(cost.Limit)
	return resp.Strs(s.srv.hub.List(pubsub.Pattern, "*", &work)...)
}

// count returns how many different names there are in lists.
func count(replies []resp.Value) resp.Value {
	return resp.Int(int64(len(client.Union(replies).Elems)))
}

func numSub(k pubsub.Kind) func(*session, [][]byte) resp.Value {
	return func(s *session, args [][]byte) resp.Value {
		counts := resp.List()
		for _, name := range args[2:] {
			counts.Elems = append(counts.Elems, resp.Str(string(name)), resp.Int(s.srv.hub.Subscribers(k, string(name))))
		}
		return counts
	}
}

// Deliver gives published messages to this node's subscribers. The node calls it in the
// order of the log. It does not wait for subscribers.
func (s *Server) Deliver(messages []fsm.Message) {
	if !s.hub.Deliver(messages) {
		go s.missed("messages were published faster than this node could deliver them")
	}
}

// Missed says that messages were published which this node will never have. The
// connections of all subscribers are closed, as their clients would not notice otherwise.
func (s *Server) Missed() {
	s.flows.Reset()
	s.missed("this node was so far behind that the leader sent it a snapshot, without the messages that were published meanwhile")
}

// missed closes the connections of all subscribers. Their clients connect and subscribe
// again, and so know of a gap.
func (s *Server) missed(why string) {
	s.tracked.InvalidateAll()
	subscribers := s.hub.Clear()
	if len(subscribers) == 0 {
		return
	}
	s.counts.Missed.Add(uint64(len(subscribers)))
	for _, se := range subscribers {
		se.(*client.Conn).Leave()
	}
	s.log.Warn("disconnecting all subscribers because they missed messages", "clients", len(subscribers), "why", why)
}
