package access

import (
	"net"

	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/node/server/internal/reply"
	"github.com/trivetdb/trivet/resp"
)

var (
	// ErrNoAuth is the reply to a client that must log in first.
	ErrNoAuth     = resp.Err("NOAUTH Authentication required.")
	errWrongPass  = resp.Err("WRONGPASS invalid username-password pair or user is disabled.")
	errNoPassword = resp.Err("ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration is correct?")
)

// Admit authenticates a client as the default user, if that needs no password.
func (g *Grants) Admit() bool {
	if u := g.all.KnownUsers().Get(acl.Default); u == nil || !u.Open() || g.all.protects(g.conn.Net.RemoteAddr()) {
		return false
	}
	g.conn.Trust(true)
	return true
}

// Authenticate logs the client in, or returns the error. How is the command that asks.
func (g *Grants) Authenticate(how, name, password []byte) resp.Value {
	hash := acl.Hash(password)
	admitted := func() bool {
		u := g.all.KnownUsers().Get(string(name))
		return u != nil && u.Admits(hash)
	}
	if !admitted() {
		if !g.Settle() {
			return reply.Loading(g.all.cfg.Backend)
		}
		// The user may have been made, or the password changed, at another node just now.
		_, _ = g.all.cfg.Backend.CatchUp(g.conn.Ctx, true) // without a leader, the known users have to do
		if !admitted() {
			g.deny(acl.Refusal{User: string(name), Reason: acl.DeniedAuth, Object: string(how)})
			return errWrongPass
		}
	}
	g.become(string(name))
	g.conn.Trust(true)
	return resp.OK
}

// become changes the user. The grants are looked up again at the next command.
func (g *Grants) become(user string) {
	g.conn.Become(user)
	*g = NewGrants(g.all, g.conn)
}

// auth refuses a password for a default user that needs none, as Redis does: the client is
// probably misconfigured.
func auth(g *Grants, args [][]byte) resp.Value {
	user := []byte(acl.Default)
	switch {
	case len(args) > 3:
		return reply.Syntax
	case len(args) == 3:
		user = args[1]
	case g.all.KnownUsers().Get(acl.Default).NoPass:
		// A client with a password may know more than a node that has just started.
		if !g.Settle() {
			return reply.Loading(g.all.cfg.Backend)
		}
		if g.all.KnownUsers().Get(acl.Default).NoPass {
			return errNoPassword
		}
	}
	return g.Authenticate(args[0], user, args[len(args)-1])
}

// Reset logs the client out, unless the default user needs no password.
func (g *Grants) Reset() {
	g.become(acl.Default)
	g.conn.Trust(false)
	g.Admit()
}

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
