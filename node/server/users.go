package server

import (
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/node/server/internal/access"
)

// Users as a file has them. Package node/server/internal/access explains these.
type (
	UserLine     = access.UserLine
	PendingUsers = access.PendingUsers
)

// ParseUsers reads users, one per line as ACL LIST shows them. The error lists all faults, and contains no password.
func ParseUsers(text string) ([]UserLine, error) { return access.ParseUsers(text) }

// SetUsers tells the server of the users; see access.Control.SetUsers.
func (s *Server) SetUsers(users *acl.Users, deleted []string) {
	s.Control.SetUsers(users, deleted)
	s.throttle.Reset() // a user's limit may have been raised
}
