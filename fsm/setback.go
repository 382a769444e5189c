package fsm

import "github.com/trivetdb/trivet/fsm/internal/exec"

// A Setback says how far the cluster's time was set back, by TX|SETBACK.
type Setback = exec.Setback

// Setback returns how far the state's time is behind the log's.
func (s *State) Setback() Setback { return s.store.Setback }

// LogTime returns the state's time as entries and reads carry it. Unlike Now it never goes back.
func (s *State) LogTime() int64 { return s.store.Setback.LogTime(s.store.Now) }

// readAt returns the cluster's time for a read at a time of the log.
func (s *State) readAt(logTime int64) int64 {
	return max(s.store.Now, s.store.Setback.ClusterTime(logTime))
}
