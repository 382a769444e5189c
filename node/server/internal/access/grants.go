package access

import (
	"fmt"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/server/internal/client"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/node/server/internal/config"
	"github.com/trivetdb/trivet/node/server/internal/reply"
	"github.com/trivetdb/trivet/resp"
)

// Grants are what a session knows of its user's permissions. Users never change in place: a
// change gives new ones, so comparing pointers shows whether the grants still hold.
type Grants struct {
	all    *Control
	conn   *client.Conn
	of     *acl.Users // the users that this was looked up in; nil for not looked up
	user   *acl.User  // nil for one who may do everything
	failed time.Time  // when this node last did not know the users well enough
}

// NewGrants returns those of a connection.
func NewGrants(all *Control, conn *client.Conn) Grants { return Grants{all: all, conn: conn} }

// Limited reports whether the user may not do everything, as of the last check.
func (g *Grants) Limited() bool { return g.user != nil }

// NeedsCheck reports false if Permit would allow any command.
func (g *Grants) NeedsCheck() bool { return g.user != nil || g.of != g.all.KnownUsers() }

// unsettledPause is how long commands are refused at once after one has waited in vain for
// the users. It outlasts a pipeline.
const unsettledPause = 50 * time.Millisecond

// Databases returns those that the user may know about. A report on databases must leave out the others.
func (g *Grants) Databases() acl.Databases {
	u := g.all.KnownUsers().Get(g.conn.Who.User)
	if u == nil {
		return acl.NoDatabases()
	}
	return u.Databases()
}

// Permit returns the error for a command that the user may not run.
func (g *Grants) Permit(r *command.Row, args [][]byte) resp.Value {
	return g.PermitIn(g.conn.Who.DB, r, args)
}

// PermitIn is Permit for a command that will run in a certain database, as after a queued SELECT.
func (g *Grants) PermitIn(db int, r *command.Row, args [][]byte) resp.Value {
	why, fail := g.Judge(db, r, args)
	switch {
	case why == acl.Allowed || fail.IsError():
		return fail
	case why == acl.DeniedPattern && g.conn.Gauges.InTx.Load(): // EXEC answers that
		return resp.Nil
	case why == acl.DeniedPattern:
		return fsm.SortDenied(args)
	}
	return errDenied(why, g.user.Name, r)
}

// Judge returns whether the user may run a command in a database. For a user who may do everything that
// costs two comparisons.
func (g *Grants) Judge(db int, r *command.Row, args [][]byte) (acl.Reason, resp.Value) {
	if g.of != g.all.KnownUsers() {
		if fail := g.lookupUser(r); fail.IsError() {
			return acl.DeniedCommand, fail
		}
	}
	if g.user == nil {
		return acl.Allowed, resp.Nil
	}
	call := r.CallOf(db, args, r.ACL)
	why, at := g.user.Check(call)
	if why != acl.Allowed && why != acl.DeniedPattern {
		g.deny(g.user.Refuse(call, why, at))
	}
	return why, resp.Nil
}

// pendingWait is how long a command waits for pending users to be applied.
const pendingWait = 5 * time.Second

var errUsersPending = spec.ErrorID("users-pending").Reply()

// Settle waits until this node has caught up with the leader once, and reports whether it has.
func (g *Grants) Settle() bool {
	if g.all.settled.Load() {
		return true
	}
	if time.Since(g.failed) < unsettledPause {
		return false
	}
	if g.all.Settle(g.conn.Ctx) != nil || g.conn.Ctx.Err() != nil {
		g.failed = time.Now()
		return false
	}
	return true
}

// awaitPending waits until no users are pending, and reports whether none are.
func (g *Grants) awaitPending() bool {
	_, applied := g.all.view()
	if applied == nil {
		return true
	}
	if time.Since(g.failed) < unsettledPause {
		return false
	}
	select {
	case <-applied:
		return true
	case <-time.After(pendingWait):
	case <-g.conn.Ctx.Done():
	}
	g.failed = time.Now()
	return false
}

// lookupUser learns the user's permissions.
func (g *Grants) lookupUser(r *command.Row) resp.Value {
	if !g.all.settled.Load() && r.NeedsUsers() {
		// A node that finds no leader can still be stopped.
		if !g.Settle() && (r.Name != "SHUTDOWN" || g.conn.Ctx.Err() != nil) {
			return reply.Loading(g.all.cfg.Backend)
		}
		if !g.conn.Who.Authed && !g.Admit() {
			return ErrNoAuth
		}
	}
	// Scripts and changes of users meet the replicated users, and not the pending ones.
	if r.Special && !g.awaitPending() {
		return errUsersPending
	}
	settled := g.all.settled.Load()
	users, pending := g.all.view()
	u := users.Get(g.conn.Who.User)
	switch {
	case u == nil:
		u = acl.Nobody(g.conn.Who.User)
	case u.Everything():
		u = nil
	}
	g.user, g.of = u, nil
	if settled && pending == nil {
		g.of = users
	}
	return resp.Nil
}

// deny logs what the client was denied.
func (g *Grants) deny(r acl.Refusal) {
	context := "toplevel"
	if g.conn.Gauges.InTx.Load() {
		context = "multi"
	}
	g.all.deny(r, context, g.conn.Describe())
}

func (c *Control) deny(r acl.Refusal, context, client string) {
	c.cfg.Log.Add(r, context, client, min(c.cfg.Settings.Load().Int("acllog-max-len", config.DefaultACLMaxLen), fsm.MaxDenied))
}

// Refused logs what scripts of this node's clients were denied.
func (c *Control) Refused(refused []acl.Refusal) {
	for _, r := range refused {
		c.deny(r, "lua", "")
	}
}

func textDenied(user string, r *command.Row) string {
	return fmt.Sprintf("User %s has no permissions to run the '%s' command", user, r.FullName())
}

// errDenied is the reply to a command that a user may not run.
func errDenied(why acl.Reason, user string, r *command.Row) resp.Value {
	switch why {
	case acl.DeniedCommand:
		return resp.Err("NOPERM " + textDenied(user, r))
	case acl.DeniedDatabase:
		return spec.ErrorID("database-denied").Reply()
	}
	return resp.Err("NOPERM No permissions to access a " + why.String())
}

// ErrDeniedNow is the reply to a command in EXEC that the user may not run any more.
func ErrDeniedNow(why acl.Reason) resp.Value {
	reason := map[acl.Reason]string{
		acl.DeniedDatabase: "no permission",
		acl.DeniedCommand:  "no permission to execute the command or subcommand",
		acl.DeniedKey:      "no permission to touch the specified keys",
		acl.DeniedChannel:  "no permission to access one of the channels used as arguments to the command",
	}[why]
	return resp.Err("NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. This command is no longer allowed for the following reason: " + reason)
}
