package access

import (
	"cmp"
	"net"

	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/node/internal/web"
)

// Look reports whether somebody may see by HTTP what RAFT STATUS shows: a user who may run
// that command. Given says that the request has a user and a password; without them it
// counts as the default user's, if that one needs no password.
func (c *Control) Look(from net.Addr, user, password string, given bool) web.Access {
	return c.httpAccess("/status", "STATUS", from, user, password, given)
}

// MayProfile is like Look, for profiles of the process. They are for administrators, which here
// means those who may copy all data with RAFT BACKUP.
func (c *Control) MayProfile(from net.Addr, user, password string, given bool) web.Access {
	if !c.settled.Load() && c.KnownUsers().Get(acl.Default).Open() {
		return web.Unknown // the cluster may have a password that this node has not heard of yet
	}
	return c.httpAccess("/debug/pprof/", "BACKUP", from, user, password, given)
}

// Scraper returns the user whose queues a request for the metrics may see, or nil. A node that does not know the users yet
// does not call a password wrong, so that it can still be monitored.
func (c *Control) Scraper(from net.Addr, user, password string, given bool) (_ *acl.User, wrong bool) {
	u, access := c.httpLogin("/metrics", from, user, password, given)
	if u != nil && u.NoPass && isRemote(from) && !c.settled.Load() {
		return nil, false // the cluster may have a password that this node has not heard of yet
	}
	return u, given && access == web.Unknown
}

// httpLogin returns the user of a request, or nil and why there is none.
func (c *Control) httpLogin(path string, from net.Addr, user, password string, given bool) (*acl.User, web.Access) {
	name := acl.Default
	if given {
		name = cmp.Or(user, acl.Default)
	}
	u := c.KnownUsers().Get(name)
	switch wrong := given && (u == nil || !u.Admits(acl.Hash([]byte(password)))); {
	case wrong && !c.settled.Load():
		return nil, web.Unavailable
	case wrong:
		c.deny(acl.Refusal{User: name, Reason: acl.DeniedAuth, Object: path}, "toplevel", "addr="+from.String())
		return nil, web.Unknown
	case !given && (u == nil || !u.Open()):
		return nil, web.Unknown
	}
	return u, web.Granted
}

// httpAccess decides a request for a path that needs the permission of a subcommand of RAFT.
func (c *Control) httpAccess(path, subcommand string, from net.Addr, user, password string, given bool) web.Access {
	u, access := c.httpLogin(path, from, user, password, given)
	switch {
	case u == nil:
		return access
	case u.Name == acl.Default && (c.protects(from) || !given && isRemote(from) && !c.settled.Load()):
		return web.Forbidden // a node that has just started may not know of the password yet
	case u.Everything():
		return web.Granted
	}
	r := c.cfg.Table.FindPath([]byte("RAFT|" + subcommand))
	if why, _ := u.Check(r.CallOf(0, [][]byte{[]byte("RAFT"), []byte(subcommand)}, r.ACL)); why != acl.Allowed {
		return web.Forbidden
	}
	return web.Granted
}
