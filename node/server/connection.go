package server

import (
	"bytes"
	"fmt"

	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/node/server/internal/client"
	"github.com/trivetdb/trivet/node/server/internal/reply"
	"github.com/trivetdb/trivet/resp"
)

// connectionCode has the commands that need neither data nor a leader.
var connectionCode = code{
	"CLIENT|REPLY": clientReply,
	"PING":         ping,
	"HELLO":        hello,
	"RESET":        reset,
}

// ping answers subscribers of RESP2 with an array, as they take all that comes for messages.
func ping(s *session, args [][]byte) resp.Value {
	switch {
	case len(args) > 2:
		return resp.Err("ERR wrong number of arguments for 'ping' command")
	case s.feeds.SubscriberMode():
		return resp.Strs("pong", string(bytes.Join(args[1:], nil)))
	case len(args) == 1:
		return resp.Status("PONG")
	}
	return resp.Str(string(args[1]))
}

// reset makes the connection like a new one. It has to authenticate again, unless the default
// user needs no password.
func reset(s *session, _ [][]byte) resp.Value {
	s.Set(func(who *client.Identity) {
		who.DB, who.Name = 0, ""
		who.Linearizable = s.srv.opts.Linearizable
		who.LeaderAware = false
		if !s.Classic {
			who.Dialect = resp.RESP2
		}
	})
	s.tx.end()
	s.feeds.Leave()
	if s.replies != skipThis {
		s.replies = repliesOn
	}
	s.Gauges.NoTouch.Store(false)
	s.grants.Reset()
	return resp.Status("RESET")
}

// helloOptions are the options of HELLO; nil for one that is missing.
type helloOptions struct{ user, password, name []byte }

func parseHello(args [][]byte) (o helloOptions, fail resp.Value) {
	for i := 0; i < len(args); i++ {
		left := len(args) - i - 1
		switch {
		case resp.Is(args[i], "AUTH") && left >= 2:
			o.user, o.password = args[i+1], args[i+2]
			i += 2
		case resp.Is(args[i], "SETNAME") && left >= 1:
			if fail := client.CheckName(args[i+1]); fail.IsError() {
				return o, fail
			}
			o.name = args[i+1]
			i++
		default:
			return o, resp.Err(fmt.Sprintf("ERR Syntax error in HELLO option '%s'", reply.Shown(args[i], reply.MaxShown)))
		}
	}
	return o, resp.Nil
}

// hello may authenticate, name the client and change the protocol. The reply is in the new
// protocol already.
func hello(s *session, args [][]byte) resp.Value {
	var o helloOptions
	dialect := s.Who.Dialect
	if len(args) > 1 {
		version, ok := num.Parse(args[1])
		switch {
		case !ok:
			return errProtoInteger
		case s.Classic: // a classic client cannot change its dialect
			return errNoProto
		case version == 2:
			dialect = resp.RESP2
		case version == 3:
			dialect = resp.RESP3
		default:
			return errNoProto
		}
		var fail resp.Value
		if o, fail = parseHello(args[2:]); fail.IsError() {
			return fail
		}
	}
	if o.user != nil {
		if v := s.grants.Authenticate(args[0], o.user, o.password); v.IsError() && !ignoresLogin(&s.Port, o.user, v) {
			return v
		}
	}
	if !s.Who.Authed && !s.grants.Admit() && !s.Public {
		return errHelloNoAuth
	}
	s.Set(func(who *client.Identity) {
		who.Dialect = dialect
		if o.name != nil {
			who.Name = string(o.name)
		}
	})
	return s.greeting()
}

// greeting is the reply to HELLO.
func (s *session) greeting() resp.Value {
	proto, role := int64(2), "replica"
	if s.Who.Dialect == resp.RESP3 {
		proto = 3
	}
	if s.srv.opts.Backend.Leads() {
		role = "master"
	}
	v := resp.Dict(
		resp.Str("server"), resp.Str("redis"),
		resp.Str("version"), resp.Str(s.srv.opts.RedisVersion),
		resp.Str("proto"), resp.Int(proto),
		resp.Str("id"), resp.Int(s.ID),
	)
	if s.Sentinel { // which has no role
		v.Elems = append(v.Elems, resp.Str("mode"), resp.Str("sentinel"))
	} else {
		v.Elems = append(v.Elems, resp.Str("mode"), resp.Str(s.srv.info.Mode()), resp.Str("role"), resp.Str(role))
	}
	v.Elems = append(v.Elems, resp.Str("modules"), resp.List())
	return v
}
