package server

import (
	"slices"
	"strings"
	"sync/atomic"

	"github.com/trivetdb/trivet/resp"
)

// clientCode has most of CLIENT. What a command sets belongs to this connection. LIST, KILL
// and UNBLOCK find the clients of all nodes, as if they were those of one server.
var clientCode = code{
	"CLIENT|CAPA":     clientCapa,
	"CLIENT|GETNAME":  clientGetName,
	"CLIENT|ID":       clientID,
	"CLIENT|INFO":     clientInfo,
	"CLIENT|KILL":     clientKill,
	"CLIENT|LIST":     everywhere(clientList, joined),
	"CLIENT|NO-EVICT": clientSwitch(func(g *gauges) *atomic.Bool { return &g.noEvict }),
	"CLIENT|NO-TOUCH": clientSwitch(func(g *gauges) *atomic.Bool { return &g.noTouch }),
	"CLIENT|READS":    clientReads,
	"CLIENT|SETINFO":  clientSetInfo,
	"CLIENT|SETNAME":  clientSetName,
	"CLIENT|UNBLOCK":  everywhere(clientUnblock, sums),
}

func clientID(s *session, _ [][]byte) resp.Value { return resp.Int(s.id) }

func clientGetName(s *session, _ [][]byte) resp.Value {
	if s.who.name == "" {
		return resp.Nil
	}
	return resp.Str(s.who.name)
}

func clientSetName(s *session, args [][]byte) resp.Value {
	if fail := badName(args[2]); fail.IsError() {
		return fail
	}
	s.who.set(func(who *identity) { who.name = string(args[2]) })
	return resp.OK
}

// clientCapa notes what the client can do. CLIENT LIST and KILL can filter by it; nothing
// else depends on it.
func clientCapa(s *session, args [][]byte) resp.Value {
	if slices.ContainsFunc(args[2:], func(arg []byte) bool { return resp.Is(arg, "REDIRECT") }) {
		s.who.set(func(who *identity) { who.capa = capaRedirect })
	}
	return resp.OK
}

func clientSetInfo(s *session, args [][]byte) resp.Value {
	value := string(args[3])
	switch {
	case len(value) > maxClientName && (resp.Is(args[2], "LIB-NAME") || resp.Is(args[2], "LIB-VER")):
		return errLongName(strings.ToLower(string(args[2])))
	case resp.Is(args[2], "LIB-NAME"):
		if !validName(args[3]) {
			return errSetInfoValue(args[2])
		}
		s.who.set(func(who *identity) { who.libName = value })
	case resp.Is(args[2], "LIB-VER"):
		if !validName(args[3]) {
			return errSetInfoValue(args[2])
		}
		s.who.set(func(who *identity) { who.libVer = value })
	default:
		return errSetInfo(args[2])
	}
	return resp.OK
}

// clientSwitch returns a command that switches a gauge on and off.
func clientSwitch(flag func(*gauges) *atomic.Bool) func(*session, [][]byte) resp.Value {
	return func(s *session, args [][]byte) resp.Value {
		on := resp.Is(args[2], "ON")
		if !on && !resp.Is(args[2], "OFF") {
			return errSyntax
		}
		flag(&s.gauges).Store(on)
		return resp.OK
	}
}

// clientReads shows or sets the consistency of this connection's reads. Redis has no such
// command.
func clientReads(s *session, args [][]byte) resp.Value {
	switch {
	case len(args) == 2 && s.who.linearizable:
		return resp.Str("linearizable")
	case len(args) == 2:
		return resp.Str("local")
	case len(args) > 3 || !resp.Is(args[2], "LOCAL") && !resp.Is(args[2], "LINEARIZABLE"):
		return errSyntax
	}
	linearizable := resp.Is(args[2], "LINEARIZABLE")
	s.who.set(func(who *identity) { who.linearizable = linearizable })
	return resp.OK
}

func clientInfo(s *session, _ [][]byte) resp.Value { return resp.Text(s.describe()) }

func clientList(s *session, args [][]byte) resp.Value {
	c := choice{withMe: true}
	if fail := c.parse(s.srv, args[2:], errListID); fail.IsError() {
		return fail
	}
	var text strings.Builder
	for _, other := range s.srv.conns.list() {
		if c.has(other, s) {
			text.WriteString(other.describe())
		}
	}
	return resp.Text(text.String())
}

// clientKill closes clients on all nodes. The old form with an address answers OK or an
// error, the new one how many there were.
func clientKill(s *session, args [][]byte) resp.Value {
	switch killed := everywhere(killClients, sums)(s, args); {
	case killed.IsError(), s.proxy, len(args) > 3:
		return killed
	case killed.Int == 0:
		return errNoSuchClient
	}
	return resp.OK
}

// killClients closes connections to this node, and returns how many.
func killClients(s *session, args [][]byte) resp.Value {
	old := len(args) == 3
	if old {
		args = [][]byte{nil, nil, []byte("ADDR"), args[2]}
	}
	c := choice{withMe: old}
	if fail := c.parse(s.srv, args[2:], errKillID); fail.IsError() {
		return fail
	}
	killed := int64(0)
	for _, other := range s.srv.conns.list() {
		switch {
		case !c.has(other, s):
			continue
		case other == s:
			s.end.quit = true // once this is answered
		default:
			other.kill()
		}
		killed++
	}
	return resp.Int(killed)
}
