package server

import (
	"context"
	"errors"
	"io"
	"maps"
	"slices"

	"github.com/trivetdb/trivet/node/server/internal/access"
	"github.com/trivetdb/trivet/node/server/internal/client"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/node/server/internal/feed"
	"github.com/trivetdb/trivet/node/server/internal/info"
	"github.com/trivetdb/trivet/node/server/internal/operator"
	"github.com/trivetdb/trivet/resp"
)

// A localFunc carries out a command that needs the connection or the node.
type localFunc = func(s *session, args [][]byte) resp.Value

// code has such functions by the names of their rows in package spec.
type code map[string]localFunc

// ofNode adapts functions that need nothing of the connection.
func ofNode(family map[string]func(args [][]byte) resp.Value) code {
	all := code{}
	for name, run := range family {
		all[name] = func(_ *session, args [][]byte) resp.Value { return run(args) }
	}
	return all
}

// ofPart adapts functions that need only one part of the session.
func ofPart[P any](family map[string]func(P, [][]byte) resp.Value, part func(*session) P) code {
	all := code{}
	for name, run := range family {
		all[name] = func(s *session, args [][]byte) resp.Value { return run(part(s), args) }
	}
	return all
}

// wrap replaces the functions with these names.
func (c code) wrap(by func(localFunc) localFunc, names ...string) {
	for _, name := range names {
		c[name] = by(c[name])
	}
}

// bind returns the functions of all families, by the index of their rows. It panics if a row or a function lacks the
// other, so that any start or test finds a forgotten one.
func (s *Server) bind() []localFunc {
	all := code{}
	conn := func(s *session) *client.Conn { return &s.Conn }
	for _, family := range []code{
		connectionCode, infoCode, configCode, selectCode, queueCode, transactionCode, scriptCode, waitCode, debugCode, simpleCode,
		ofNode(s.table.Commands()),
		ofNode(s.info.Commands()),
		ofNode(s.latency.Commands()),
		ofPart(client.Commands(), conn),
		ofPart(feed.Queries(s.Service), conn),
		ofPart(map[string]client.Func{"RAFT|HISTORY": client.Everywhere(s.info.History, info.JoinHistories)}, conn),
		ofPart(map[string]client.Func{"SLOWLOG|GET": s.latency.SlowLogGet(s.conns.Node)}, conn),
		ofPart(access.Commands(), func(s *session) *access.Grants { return &s.grants }),
		ofPart(feed.Commands(), func(s *session) *feed.Client { return &s.feeds }),
		ofPart(operator.Commands(), (*session).operatorSession),
	} {
		maps.Copy(all, family)
	}
	all.wrap(upToDate, "ACL|GETUSER", "ACL|LIST", "ACL|USERS")
	all.wrap(afterWrites, "ACL|LOG", "MEMORY|STATS")
	all.wrap(beginsFeed, "CLIENT|TRACKING")
	all.wrap(subscribing, "SUBSCRIBE", "PSUBSCRIBE", "SSUBSCRIBE")
	funcs := make([]localFunc, len(s.table.All))
	for i, r := range s.table.All {
		funcs[i] = all[r.Name]
		delete(all, r.Name)
		if funcs[i] == nil && r.Command == nil && r.Runs() {
			panic("command " + r.Name + " has a row in package spec, and no function in package fsm or here")
		}
	}
	for name := range all {
		panic("command " + name + " has a function, and no row in package spec")
	}
	return funcs
}

// local calls the function of a Local row.
func (s *session) local(r *command.Row, args [][]byte) resp.Value {
	if s.Sentinel {
		return s.srv.sentinel.funcs[r.Index](s, args)
	}
	return s.srv.funcs[r.Index](s, args)
}

// WriteDocs writes docs/commands.md.
func WriteDocs(w io.Writer) error { return command.WriteDocs(w, MasterName) }

// shared are the commands that other members may ask for.
var shared = []string{
	"client|kill", "client|list", "client|pause", "client|unblock", "client|unpause",
	"pubsub|channels", "pubsub|numpat", "pubsub|numsub", "pubsub|shardchannels", "pubsub|shardnumsub",
	"raft|history", "slowlog|get",
}

// Inquire runs CLIENT LIST or PUBSUB NUMSUB for the node itself. It reports false for any other command.
func (s *Server) Inquire(ctx context.Context, args [][]byte) (resp.Value, bool) {
	r := s.table.Of(args)
	if r == nil || r.Full != "client|list" && r.Full != "pubsub|numsub" {
		return resp.Nil, false
	}
	own := &session{srv: s}
	s.conns.OpenProxy(&own.Conn)
	own.Ctx, own.Proxy = ctx, false // it asks the other members, too
	return own.local(r, args), true
}

// Answer runs a command on this node's clients for another member; see Backend.Ask. That
// member has checked that its client may run it. The session that it makes has no connection:
// a command that needs one must not be in shared.
func (s *Server) Answer(question []byte) ([]byte, error) {
	words, _, err := resp.ParseValue(question, resp.DefaultLimits)
	if err != nil {
		return nil, err
	}
	var args [][]byte
	for _, w := range words.Elems {
		args = append(args, []byte(w.Str))
	}
	if len(args) == 0 {
		return nil, errors.New("empty request from a peer")
	}
	if string(args[0]) == client.AskCounts {
		v := s.conns.OwnCounts()
		return v.Append(nil, resp.Canonical), nil
	}
	r := s.table.Of(args)
	if r == nil || !slices.Contains(shared, r.Full) || !r.ArityOK(len(args)) {
		return nil, errors.New("a peer sent a command that it may not run here")
	}
	proxy := &session{srv: s}
	s.conns.OpenProxy(&proxy.Conn)
	v := proxy.local(r, args)
	return v.Append(nil, resp.Canonical), nil
}
