package server

import (
	"cmp"
	"net"

	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/node/server/internal/client"
	"github.com/trivetdb/trivet/resp"
)

// A Visitor is somebody who uses the node by HTTP. A visitor's commands run on connections
// inside the process, under the same rules as those of a client of the Redis port.
type Visitor struct {
	From, At net.Addr // of the HTTP connection: the far side, and this one
	User     string   // who has logged in already, on another connection; "" for nobody
}

// Connect returns a connection that speaks RESP3. It counts as one from the visitor's
// address, for protected mode and CLIENT LIST.
func (s *Server) Connect(v Visitor) net.Conn {
	far, near := net.Pipe()
	s.accept(visit{near, v}, s.LocalPort())
	return far
}

// A visit is the server's end of a connection inside the process.
type visit struct {
	net.Conn
	Visitor
}

// RemoteAddr implements net.Conn.
func (v visit) RemoteAddr() net.Addr { return v.From }

// LocalAddr implements net.Conn.
func (v visit) LocalAddr() net.Addr { return v.At }

// welcome sets up the session of a visitor.
func (s *session) welcome(v Visitor) {
	s.Who.Dialect, s.Who.Name = resp.RESP3, client.VisitorName
	s.Visitor = true
	if v.User != "" {
		s.Trust(true)
	}
	s.Become(cmp.Or(v.User, acl.Default))
}
