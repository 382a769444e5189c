package server

import (
	"bytes"
	"cmp"
	"strings"

	"github.com/trivetdb/trivet/resp"
)

// jobActionMark starts the scripts with which package queues retries, deletes and moves jobs.
// The node logs them itself, so the log has the real user and result whichever client sent them.
const jobActionMark = "-- trivet job action\n"

// jobActionFields name the first arguments of such a script; see node/queues/internal/action/prelude.lua.
var jobActionFields = [...]string{"action", "library", "queue", "state", "ids", "to"}

// maxJobActionField limits a field in the log, in bytes.
const maxJobActionField = 512

// A jobAction is such a script in the group at hand.
type jobAction struct {
	place int // in writes.rows
	attrs []any
}

// firstField comes after EVAL, the script, the number of keys and one key.
const firstField = 4

func isJobAction(args [][]byte) bool {
	return len(args) >= firstField+len(jobActionFields) && bytes.HasPrefix(args[1], []byte(jobActionMark))
}

// pausesQueue reports whether a job action pauses or resumes a queue. A full cluster cannot drain one that stays paused.
func pausesQueue(args [][]byte) bool {
	return string(args[firstField]) == "pause" || string(args[firstField]) == "resume"
}

// appendJobAction adds a script to actions if it is a job action.
func appendJobAction(actions []jobAction, place int, args [][]byte) []jobAction {
	if !isJobAction(args) {
		return actions
	}
	a := jobAction{place: place}
	for i, name := range jobActionFields {
		if value := args[firstField+i]; len(value) > 0 {
			a.attrs = append(a.attrs, name, string(value[:min(len(value), maxJobActionField)]))
		}
	}
	return append(actions, a)
}

// logJobAction logs a job action with its reply, which is Nil if the outcome is unknown.
func (s *session) logJobAction(a jobAction, reply resp.Value) {
	jobs, outcome := int64(0), "unknown"
	switch {
	case reply.IsError():
		outcome = errorCode(reply.Str)
	case len(reply.Elems) >= 2:
		jobs, outcome = reply.Elems[0].Int, cmp.Or(errorCode(reply.Elems[1].Str), "ok")
	}
	attrs := append([]any{"user", s.Who.User, "client", s.Net.RemoteAddr().String(), "db", s.Who.DB}, a.attrs...)
	s.srv.log.Info("job action", append(attrs, "jobs", jobs, "outcome", outcome)...)
}

// logUnansweredJobActions logs the actions of a group whose session ends before their replies.
func (s *session) logUnansweredJobActions() {
	for _, a := range s.writes.actions {
		s.logJobAction(a, resp.Nil)
	}
	s.writes.actions = nil
}

// errorCode returns the first word of an error. The rest may quote a value.
func errorCode(text string) string {
	code, _, _ := strings.Cut(text[:min(len(text), 32)], " ")
	return code
}
