package move

import (
	"context"
	"errors"
	"fmt"
	"strings"
)

// A right is a command that a later step needs. If it would change anything, its arguments are wrong: a server checks that it
// has the command and that the user may run it, and only then rejects them.
type right struct {
	name string
	args []any
}

var (
	mayPause   = right{"CLIENT PAUSE", []any{"CLIENT", "PAUSE", "never", "WRITE"}}
	mayList    = right{"CLIENT LIST", []any{"CLIENT", "LIST", "TYPE", "none"}}
	mayKill    = right{"CLIENT KILL", []any{"CLIENT", "KILL", "TYPE", "none"}}
	mayGet     = right{"CONFIG GET", []any{"CONFIG", "GET", "none"}}
	maySet     = right{"CONFIG SET", []any{"CONFIG", "SET", "timeout", "never"}}
	mayFollow  = right{"REPLICAOF", []any{"REPLICAOF", "none", "none"}}
	mayLink    = right{"RAFT FOLLOW", []any{"RAFT", "FOLLOW", "none"}}
	mayInfo    = right{"INFO", []any{"INFO", "none"}}
	maySetUser = right{"ACL SETUSER", []any{"ACL", "SETUSER", "no name"}}
)

// need returns an error that names the rights which the side lacks.
func (s *Side) need(ctx context.Context, rights ...right) error {
	var lacking []string
	for _, r := range rights {
		client := s.open(0) // some commands change their connection
		err := client.Do(ctx, r.args...).Err()
		switch client.Close(); {
		case isReply(err) && strings.Contains(err.Error(), "while failing over"):
			return fmt.Errorf("%v is in a FAILOVER: wait for it, or send it FAILOVER ABORT", s)
		case isForbidden(err):
			lacking = append(lacking, r.name)
		case err != nil && !isReply(err):
			return s.fail(r.name, err)
		}
	}
	return s.lacks(lacking...)
}

var errNoRight = errors.New("does not let this user run")

func (s *Side) lacks(commands ...string) error {
	if len(commands) == 0 {
		return nil
	}
	return fmt.Errorf("%v %w %s", s, errNoRight, strings.Join(commands, ", "))
}

// needQueued is need for a command that has no argument to get wrong, so it is queued and discarded. A user
// without MULTI gets the benefit of the doubt.
func (s *Side) needQueued(ctx context.Context, command, subcommand string) error {
	client := s.open(0)
	defer client.Close() // which discards the transaction
	conn := client.Conn()
	if conn.Do(ctx, "MULTI").Err() == nil && isForbidden(conn.Do(ctx, command, subcommand).Err()) {
		return s.lacks(command + " " + subcommand)
	}
	return nil
}
