package server

import (
	"bytes"
	"errors"
	"strings"

	"github.com/trivetdb/trivet/resp"
)

// jobActionMark starts the scripts with which package queues retries, deletes and moves jobs.
// The node logs them itself, so the log has the real user and result whichever client sent them.
const jobActionMark = "-- trivet job action\n"

// jobActionFields name the first arguments of such a script; see node/queues/lua/prelude.lua.
var jobActionFields = [...]string{"action", "library", "queue", "state", "ids", "to"}

// maxJobActionField limits a field in the log, in bytes.
const maxJobActionField = 512

// A jobAction is such a script in the group at hand.
type jobAction struct {
	place int // in writes.rows
	attrs []any
}

// appendJobAction adds a script to actions if it is a job action.
func appendJobAction(actions []jobAction, place int, args [][]byte) []jobAction {
	const first = 4 // after EVAL, the script, the number of keys and one key
	if len(args) < first+len(jobActionFields) || !bytes.HasPrefix(args[1], []byte(jobActionMark)) {
		return actions
	}
	a := jobAction{place: place}
	for i, name := range jobActionFields {
		if value := args[first+i]; len(value) > 0 {
			a.attrs = append(a.attrs, name, string(value[:min(len(value), maxJobActionField)]))
		}
	}
	return append(actions, a)
}

// logJobActions logs the job actions of a group that was submitted, with its replies or its error.
func (s *session) logJobActions(replies []resp.Value, err error) {
	for _, a := range s.writes.actions {
		jobs, outcome := int64(0), "ok"
		switch {
		case errors.Is(err, ErrNoLeader):
			outcome = "no leader"
		case err != nil || a.place >= len(replies):
			outcome = "unknown"
		case replies[a.place].IsError():
			outcome = errorCode(replies[a.place].Str)
		case len(replies[a.place].Elems) >= 2:
			reply := replies[a.place].Elems
			if jobs = reply[0].Int; reply[1].Str != "" {
				outcome = errorCode(reply[1].Str)
			}
		}
		attrs := append([]any{"user", s.who.user, "client", s.conn.RemoteAddr().String(), "db", s.who.db}, a.attrs...)
		s.srv.log.Info("job action", append(attrs, "jobs", jobs, "outcome", outcome)...)
	}
	s.writes.actions = nil
}

// errorCode returns the first word of an error. The rest may quote a value.
func errorCode(text string) string {
	code, _, _ := strings.Cut(text[:min(len(text), 32)], " ")
	return code
}
