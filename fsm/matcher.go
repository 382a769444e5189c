package fsm

import (
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/glob"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/resp"
)

// A Matcher matches glob patterns for a command that the node answers itself. Clients
// choose the patterns, which may be slow to match, so the work is limited as for other
// commands. The zero Matcher allows no work; see NewMatcher.
type Matcher struct{ meter cost.Meter }

// NewMatcher returns a Matcher that may take that many steps of package cost. A command
// has cost.Limit.
func NewMatcher(steps int) Matcher { return Matcher{cost.New(steps)} }

// Match reports whether s matches the pattern. Beyond the limit it always returns false;
// see Err.
func (m *Matcher) Match(pattern, s string) bool {
	if m.Left() < 0 {
		return false
	}
	ok, steps := glob.Count(pattern, s, m.Left())
	return m.meter.Spend(1+steps) && ok
}

// Left returns how many steps are left, -1 beyond the limit.
func (m *Matcher) Left() int { return m.meter.Left() }

// Err returns the error reply if the limit was exceeded, else Nil.
func (m *Matcher) Err() resp.Value {
	if m.Left() < 0 {
		return limits.ErrWork
	}
	return resp.Nil
}
