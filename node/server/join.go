package server

import (
	"slices"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/server/internal/clientmem"
	"github.com/trivetdb/trivet/node/server/internal/command"
)

// Whatever cannot join the writes at hand has to wait for their commit, and then for its own. This file says what can.

const (
	// maxJoinedReads is how many reads go into the log with one group. Every node runs them, so a longer run is
	// cheaper after the commit.
	maxJoinedReads = 256
	// maxJoinedBytes is the size of the keys of such a read, if its work grows with that.
	maxJoinedBytes = 64 << 10
)

var memoryUsage = fsm.Lookup("MEMORY|USAGE")

// mayJoin reports whether the client's commands may be answered out of one group, whatever they are.
func (s *session) mayJoin() bool {
	return !s.Classic && !s.feeds.Fed() && s.replies == repliesOn
}

// readJoins reports whether a read goes into the log with the writes at hand.
func (s *session) readJoins(r *command.Row, args [][]byte) bool {
	w := &s.writes
	if w.group == nil || w.reads >= maxJoinedReads || r.RunsLua() || !s.mayJoin() {
		return false
	}
	if s.admission.Scarce() || !s.srv.opts.Backend.HasLeader() { // it must not fail with the writes
		return false
	}
	keys := r.KeysOf(args)
	if len(keys) == 0 {
		return false
	}
	bytes := int64(0)
	if r.Heavy() { // the others cost no more than their reply, and the turn for replies bounds that
		for _, at := range keys {
			bytes += s.peek(memoryUsage, nil, args[at]).Int
		}
	}
	return bytes <= maxJoinedBytes
}

// execJoins reports whether the open transaction may share a group with other requests.
func (s *session) execJoins() bool {
	tx, bytes := &s.tx, 0
	if g := s.writes.group; g != nil {
		bytes = g.Size()
	}
	special := func(q clientmem.Queued) bool { return q.Row.Command == nil || q.Row.ChangesUsers }
	small := !tx.Spooled() && bytes+tx.Resident() < maxGroupBytes
	return small && s.mayJoin() && !slices.ContainsFunc(tx.Queue, special) && fsm.FeaturePipelines.On(s.srv.opts.Backend.Level())
}
