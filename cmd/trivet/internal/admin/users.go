package admin

import (
	"errors"
	"fmt"
	"strings"

	"github.com/trivetdb/trivet/cmd/trivet/internal/display"
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/spec"
)

// ErrExposes refuses to load protected data into an open cluster.
var ErrExposes = errors.New("the data come from a cluster with passwords, and this cluster needs none: " +
	"give it a password first, since the data do not record --password; to load them anyway, add --users or --skip-users")

// UsersOption returns the words that tell a node which users to take.
func UsersOption(users acl.Import) []string {
	switch users {
	case acl.ImportAll:
		return []string{"USERS", "ALL"}
	case acl.ImportNone:
		return []string{"USERS", "NONE"}
	}
	return []string{"USERS", "UNASKED"}
}

// explainUsers names the flags for a node's refusal to load users.
func explainUsers(err error, users acl.Import) error {
	switch {
	case spec.ErrorID("users-exposed").Matches(err):
		return ErrExposes
	case spec.ErrorID("users-level").Matches(err) && users != acl.ImportAll:
		return fmt.Errorf("%w, or add --users to take the backup's", err)
	}
	return err
}

// A Restored is the outcome of a restore.
type Restored struct {
	Index, Keys string   // of the backup
	LeftOut     []string // its users that the cluster has not taken
	users       acl.Import
}

// Note says what was left out and how to get it, or is empty.
func (r Restored) Note() string {
	if len(r.LeftOut) == 0 {
		return ""
	}
	if r.users == acl.ImportAll {
		return "the default user stays as it is, because the nodes' configuration sets its password"
	}
	return fmt.Sprintf("the cluster keeps its own users, and has left out the backup's: %s. To take them, restore again with --force --users",
		display.Escape(strings.Join(r.LeftOut, ", ")))
}
