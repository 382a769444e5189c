package server

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/server/internal/access"
	"github.com/trivetdb/trivet/node/server/internal/client"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/node/server/internal/feed"
	"github.com/trivetdb/trivet/node/server/internal/operator"
	"github.com/trivetdb/trivet/node/server/internal/pubsub"
	"github.com/trivetdb/trivet/resp"
)

// sentinelQuestions are the commands that anybody may run on a public port. They change nothing but the connection.
// The other subcommands of SENTINEL need a user who may run them, and no other command exists on a Sentinel port.
var sentinelQuestions = []string{
	"AUTH", "HELLO", "INFO", "PING", "QUIT", "ROLE",
	"CLIENT", "CLIENT|GETNAME", "CLIENT|ID", "CLIENT|SETINFO", "CLIENT|SETNAME",
	"PSUBSCRIBE", "PUNSUBSCRIBE", "SUBSCRIBE", "UNSUBSCRIBE",
	"SENTINEL", "SENTINEL|CKQUORUM", "SENTINEL|GET-MASTER-ADDR-BY-NAME", "SENTINEL|GET-PRIMARY-ADDR-BY-NAME", "SENTINEL|HELP",
	"SENTINEL|MASTER", "SENTINEL|MASTERS", "SENTINEL|MYID", "SENTINEL|PRIMARIES", "SENTINEL|PRIMARY",
	"SENTINEL|REPLICAS", "SENTINEL|SENTINELS", "SENTINEL|SLAVES",
}

// maxGuestSubscriptions is the bytes that a client's subscriptions may take before it logs in. All events of a Sentinel fit.
const maxGuestSubscriptions = 8 << 10

// A sentinel is what the clients of the Sentinel port get instead of the server's commands and channels.
type sentinel struct {
	funcs     []localFunc // by the index of their rows; nil if the port lacks the command
	questions []bool      // likewise; see sentinelQuestions
	// events has the port's subscribers. Nothing from the log reaches them, so they can neither read
	// what clients publish nor be misled by it.
	events *feed.Service
}

// newSentinel needs the server's own functions.
func (s *Server) newSentinel() *sentinel {
	own := ofPart(operator.SentinelPortCommands(), (*session).operatorSession)
	subscriptions := ofPart(feed.Commands(), func(s *session) *feed.Client { return &s.feeds })
	maps.Copy(own, code{
		"AUTH":       lenientAuth(s.funcs[s.table.FindPath([]byte("AUTH")).Index]),
		"SUBSCRIBE":  subscribingToEvents(subscriptions["SUBSCRIBE"]),
		"PSUBSCRIBE": subscribingToEvents(subscriptions["PSUBSCRIBE"]),
	})
	p := &sentinel{funcs: make([]localFunc, len(s.funcs)), questions: make([]bool, len(s.funcs)), events: feed.New(s.conns, s.opts.Views, s.KnownUsers)}
	for i, r := range s.table.All {
		p.questions[i] = slices.Contains(sentinelQuestions, r.Name)
		switch {
		case own[r.Name] != nil:
			p.funcs[i] = own[r.Name]
		case p.questions[i], strings.HasPrefix(r.Name, "SENTINEL|"):
			p.funcs[i] = s.funcs[i]
		}
	}
	return p
}

// lacks reports whether a command of the Redis port is unknown on a port.
func (p *sentinel) lacks(port *Port, r *command.Row) bool {
	return port.Sentinel && !p.questions[r.Index] && p.funcs[r.Index] == nil
}

// isPublic reports whether a command needs neither a login nor a permission on a port.
func (p *sentinel) isPublic(port *Port, r *command.Row) bool {
	return port.Public && p.questions[r.Index]
}

// ignoresLogin reports whether a failed login is answered as if it had worked, while the client stays who it was. Many clients
// send the primary's password to Sentinels too, or that of the Sentinels they had before, and give up on an error.
func ignoresLogin(port *Port, user []byte, fail resp.Value) bool {
	return port.Public && string(user) == acl.Default && !strings.HasPrefix(fail.Str, "LOADING")
}

func lenientAuth(auth localFunc) localFunc {
	return func(s *session, args [][]byte) resp.Value {
		user := []byte(acl.Default)
		if len(args) > 2 {
			user = args[1]
		}
		v := auth(s, args)
		if len(args) <= 3 && ignoresLogin(&s.Port, user, v) {
			return resp.OK
		}
		return v
	}
}

// subscribingToEvents is like subscribing, but also works in a full cluster, where workers must still find the leader.
func subscribingToEvents(run localFunc) localFunc {
	return func(s *session, args [][]byte) resp.Value {
		bytes := feed.SubscriptionBytes(args)
		if !s.Who.Authed && s.feeds.Bytes()+bytes > maxGuestSubscriptions {
			return access.ErrNoAuth
		}
		if fail := s.memory.CannotSubscribe(bytes); fail.IsError() {
			return fail
		}
		return run(s, args)
	}
}

// SwitchMaster tells subscribers that the leadership went from one node to another, as
// Sentinels do. Some clients listen to the name without the plus sign.
func (s *Server) SwitchMaster(from, to Member) {
	name, open := s.admin.Group()
	if !open || !s.Settled() { // a node that has just started may not know its name
		return
	}
	for _, tls := range []bool{false, true} {
		was, is := from.RedisFor(tls), to.RedisFor(tls)
		if is == "" {
			continue
		}
		if was == "" { // clients count the words
			was = is
		}
		wasHost, _ := backend.SplitAddr(was)
		isHost, _ := backend.SplitAddr(is)
		text := fmt.Sprintf("%s %s %s %s %s", name, wasHost, backend.PortOf(was), isHost, backend.PortOf(is))
		ofKind := func(c pubsub.Subscriber) bool { return c.(*client.Conn).RedisTLS == tls }
		s.sentinel.events.Hub.Tell("+switch-master", text, ofKind)
		s.Hub.Tell("+switch-master", text, ofKind)
		s.Hub.Tell("switch-master", text, ofKind)
	}
}
