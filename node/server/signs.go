package server

import (
	"bytes"
	"strconv"

	"github.com/trivetdb/trivet/fsm/spec"
)

// Libraries put a job back on a connection that never pops, and producers may share its host. But what they send gives
// them away. A request with such a sign counts as a worker's, which only gets it more space in a full cluster.

// signBytes is how much of a job's end is searched. Sidekiq and Celery put their own fields after the arguments.
const signBytes = 16 << 10

// hasSign reports whether a command is one that only workers send. Scarce reports whether it is worth reading a job.
func hasSign(r *row, args [][]byte, scarce func() bool) bool {
	switch {
	case r.Pushes:
		job := args[len(args)-1]
		return len(job) > 0 && job[0] == '{' && scarce() && isReturned(r, job[max(len(job)-signBytes, 0):])
	case r.Role == spec.AddsScored: // Sidekiq's failed jobs, the jobs that Celery holds, and huey's delayed ones
		name := args[1][bytes.LastIndexByte(args[1], ':')+1:]
		return string(name) == "retry" || string(name) == "dead" || bytes.HasSuffix(name, []byte("unacked_index")) ||
			bytes.HasPrefix(name, []byte("huey.schedule."))
	case runsLua(r): // BullMQ's scripts that take, renew or finish a job
		keys, _ := strconv.Atoi(string(args[2]))
		for _, key := range args[3:][:min(max(keys, 0), len(args)-3)] {
			if bytes.HasSuffix(key, []byte(":stalled")) {
				return true
			}
		}
	}
	return false
}

// isReturned recognises a job that Sidekiq puts back when it stops, and one that a Celery task sends.
func isReturned(r *row, job []byte) bool {
	has := func(text string) bool { return bytes.Contains(job, []byte(text)) }
	return r.Name == "RPUSH" && has(`"jid":"`) || has(`"parent_id": "`) && has(`"delivery_tag": "`)
}
