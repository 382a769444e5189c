package server

import (
	"errors"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/resp"
)

// prepare is access.Grants.Outgoing for a command outside of a transaction. The error ends the session.
func (s *session) prepare(r *command.Row, args [][]byte) (c *fsm.Command, out [][]byte, fail resp.Value, err error) {
	var users *acl.Users
	if r.ChangesUsers {
		if users, fail, err = s.currentUsers(); err != nil || fail.IsError() {
			return nil, nil, fail, err
		}
	}
	c, out, fail = s.grants.Outgoing(r, args, &users)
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
	return s.srv.KnownUsers(), resp.Nil, nil
}
