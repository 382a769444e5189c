package server

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/server/internal/client"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/node/server/internal/pubsub"
	"github.com/trivetdb/trivet/resp"
)

// A userTable has the users as this node knows them.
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
type userTable struct {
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

func (t *userTable) get() *acl.Users { return t.now.Load() }

// set makes a change under the lock, and returns the users before and after.
func (t *userTable) set(change func()) (old, now *acl.Users) {
	t.mu.Lock()
	defer t.mu.Unlock()
	change()
	now = t.replicated
	if t.pending != nil {
		if t.pending.Default != nil {
			now, _ = now.Edit(acl.Default, t.pending.Default(now.Get(acl.Default)), nil)
		}
		for _, name := range t.pending.Gone {
			now = now.Without(name)
		}
		for _, u := range t.pending.Users {
			now = now.With(u)
		}
	}
	if len(t.configured) > 0 {
		now = now.WithPassword(t.configured...)
	}
	return t.now.Swap(now), now
}

// view returns the users. While some are pending, applied is not nil.
func (t *userTable) view() (users *acl.Users, applied <-chan struct{}) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.get(), t.applied
}

// first returns the hash of the first configured password, "" for none.
func (t *userTable) first() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.configured) == 0 {
		return ""
	}
	return t.configured[0]
}

// Users returns the users with the configured passwords applied, or nil until this node has
// caught up with the leader. It does not wait for a command that is running.
func (s *Server) Users() *acl.Users {
	if !s.users.settled.Load() {
		return nil
	}
	return s.users.get()
}

// SetPasswords replaces the configured passwords of the default user. Clients that are logged
// in stay so.
func (s *Server) SetPasswords(passwords []string) {
	s.users.set(func() { s.users.configured = hashes(passwords) })
}

// SetPendingUsers has clients checked against p before the replicated state has it. Nil says that
// the state has caught up. It does not block.
func (s *Server) SetPendingUsers(p *PendingUsers) {
	t := &s.users
	old, now := t.set(func() {
		switch {
		case p != nil && t.pending == nil:
			t.applied = make(chan struct{})
		case p == nil && t.pending != nil:
			close(t.applied)
			t.applied = nil
		}
		t.pending = p
	})
	s.recheckSessions(old, now, nil)
}

func hashes(passwords []string) (all []string) {
	for _, p := range passwords {
		all = append(all, acl.Hash([]byte(p)))
	}
	return all
}

// SetUsers tells the server of the users. The node calls it when they have changed, before
// any client is told so. It closes the connections of users who were deleted, even if new
// ones have their names by now, and of those who subscribe to what they may not any more.
func (s *Server) SetUsers(users *acl.Users, deleted []string) {
	t := &s.users
	old, now := t.set(func() {
		t.replicated = users
		if t.pending != nil { // its users stay, whatever a restore does to the replicated ones
			deleted = slices.DeleteFunc(slices.Clone(deleted), func(name string) bool {
				return slices.ContainsFunc(t.pending.Users, func(u *acl.User) bool { return u.Name == name })
			})
		}
	})
	if old != nil {
		s.throttle.Reset() // a user's limit may have been raised
		s.recheckSessions(old, now, deleted)
	}
}

func (s *Server) recheckSessions(old, users *acl.Users, deleted []string) {
	settled := s.users.settled.Load()
	for _, se := range s.conns.List() {
		if slices.Contains(deleted, se.Identity().User) {
			se.Retire()
			continue
		}
		recheck(se, old, users, settled)
	}
	s.hub.Each(func(k pubsub.Kind, name string, to pubsub.Subscriber) {
		se := to.(*client.Conn)
		if u := users.Get(se.Identity().User); u != nil && !u.HasChannel(name, k == pubsub.Pattern) {
			se.Retire()
		}
	})
}

// Settle waits until this node knows the users as well as all others do. After that the log
// keeps them up to date.
func (s *Server) Settle(ctx context.Context) error {
	if s.users.settled.Load() {
		return nil
	}
	if err := s.opts.Backend.Settle(ctx); err != nil {
		return err
	}
	s.users.settled.Store(true)
	return nil
}

// recheck closes the connection if its user is gone. Before the node has settled, it also
// does if the user's credentials differ: the client may have used an outdated password.
func recheck(s *client.Conn, old, users *acl.Users, settled bool) {
	who := s.Identity()
	was, is := old.Get(who.User), users.Get(who.User)
	switch {
	case was == is:
	case is == nil, !settled && who.Authed && !is.SameCredentials(was):
		s.Retire()
	}
}

// admit authenticates a client as the default user, if that needs no password.
func (s *session) admit() bool {
	if u := s.srv.users.get().Get(acl.Default); u == nil || !u.Open() || s.srv.protects(s.Net.RemoteAddr()) {
		return false
	}
	s.trust(true)
	return true
}

// authenticate logs the client in, or returns the error. How is the command that asks.
func (s *session) authenticate(how, name, password []byte) resp.Value {
	hash := acl.Hash(password)
	admitted := func() bool {
		u := s.srv.users.get().Get(string(name))
		return u != nil && u.Admits(hash)
	}
	if !admitted() {
		if !s.settle() {
			return s.srv.loading()
		}
		// The user may have been made, or the password changed, at another node just now.
		_, _ = s.srv.opts.Backend.CatchUp(s.Ctx, true) // without a leader, the known users have to do
		if !admitted() {
			s.deny(acl.Refusal{User: string(name), Reason: acl.DeniedAuth, Object: string(how)})
			return errWrongPass
		}
	}
	s.become(string(name))
	s.trust(true)
	return resp.OK
}

// become changes the user. The grants are looked up again at the next command.
func (s *session) become(user string) {
	s.Become(user)
	s.grants = grants{}
}

// trust says whether the client is authenticated. Others may only send small requests.
func (s *session) trust(authed bool) {
	s.Set(func(who *client.Identity) { who.Authed = authed })
	limits := resp.GuestLimits
	if authed {
		limits = s.requestLimits()
	}
	s.Reader.SetLimits(limits)
}

// A vocabulary has the commands that rules may name. Aliases have no permissions of their
// own.
type vocabulary struct{ *command.Table }

func (v vocabulary) row(name string) *command.Row {
	r := v.FindPath([]byte(name))
	if r == nil || r.Permission() != r.Row {
		return nil
	}
	return r
}

// Has implements acl.Names.
func (v vocabulary) Has(name string) bool { return v.row(name) != nil || command.IsAbsent(name) }

// Container implements acl.Names.
func (v vocabulary) Container(name string) bool {
	r := v.row(name)
	return r != nil && r.Flags&spec.Container != 0 || name == "hotkeys"
}

// checkUsers returns the arguments of a command that changes users as they go into the log:
// with hashes instead of passwords. It refuses rules that this node does not know. Users
// are those that the command will find; checkUsers applies the command to them.
func (s *Server) checkUsers(r *command.Row, args [][]byte, users **acl.Users) ([][]byte, resp.Value) {
	if r.Name != "ACL|SETUSER" {
		for _, arg := range args[2:] {
			if name := string(arg); name != acl.Default && (*users).Get(name) != nil {
				*users = (*users).Without(name)
			}
		}
		return args, resp.Nil
	}
	name := string(args[2])
	rules := make([]string, 0, len(args)-2)
	for _, arg := range args[3:] {
		rules = append(rules, string(arg))
	}
	changed, fault := (*users).Edit(name, rules, vocabulary{s.table})
	if fault != "" {
		return nil, resp.Err("ERR " + fault)
	}
	*users = changed
	rules = acl.Sealed(rules)
	if first := s.users.first(); name == acl.Default && first != "" {
		rules = slices.Insert(rules, 0, acl.Configured+first)
	}
	out := slices.Clone(args[:3])
	for _, rule := range rules {
		out = append(out, []byte(rule))
	}
	return out, resp.Nil
}
