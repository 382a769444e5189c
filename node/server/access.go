package server

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/internal/web"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/node/server/internal/config"
	"github.com/trivetdb/trivet/resp"
)

// grants are what a session knows of its user's permissions. Users never change in place: a
// change gives new ones, so comparing pointers shows whether the grants still hold.
type grants struct {
	of     *acl.Users // the users that this was looked up in; nil for not looked up
	user   *acl.User  // nil for one who may do everything
	failed time.Time  // when this node last did not know the users well enough
}

// unsettledPause is how long commands are refused at once after one has waited in vain for
// the users. It outlasts a pipeline.
const unsettledPause = 50 * time.Millisecond

// permit returns the error for a command that the user may not run.
func (s *session) permit(r *command.Row, args [][]byte) resp.Value {
	why, fail := s.judge(r, args)
	switch {
	case why == acl.Allowed || fail.IsError():
		return fail
	case why == acl.DeniedPattern && s.tx.open: // EXEC answers that
		return resp.Nil
	case why == acl.DeniedPattern:
		return fsm.SortDenied(args)
	}
	return errDenied(why, s.grants.user.Name, r)
}

// judge returns whether the user may run a command. For a user who may do everything that
// costs two comparisons.
func (s *session) judge(r *command.Row, args [][]byte) (acl.Reason, resp.Value) {
	if s.grants.of != s.srv.users.get() {
		if fail := s.lookupUser(r); fail.IsError() {
			return acl.DeniedCommand, fail
		}
	}
	if s.grants.user == nil {
		return acl.Allowed, resp.Nil
	}
	call := r.CallOf(args, r.ACL)
	why, at := s.grants.user.Check(call)
	if why != acl.Allowed && why != acl.DeniedPattern {
		s.deny(s.grants.user.Refuse(call, why, at))
	}
	return why, resp.Nil
}

// pendingWait is how long a command waits for pending users to be applied.
const pendingWait = 5 * time.Second

var errUsersPending = spec.ErrorID("users-pending").Reply()

// settle waits until this node has caught up with the leader once, and reports whether it has.
func (s *session) settle() bool {
	if s.srv.users.settled.Load() {
		return true
	}
	if time.Since(s.grants.failed) < unsettledPause {
		return false
	}
	if s.srv.Settle(s.Ctx) != nil || s.Ctx.Err() != nil {
		s.grants.failed = time.Now()
		return false
	}
	return true
}

// awaitPending waits until no users are pending, and reports whether none are.
func (s *session) awaitPending() bool {
	_, applied := s.srv.users.view()
	if applied == nil {
		return true
	}
	if time.Since(s.grants.failed) < unsettledPause {
		return false
	}
	select {
	case <-applied:
		return true
	case <-time.After(pendingWait):
	case <-s.Ctx.Done():
	}
	s.grants.failed = time.Now()
	return false
}

// lookupUser learns the user's permissions.
func (s *session) lookupUser(r *command.Row) resp.Value {
	if !s.srv.users.settled.Load() && r.NeedsUsers() {
		// A node that finds no leader can still be stopped.
		if !s.settle() && (r.Name != "SHUTDOWN" || s.Ctx.Err() != nil) {
			return s.srv.loading()
		}
		if !s.Who.Authed && !s.admit() {
			return errNoAuth
		}
	}
	// Scripts and changes of users meet the replicated users, and not the pending ones.
	if r.Special && !s.awaitPending() {
		return errUsersPending
	}
	settled := s.srv.users.settled.Load()
	users, pending := s.srv.users.view()
	u := users.Get(s.Who.User)
	switch {
	case u == nil:
		u = acl.Nobody(s.Who.User)
	case u.Everything():
		u = nil
	}
	s.grants.user, s.grants.of = u, nil
	if settled && pending == nil {
		s.grants.of = users
	}
	return resp.Nil
}

// deny logs what the client was denied.
func (s *session) deny(r acl.Refusal) {
	context := "toplevel"
	if s.tx.open || s.call.inExec {
		context = "multi"
	}
	s.srv.deny(r, context, s.Describe())
}

func (s *Server) deny(r acl.Refusal, context, client string) {
	s.aclLog.Add(r, context, client, min(s.settings.Load().Int("acllog-max-len", config.DefaultACLMaxLen), fsm.MaxDenied))
}

// Refused logs what scripts of this node's clients were denied.
func (s *Server) Refused(refused []acl.Refusal) {
	for _, r := range refused {
		s.deny(r, "lua", "")
	}
}

// awaitUsers waits until this node has applied the change of users that the client is about
// to be told of, so that no later check here uses the old ones. Reading anything does that,
// since a read waits for what this node's clients were told of.
func (s *session) awaitUsers() {
	s.srv.opts.Backend.Read(s.Ctx, fsm.Request{Command: txRevision, Args: [][]byte{nil, nil}}, false)
}

// currentUsers returns the cluster's users after all that the client has sent so far. The
// error ends the session.
func (s *session) currentUsers() (*acl.Users, resp.Value, error) {
	if err := s.submit(); err != nil {
		return nil, resp.Nil, err
	}
	req := fsm.Request{Command: txRevision, Args: [][]byte{nil, nil}}
	if _, err := s.srv.opts.Backend.Read(s.Ctx, req, true); err != nil {
		if !errors.Is(err, ErrNoLeader) {
			return nil, resp.Nil, err
		}
		return nil, s.srv.loading(), nil
	}
	return s.srv.users.get(), resp.Nil, nil
}

func textDenied(user string, r *command.Row) string {
	return fmt.Sprintf("User %s has no permissions to run the '%s' command", user, r.FullName())
}

// errDenied is the reply to a command that a user may not run.
func errDenied(why acl.Reason, user string, r *command.Row) resp.Value {
	if why == acl.DeniedCommand {
		return resp.Err("NOPERM " + textDenied(user, r))
	}
	return resp.Err("NOPERM No permissions to access a " + why.String())
}

// errDeniedNow is the reply to a command in EXEC that the user may not run any more.
func errDeniedNow(why acl.Reason) resp.Value {
	reason := map[acl.Reason]string{
		acl.DeniedCommand: "no permission to execute the command or subcommand",
		acl.DeniedKey:     "no permission to touch the specified keys",
		acl.DeniedChannel: "no permission to access one of the channels used as arguments to the command",
	}[why]
	return resp.Err("NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. This command is no longer allowed for the following reason: " + reason)
}

// errProtected is Redis's, word for word.
var errProtected = resp.Err("DENIED Redis is running in protected mode because protected mode is enabled and no password is set for the default user. " +
	"In this mode connections are only accepted from the loopback interface. " +
	"If you want to connect from external computers to Redis you may adopt one of the following solutions: " +
	"1) Just disable protected mode sending the command 'CONFIG SET protected-mode no' from the loopback interface by connecting to Redis from the same host the server is running, " +
	"however MAKE SURE Redis is not publicly accessible from internet if you do so. Use CONFIG REWRITE to make this change permanent. " +
	"2) Alternatively you can just disable the protected mode by editing the Redis configuration file, and setting the protected mode option to 'no', and then restarting the server. " +
	"3) If you started the server manually just for testing, restart it with the '--protected-mode no' option. " +
	"4) Set up an authentication password for the default user. " +
	"NOTE: You only need to do one of the above things in order for the server to start accepting connections from the outside.")

// protectedMode reports whether clients from other machines are refused as long as the
// default user needs no password.
func (s *Server) protectedMode() bool { return s.config.Value("protected-mode") == "yes" }

// isRemote reports whether an address is on another machine, as far as it tells.
func isRemote(addr net.Addr) bool {
	tcp, ok := addr.(*net.TCPAddr)
	return ok && !tcp.IP.IsLoopback()
}

// protects reports whether protected mode refuses clients from addr.
func (s *Server) protects(addr net.Addr) bool {
	if !isRemote(addr) || !s.protectedMode() {
		return false
	}
	u := s.users.get().Get(acl.Default)
	return u != nil && u.Open()
}

// protection returns the error for a client that protected mode refuses. A node that has
// just started may not know of a newer password, so it asks the others first.
func (s *session) protection() resp.Value {
	addr := s.Net.RemoteAddr()
	if !s.srv.protects(addr) {
		return resp.Nil
	}
	if s.srv.Settle(s.Ctx) != nil {
		return s.srv.loading()
	}
	if s.srv.protects(addr) {
		return errProtected
	}
	return resp.Nil
}

// Look reports whether somebody may see by HTTP what RAFT STATUS shows: a user who may run
// that command. Given says that the request has a user and a password; without them it
// counts as the default user's, if that one needs no password.
func (s *Server) Look(from net.Addr, user, password string, given bool) web.Access {
	return s.httpAccess("/status", "STATUS", from, user, password, given)
}

// MayProfile is like Look, for profiles of the process. They are for administrators, which here
// means those who may copy all data with RAFT BACKUP.
func (s *Server) MayProfile(from net.Addr, user, password string, given bool) web.Access {
	if !s.users.settled.Load() && s.users.get().Get(acl.Default).Open() {
		return web.Unknown // the cluster may have a password that this node has not heard of yet
	}
	return s.httpAccess("/debug/pprof/", "BACKUP", from, user, password, given)
}

// Scraper returns the user whose queues a request for the metrics may see, or nil. A node that does not know the users yet
// does not call a password wrong, so that it can still be monitored.
func (s *Server) Scraper(from net.Addr, user, password string, given bool) (_ *acl.User, wrong bool) {
	u, access := s.httpLogin("/metrics", from, user, password, given)
	if u != nil && u.NoPass && isRemote(from) && !s.users.settled.Load() {
		return nil, false // the cluster may have a password that this node has not heard of yet
	}
	return u, given && access == web.Unknown
}

// httpLogin returns the user of a request, or nil and why there is none.
func (s *Server) httpLogin(path string, from net.Addr, user, password string, given bool) (*acl.User, web.Access) {
	name := acl.Default
	if given {
		name = cmp.Or(user, acl.Default)
	}
	u := s.users.get().Get(name)
	switch wrong := given && (u == nil || !u.Admits(acl.Hash([]byte(password)))); {
	case wrong && !s.users.settled.Load():
		return nil, web.Unavailable
	case wrong:
		s.deny(acl.Refusal{User: name, Reason: acl.DeniedAuth, Object: path}, "toplevel", "addr="+from.String())
		return nil, web.Unknown
	case !given && (u == nil || !u.Open()):
		return nil, web.Unknown
	}
	return u, web.Granted
}

// httpAccess decides a request for a path that needs the permission of a subcommand of RAFT.
func (s *Server) httpAccess(path, subcommand string, from net.Addr, user, password string, given bool) web.Access {
	u, access := s.httpLogin(path, from, user, password, given)
	switch {
	case u == nil:
		return access
	case u.Name == acl.Default && (s.protects(from) || !given && isRemote(from) && !s.users.settled.Load()):
		return web.Forbidden // a node that has just started may not know of the password yet
	case u.Everything():
		return web.Granted
	}
	r := s.table.FindPath([]byte("RAFT|" + subcommand))
	if why, _ := u.Check(r.CallOf([][]byte{[]byte("RAFT"), []byte(subcommand)}, r.ACL)); why != acl.Allowed {
		return web.Forbidden
	}
	return web.Granted
}
