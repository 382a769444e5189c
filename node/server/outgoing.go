package server

import (
	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/resp"
)

// outgoing returns a command as it goes into the log. That differs from what the client
// sent for scripts, which run as the client's user, and for changes of users, which are
// checked here. Users are those that the command will find.
func (s *session) outgoing(r *command.Row, args [][]byte, users **acl.Users) (*fsm.Command, [][]byte, resp.Value) {
	switch {
	case r.ChangesUsers:
		args, fail := s.srv.checkUsers(r, args, users)
		return r.Command, args, fail
	case s.grants.user != nil || s.Who.User != acl.Default:
		c, args := fsm.As(s.Who.User, r.Command, args)
		return c, args, resp.Nil
	}
	return r.Command, args, resp.Nil
}

// prepare is outgoing for a command outside of a transaction. The error ends the session.
func (s *session) prepare(r *command.Row, args [][]byte) (c *fsm.Command, out [][]byte, fail resp.Value, err error) {
	var users *acl.Users
	if r.ChangesUsers {
		if users, fail, err = s.currentUsers(); err != nil || fail.IsError() {
			return nil, nil, fail, err
		}
	}
	c, out, fail = s.outgoing(r, args, &users)
	return c, out, fail, nil
}

// refuseOutgoing answers a command that turned out to be wrong when it was to go into the log.
func (s *session) refuseOutgoing(r *command.Row, fail resp.Value) error {
	if !fail.IsError() {
		return nil
	}
	if err := s.submit(); err != nil {
		return err
	}
	s.observe(r, 0, fail)
	return s.reply(fail)
}
