package exec

import (
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/level5"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/internal/quota"
	"github.com/trivetdb/trivet/fsm/internal/settings"
)

// Bytes estimates the size of the data: keys, values and, from level 1 on, scripts and
// libraries. The process needs more.
func (s *Store) Bytes() int64 {
	n := s.Keys.Bytes()
	if level.CodeSize.On(s.Level) {
		n += s.Scripts.Size(s.Level) + s.Functions.Bytes
	}
	return int64(n)
}

// Full reports whether the data exceeds maxmemory, without what the Policy can delete. For the automatic limit
// see limits.Shortage.
func (s *Store) Full() bool {
	return s.Settings.MaxMemory() > 0 && uint64(s.Bytes()-int64(s.Policy().evictable())) > s.Settings.MaxMemory()
}

// Full is Store.Full, but false in a transaction that has passed the OOM check as a whole.
func (tx *Tx) Full() bool { return !tx.Admitted && tx.st.Full() }

// pinnedShare says how much of the smallest member's memory may be pinned: a half.
const pinnedShare = 2

// PinnedLimit returns how many bytes may be pinned, or 0 for any number.
func (s *Store) PinnedLimit() int {
	if !level.Shortages.On(s.Level) {
		return 0
	}
	return settings.NodeMemoryOf(s.Settings) / pinnedShare
}

// Crowded reports whether too much is pinned. An entry that begins below the limit counts as below
// it to its end, which saves each write a sum over all databases; see pinnedLine.
func (s *Store) Crowded() bool {
	return s.Entry.pinnedBefore > s.PinnedLimit() && s.ExceedsPinnedLimit()
}

// ExceedsPinnedLimit reports whether an entry that began now would be Crowded.
func (s *Store) ExceedsPinnedLimit() bool {
	limit := s.PinnedLimit()
	return limit > 0 && s.Keys.Pinned() > limit
}

// gauges is a Store as the Gauges of a shortage.
type gauges Store

func (g *gauges) PinnedLimit() int { return (*Store)(g).PinnedLimit() }

func (g *gauges) Has(f *level.Feature) bool { return f.On(g.Level) }

func (g *gauges) Short(r limits.Resource) bool {
	if r == limits.DiskSpace {
		return settings.IsDiskFull(g.Settings)
	}
	return (*Store)(g).Crowded()
}

func (g *gauges) Used(r limits.Resource) int64 {
	if r == limits.DiskSpace { // scripts have their own limit, and are cached even if their request is refused
		return (*Store)(g).Bytes() - int64(g.Scripts.Size(g.Level)) + g.Transit.Bytes
	}
	return int64(g.Keys.Pinned())
}

// Short reports whether the disk or the memory is full.
func (tx *Tx) Short() bool { return tx.st.Shortage.Active() }

// BeginActivity starts to record what a request does, if it is Judged. Single says that it is a single command that may store data.
func (tx *Tx) BeginActivity(single bool) {
	tx.growth = quota.Growth{}
	tx.visits = tx.visits[:0]
	tx.visits.add(tx.st.Quotas(), tx.DB)
	tx.Activity = limits.NewActivity(tx.st.Gauges(), single)
}

// updateShortage begins or ends one.
func (s *Store) updateShortage() {
	if !level.Permits.On(s.Level) {
		(*level5.Shortage)(&s.Shortage).Update(s.Gauges(), s.Now)
		return
	}
	s.Shortage.TakenAt, s.Shortage.Returns = 0, 0
	s.Shortage.Update(s.Gauges())
}

// Screen returns a limits.Rejection if a command that is not part of a transaction is refused without running it, else nil.
func (tx *Tx) Screen(c *Command, args [][]byte) (why any) {
	s := tx.st
	if why = s.Quotas().screen(tx.DB, c.Row, args, tx.Permit); why != nil && !tx.Skip {
		return why
	}
	switch {
	case !tx.Short() || tx.Skip:
	case tx.Has(level.Permits):
		return s.Shortage.Screen(s.Gauges(), c.Row, args, tx.Permit)
	case (*level5.Shortage)(&s.Shortage).TurnsAway(c.Row, args, tx.Permit, tx.Has(level.PinnedGrowth)):
		return limits.Rejection{Reply: s.Shortage.Refusal(s.Gauges())}
	}
	return nil
}

// Judge returns a limits.Rejection if the request that has just run is refused for lack of memory or disk space,
// else nil. What nodes do for themselves, such as returning pops, may begin a shortage of any size.
func (tx *Tx) Judge(byNode bool) (why any) {
	if tx.Terms.Any() && !byNode {
		if why = tx.Terms.judge(tx.st, tx.Replied); why != nil {
			return why
		}
	}
	switch s := tx.st; {
	case byNode && s.Entry.pinned.bytes > 0:
		s.Entry.pinned.draw(s, s.Keys.Pinned())
	case s.Entry.pinned.crossed(s):
		return limits.PinnedMemory.Rejection(s.Gauges())
	}
	if !tx.Judged() {
		return nil
	}
	s := tx.st
	if why = tx.growth.Judge(&tx.Activity); why != nil {
		return why
	}
	if q := s.Quotas(); !byNode && q.all != nil {
		why = tx.visits.judge(q, &tx.Activity, tx.Permit) // its record changes only with keys, so a later rejection rolls that back
	}
	if why != nil || !tx.Short() {
		return why
	}
	if !tx.Has(level.Permits) {
		return (*level5.Shortage)(&s.Shortage).Judge(s.Gauges(), &tx.Activity, tx.Permit, s.Now)
	}
	return s.Shortage.Judge(s.Gauges(), &tx.Activity, tx.Permit)
}

// A pinnedLine keeps the requests of an entry that begins below the pinned limit from ending far above it.
type pinnedLine struct {
	bytes    int // that may be pinned; 0 for any number
	retained int // the keyspace's count up to which that cannot be exceeded
}

func (l *pinnedLine) draw(s *Store, pinned int) {
	*l = pinnedLine{}
	if limit := s.PinnedLimit(); limit > 0 && level.PinnedGrowth.On(s.Level) && s.Shortage.Base[limits.PinnedMemory] == 0 {
		l.bytes = max(int(limits.Overshoot(int64(limit))), pinned)
		l.retained = s.Keys.Retained() + l.bytes - pinned
	}
}

func (l *pinnedLine) crossed(s *Store) bool {
	return l.bytes > 0 && s.Keys.Retained() > l.retained && s.Keys.Pinned() > l.bytes
}

// Gauges returns how much of the disk and the memory is in use.
func (s *Store) Gauges() limits.Gauges { return (*gauges)(s) }
