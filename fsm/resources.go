package fsm

import (
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/internal/settings"
)

// noteTake records that a job was taken.
func (s *State) noteTake() {
	if level.Shortages.On(s.level) {
		s.shortage.Taken(s.now)
	}
}

// gauges is a State as the Gauges of a shortage.
type gauges State

func (g *gauges) PinnedLimit() int { return (*State)(g).pinnedLimit() }

func (g *gauges) Short(r limits.Resource) bool {
	if r == limits.DiskSpace {
		return settings.IsDiskFull(g.settings)
	}
	return (*State)(g).crowded()
}

func (g *gauges) Used(r limits.Resource) int64 {
	if r == limits.DiskSpace { // scripts have their own limit, and are cached even if their request is refused
		return (*State)(g).Bytes() - int64(g.scripts.Bytes)
	}
	return int64(g.keys.Pinned())
}

// Enqueues reports whether a command does nothing but add jobs to a list or stream.
func Enqueues(c *Command) bool { return limits.Enqueues(c.Row) }

// Produces reports whether a command, sent outside a transaction or script, is a producer's: it
// enqueues, or stores a string without a time to live. A shortage refuses it unless Group.Worker is set.
func Produces(c *Command, args [][]byte) bool { return limits.Produces(c.Row, args) }
