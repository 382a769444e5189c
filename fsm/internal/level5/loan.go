package level5

import "github.com/trivetdb/trivet/fsm/internal/limits"

// A job that enqueues another, as a retry or a chain does, may be lost if that is refused. Some libraries send such a push on
// a connection that looks like a producer's, and only its address suggests a worker. So it may borrow space, after a wait.
// The debt is how many more bytes have been pushed during the shortage than workers have freed by emptying lists. Producers
// on a worker's host raise it, but cannot take the part that is kept for a connection's first requests: a pool
// may open a connection for a retry, and pops on it afterwards.

// lends reports whether a request that has added jobs may stay, as a loan.
func (s *Shortage) lends(g limits.Gauges, a *request) bool {
	r, eighths := limits.PinnedMemory, int64(loanShare)
	if s.Base[limits.DiskSpace] != 0 {
		r = limits.DiskSpace
	}
	if a.starts {
		eighths = firstLoanShare
	}
	owed := min(s.Queued+a.owes(g), g.Used(r)-s.Base[r]) // some jobs free their space when they finish, and not when they are taken
	return a.borrows && a.adds() && (a.worker || owed <= part(r.Headroom(g, s.Base[r]), eighths))
}

func (a *request) adds() bool {
	return !a.Moves() && (a.Queued+a.Filed > 0 || a.borrows && a.Noted > 0)
}

// owes returns what the request that has just run adds to the debt. Only jobs that leave a list repay it: Celery
// also takes each job out of a sorted set, which would count it twice.
func (a *request) owes(g limits.Gauges) int64 {
	switch grown := a.Growth(g, limits.DiskSpace); {
	case a.adds():
		return max(grown, 0)
	case a.Popped:
		return min(grown, 0)
	}
	return 0
}
