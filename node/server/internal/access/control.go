// Package access decides who may do what: it has the users, logins, protected mode, and the commands of ACL.
//
// A [Control] is shared by a server's sessions, and each of them has [Grants].
package access

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/internal/stats"
	"github.com/trivetdb/trivet/node/server/internal/client"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/node/server/internal/pubsub"
)

// Config is what a Control needs.
type Config struct {
	Passwords []string // of the default user; none: it needs none
	Table     *command.Table
	Backend   backend.Backend
	Clients   *client.Registry
	Hub       *pubsub.Hub
	Log       *stats.ACLLog
	Settings  *atomic.Pointer[fsm.Settings]
	Protected func() bool // reports whether protected mode is on
}

// A Control has the users as this node knows them. Any goroutine may call its methods.
//
// The configured password belongs to the default user until the first ACL SETUSER that
// changes that user's passwords. As in a Redis with requirepass, that command finds the
// configured password there, and may keep it or take it away. From then on only the
// replicated passwords count, on all nodes.
//
// There are several configured passwords while one is being replaced by another.
//
// The users of a file reach the replicated state through the log, which takes a leader. Until
// they have, they are pending, and override the replicated ones on this node.
type Control struct {
	cfg Config

	mu         sync.Mutex // guards the next three, of which now is made
	replicated *acl.Users
	configured []string      // hashes; none: the default user needs no password
	pending    *PendingUsers // nil for none
	now        atomic.Pointer[acl.Users]
	// applied is closed when pending becomes nil.
	applied chan struct{}
	// settled says that this node has once caught up with the leader since its start.
	// Before that its users may be long out of date.
	settled atomic.Bool
}

// PendingUsers are the changes of a users file that the replicated state may not have yet.
type PendingUsers struct {
	Users []*acl.User
	Gone  []string // names; not that of the default user
	// Default returns valid rules that change the replicated default user. It may be nil.
	Default func(*acl.User) []string
}

// New returns one that knows only the default user.
func New(cfg Config) *Control {
	c := &Control{cfg: cfg, replicated: acl.NewUsers()}
	c.SetPasswords(cfg.Passwords)
	return c
}

// KnownUsers returns the users, even if this node has not settled.
func (c *Control) KnownUsers() *acl.Users { return c.now.Load() }

// Settled reports whether Settle has succeeded.
func (c *Control) Settled() bool { return c.settled.Load() }

// set makes a change under the lock, and returns the users before and after.
func (c *Control) set(change func()) (old, now *acl.Users) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change()
	now = c.replicated
	if c.pending != nil {
		if c.pending.Default != nil {
			now, _ = now.Edit(acl.Default, c.pending.Default(now.Get(acl.Default)), nil)
		}
		for _, name := range c.pending.Gone {
			now = now.Without(name)
		}
		for _, u := range c.pending.Users {
			now = now.With(u)
		}
	}
	if len(c.configured) > 0 {
		now = now.WithPassword(c.configured...)
	}
	return c.now.Swap(now), now
}

// view returns the users. While some are pending, applied is not nil.
func (c *Control) view() (users *acl.Users, applied <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.KnownUsers(), c.applied
}

// first returns the hash of the first configured password, "" for none.
func (c *Control) first() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.configured) == 0 {
		return ""
	}
	return c.configured[0]
}

// Users returns the users with the configured passwords applied, or nil until this node has
// caught up with the leader. It does not wait for a command that is running.
func (c *Control) Users() *acl.Users {
	if !c.settled.Load() {
		return nil
	}
	return c.KnownUsers()
}

// SetPasswords replaces the configured passwords of the default user. Clients that are logged
// in stay so.
func (c *Control) SetPasswords(passwords []string) {
	c.set(func() { c.configured = hashes(passwords) })
}

// SetPendingUsers has clients checked against p before the replicated state has it. Nil says that
// the state has caught up. It does not block.
func (c *Control) SetPendingUsers(p *PendingUsers) {
	old, now := c.set(func() {
		switch {
		case p != nil && c.pending == nil:
			c.applied = make(chan struct{})
		case p == nil && c.pending != nil:
			close(c.applied)
			c.applied = nil
		}
		c.pending = p
	})
	c.recheckSessions(old, now, nil)
}

func hashes(passwords []string) (all []string) {
	for _, p := range passwords {
		all = append(all, acl.Hash([]byte(p)))
	}
	return all
}

// SetUsers tells the server of the users. The node calls it when they have changed, before
// any client is told so. It closes the connections of users who were deleted, even if new
// ones have their names by now, and of those who subscribe to or monitor what they may not any more.
func (c *Control) SetUsers(users *acl.Users, deleted []string) {
	old, now := c.set(func() {
		c.replicated = users
		if c.pending != nil { // its users stay, whatever a restore does to the replicated ones
			deleted = slices.DeleteFunc(slices.Clone(deleted), func(name string) bool {
				return slices.ContainsFunc(c.pending.Users, func(u *acl.User) bool { return u.Name == name })
			})
		}
	})
	c.recheckSessions(old, now, deleted)
}

func (c *Control) recheckSessions(old, users *acl.Users, deleted []string) {
	settled := c.settled.Load()
	for _, conn := range c.cfg.Clients.List() {
		if slices.Contains(deleted, conn.Identity().User) {
			conn.Retire()
			continue
		}
		recheck(conn, old, users, settled)
		if u := users.Get(conn.Identity().User); u != nil && conn.Gauges.Monitor.Load() && !c.mayMonitor(u) {
			conn.Retire()
		}
	}
	c.cfg.Hub.Each(func(k pubsub.Kind, name string, to pubsub.Subscriber) {
		conn := to.(*client.Conn)
		if u := users.Get(conn.Identity().User); u != nil && !u.HasChannel(name, k == pubsub.Pattern) {
			conn.Retire()
		}
	})
}

// mayMonitor reports whether a connection may go on seeing the commands of all databases. As in Redis, it
// does so if an unconfined user merely loses the command.
func (c *Control) mayMonitor(u *acl.User) bool {
	return !u.Confined() || c.refusal(u, 0, []string{"MONITOR"}) == ""
}

// Settle waits until this node knows the users as well as all others do. After that the log
// keeps them up to date.
func (c *Control) Settle(ctx context.Context) error {
	if c.settled.Load() {
		return nil
	}
	if err := c.cfg.Backend.Settle(ctx); err != nil {
		return err
	}
	c.settled.Store(true)
	return nil
}

// recheck closes the connection if its user is gone. Before the node has settled, it also
// does if the user's credentials differ: the client may have used an outdated password.
func recheck(conn *client.Conn, old, users *acl.Users, settled bool) {
	who := conn.Identity()
	was, is := old.Get(who.User), users.Get(who.User)
	switch {
	case was == is:
	case is == nil, !settled && who.Authed && !is.SameCredentials(was):
		conn.Retire()
	}
}
