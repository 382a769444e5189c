package server

import (
	"bytes"
	"sync/atomic"

	"github.com/cespare/xxhash/v2"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/server/internal/command"
)

// The dashboards of Sidekiq and RQ retry a job by removing it, and adding it in a later request. That one has the job's
// only copy, so it counts as a worker's.

func removesMembers(r *command.Row) bool {
	return r.Group == spec.SortedSet && r.Flags&(spec.Write|spec.DenyOOM) == spec.Write
}

// A sidekiqRequeue follows one connection. Sidekiq removes by score, pushes one job, and puts the others of that score back.
type sidekiqRequeue struct {
	steps  int // commands that may still belong to it
	pushed bool
}

func (q *sidekiqRequeue) includes(r *command.Row) bool {
	return q.steps > 0 && (!q.pushed || r.Role == spec.AddsScored)
}

func (q *sidekiqRequeue) note(r *command.Row, args [][]byte) {
	if q.steps > 0 {
		q.steps, q.pushed = q.steps-1, q.pushed || r.Pushes
	}
	if removesMembers(r) {
		switch string(args[1][bytes.LastIndexByte(args[1], ':')+1:]) {
		case "retry", "dead", "schedule":
			*q = sidekiqRequeue{steps: 8}
		}
	}
}

// rqRequeues has hashes of the IDs that this node's clients have lately removed from RQ's registries. RQ may use another
// connection for each request.
type rqRequeues [1 << 12]atomic.Uint64

func (q *rqRequeues) slot(id []byte) (*atomic.Uint64, uint64) {
	hash := xxhash.Sum64(id)
	return &q[hash%uint64(len(q))], hash
}

func (q *rqRequeues) note(r *command.Row, args [][]byte) {
	if r.Name == "ZREM" && starts(args[1], "rq:") && !starts(args[1], "rq:wip:") && !starts(args[1], "rq:executions:") {
		slot, hash := q.slot(args[2])
		slot.Store(hash)
	}
}

// includes reports whether a command saves such a job, or one that has run before. Any node can tell the latter.
func (q *rqRequeues) includes(r *command.Row, args [][]byte) bool {
	id, ok := bytes.CutPrefix(storedKey(r, args), []byte("rq:job:"))
	if !ok {
		return false
	}
	for i := 2; i+1 < len(args); i += 2 {
		if string(args[i]) == "last_heartbeat" && len(args[i+1]) > 0 {
			return true
		}
	}
	slot, hash := q.slot(id)
	return slot.Load() == hash
}

func (c *sender) requeues(r *command.Row, args [][]byte) bool {
	return c.sidekiq.includes(r) || r.Group == spec.Hash && c.srv.rqRequeues.includes(r, args)
}
