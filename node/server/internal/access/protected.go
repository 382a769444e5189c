package access

import (
	"net"

	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/node/server/internal/reply"
	"github.com/trivetdb/trivet/resp"
)

// ErrProtected is Redis's, word for word.
var ErrProtected = resp.Err("DENIED Redis is running in protected mode because protected mode is enabled and no password is set for the default user. " +
	"In this mode connections are only accepted from the loopback interface. " +
	"If you want to connect from external computers to Redis you may adopt one of the following solutions: " +
	"1) Just disable protected mode sending the command 'CONFIG SET protected-mode no' from the loopback interface by connecting to Redis from the same host the server is running, " +
	"however MAKE SURE Redis is not publicly accessible from internet if you do so. Use CONFIG REWRITE to make this change permanent. " +
	"2) Alternatively you can just disable the protected mode by editing the Redis configuration file, and setting the protected mode option to 'no', and then restarting the server. " +
	"3) If you started the server manually just for testing, restart it with the '--protected-mode no' option. " +
	"4) Set up an authentication password for the default user. " +
	"NOTE: You only need to do one of the above things in order for the server to start accepting connections from the outside.")

// isRemote reports whether an address is on another machine, as far as it tells.
func isRemote(addr net.Addr) bool {
	tcp, ok := addr.(*net.TCPAddr)
	return ok && !tcp.IP.IsLoopback()
}

// protects reports whether protected mode refuses clients from addr.
func (c *Control) protects(addr net.Addr) bool {
	if !isRemote(addr) || !c.cfg.Protected() {
		return false
	}
	u := c.KnownUsers().Get(acl.Default)
	return u != nil && u.Open()
}

// Protection returns the error for a client that protected mode refuses. A node that has
// just started may not know of a newer password, so it asks the others first.
func (g *Grants) Protection() resp.Value {
	addr := g.conn.Net.RemoteAddr()
	if !g.all.protects(addr) {
		return resp.Nil
	}
	if g.all.Settle(g.conn.Ctx) != nil {
		return reply.Loading(g.all.cfg.Backend)
	}
	if g.all.protects(addr) {
		return ErrProtected
	}
	return resp.Nil
}
