package expiry

import (
	"slices"

	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/resp"
)

// Commands has the handler that sets the time back.
var Commands = exec.Family{"TX|SETBACK": {Run: setBack}}

// setBack takes the Total of the exec.Setback that the leader has seen, and how many milliseconds to go back. It replies
// whether it has. It has not if the time was set back meanwhile, or if an expired key is left, which would come back to life.
func setBack(tx *exec.Tx, args [][]byte) resp.Value {
	s := tx.Store()
	seen, ok := num.Parse(args[1])
	by, ok2 := num.Parse(args[2])
	switch {
	case !ok || !ok2 || by <= 0 || !tx.Has(level.TimeResets):
		return errs.Syntax
	case !tx.Write || seen != s.Setback.Total || by > s.Now || by > exec.MaxSetback-seen || hasExpired(s):
		return exec.Bool(false)
	}
	s.Setback = exec.Setback{Total: seen + by, Last: by, At: s.Setback.LogTime(s.Now)}
	if !s.Follows() { // a standby's deadlines go by the time of its primary
		allocated := tx.Allocated()
		newShift(s, by).apply()
		tx.Allocate(allocated - tx.Allocated()) // the time has to return, whatever that takes
	}
	s.Now -= by
	tx.Now = s.Now
	rewindRecords(s, by)
	s.Recorder.CutOff() // the marks of a stream only grow
	s.Entry.EndsWindow = true
	return exec.Bool(true)
}

// hasExpired reports whether a sweep has yet to remove a key or a field. A standby leaves that to its primary.
func hasExpired(s *exec.Store) bool {
	d, _ := NextDue(&s.Keys, keyspace.JobsDB)
	return d != nil && d.At <= s.Now && !s.Follows()
}

// rewindRecords moves the times that the state keeps about itself, so that none is in the future.
func rewindRecords(s *exec.Store, by int64) {
	earlier := func(at int64) int64 { return max(at-by, 0) }
	if s.Loading != nil {
		l := *s.Loading // a frozen view may share it
		l.At = earlier(l.At)
		s.Loading = &l
	}
	s.Large = slices.Clone(s.Large)
	for i := range s.Large {
		s.Large[i].At = earlier(s.Large[i].At)
	}
	s.Transit.Until = earlier(s.Transit.Until)
	s.Shortage.Rewind(s.Now)
	if !s.Link.Standby { // or else it is the primary's time
		s.Link.AsOf = min(s.Link.AsOf, s.Now)
	}
	s.Settings = settings.Rewound(s.Settings, s.Now)
}
