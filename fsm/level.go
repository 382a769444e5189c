package fsm

import (
	"fmt"

	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// The cluster's level is a feature gate: new behaviour stays off until every member
// supports it. The leader raises the level through the log, so that an entry is always
// applied at the level it was written for, also when the log is replayed.
const (
	// LevelBounds limits the work and the replies of a command, see work.go. A command
	// that exceeds them is rolled back.
	LevelBounds = 1

	// LevelParts allows large writes, which come in parts, see large.go.
	LevelParts = 2

	// LevelAnswers gives the replies of Redis 7.2 where those of 7.0 differ, and lets scripts
	// call blocking commands, which do not wait there. It also adds commands (those with the
	// flag Recent) and options of Redis 7.4 and later.
	LevelAnswers = 3

	// LevelBacklog keeps queues working when their backlog is large. Among other things, the
	// limits of a request grow with the data that it handles, see budget.go.
	LevelBacklog = 4

	// LevelGuards makes a link remember whom it follows (linksource.go), ends the feed after a recovery, keeps
	// function libraries from a restore without FORCE, and adds the settings for Sentinel groups.
	LevelGuards = 5

	// NewestLevel is the highest level that this version knows.
	NewestLevel = LevelGuards
)

// at reports whether the command may use what came with a level. A read always may: its
// reply concerns one node only.
func (tx *Tx) at(level uint64) bool { return !tx.write || tx.st.level >= level }

// LevelOf returns the level below which a command with these flags is unknown.
func LevelOf(flags spec.Flag) uint64 {
	switch {
	case flags&spec.Newer != 0:
		return LevelBacklog
	case flags&spec.Recent != 0:
		return LevelAnswers
	}
	return 0
}

var levelCode = code{
	"TX|LEVEL": txLevel,
}

// Level returns the cluster's level.
func (s *State) Level() uint64 { return s.level }

// txLevel raises the level after this entry. It never lowers it.
func txLevel(tx *Tx, args [][]byte) resp.Value {
	n, ok := num.Parse(args[1])
	switch {
	case !ok || n < 0:
		return errSyntax
	case n > NewestLevel:
		tx.fault = fmt.Errorf("level %d of the cluster, past %d: %w", n, NewestLevel, ErrNewer)
		return resp.Nil
	}
	tx.st.raised = max(tx.st.raised, uint64(n))
	return resp.OK
}

// raise applies the level that the entry asked for.
func (s *State) raise() {
	s.level = max(s.level, s.raised)
	s.raised = 0
}

func encodeLevel(e *value.Encoder, f *Frozen) { e.Uvarint(f.level) }

func decodeLevel(d *value.Decoder, s *State) {
	again := s.level > 0
	switch s.level = d.Uvarint(); {
	case d.Err != nil:
	case again || s.level == 0:
		d.Fail("level that is wrong")
	case s.level > NewestLevel:
		d.Err = fmt.Errorf("state of level %d of the cluster, past %d: %w", s.level, NewestLevel, ErrNewer)
	}
}
